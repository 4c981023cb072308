/* The metrics of the journals and the data directories. */
#include <assert.h>

#include "features/http/metrics/render.h"
#include "broker/node.h"
#include "io/file.h"
#include "storage/dirs/dir_table.h"
#include "storage/journal/journal.h"
#include "storage/space/disk_space.h"

enum figure { FIGURE_OFFLINE, FIGURE_FULL, FIGURE_FREE, FIGURE_SIZE, FIGURE_STALLED, FIGURE_COUNT };

static const struct {
    const char *name;
    const char *help;
} families[FIGURE_COUNT] = {
    {"ottla_log_dir_offline", "1 while the data directory is offline."},
    {"ottla_log_dir_full", "1 while the data directory rejects producers because it is full."},
    {"ottla_log_dir_free_bytes", "Free space of the data directory's file system."},
    {"ottla_log_dir_size_bytes", "The size of the data directory's file system."},
    {"ottla_log_dir_stalled_seconds", "For how long the directory's I/O has made no progress."},
};

struct dir_sample {
    int64_t figures[FIGURE_COUNT]; /* -1: unknown */
};

static struct journal_stats sum_journals(const struct broker *broker)
{
    struct journal_stats sum = {0};
    for (int i = 0; i < broker->dir_count; i++) {
        struct data_dir *dir = &broker->dirs[i];
        struct journal_stats stats = {0};
        pthread_mutex_lock(&dir->journal_lock);
        if (dir->journal != NULL) {
            journal_read_stats(dir->journal, &stats);
        }
        pthread_mutex_unlock(&dir->journal_lock);
        sum.frames += stats.frames;
        sum.write_ns += stats.write_ns;
        sum.written_bytes += stats.written_bytes;
        sum.records += stats.records;
        sum.stalls += stats.stalls;
        sum.used_bytes += stats.used_bytes;
        sum.limit_bytes += stats.limit_bytes;
    }
    return sum;
}

static void render_journals(struct exposition *out, const struct broker *broker)
{
    struct journal_stats stats = sum_journals(broker);
    metric_counter(out, "ottla_journal_writes_total", (double)stats.frames,
                   "Journal writes; each is one group commit.");
    metric_counter(out, "ottla_journal_write_seconds_total", (double)stats.write_ns / 1e9,
                   "Time spent in journal writes and syncs.");
    metric_counter(out, "ottla_journal_written_bytes_total", (double)stats.written_bytes,
                   "Bytes written to the journal, with padding.");
    metric_counter(out, "ottla_journal_records_total", (double)stats.records,
                   "Raft entries, votes and marks written to the journal.");
    metric_counter(out, "ottla_journal_stalls_total", (double)stats.stalls,
                   "Times that writes waited because the journal was full.");
    metric_gauge(out, "ottla_journal_used_bytes", (double)stats.used_bytes,
                 "The size of the journal files that are still needed.");
    metric_gauge(out, "ottla_journal_limit_bytes", (double)stats.limit_bytes,
                 "The size up to which the journal grows with the load.");
}

static struct dir_sample sample_of(const struct data_dir *dir)
{
    struct dir_sample sample = {{data_dir_is_offline(dir), 0, -1, -1}};
    sample.figures[FIGURE_STALLED] = atomic_load(&dir->stalled_ms) / 1000;
    uint64_t free_bytes = 0;
    uint64_t total_bytes = 0;
    if (dir->index == METADATA_DIR || !data_dir_is_offline(dir)) {
        sample.figures[FIGURE_FULL] = disk_space_is_full(dir->disk_space);
        if (!data_dir_is_stalled(dir) &&
            file_space(dir->path, &free_bytes, &total_bytes) == STATUS_OK) {
            sample.figures[FIGURE_FREE] = (int64_t)free_bytes;
            sample.figures[FIGURE_SIZE] = (int64_t)total_bytes;
        }
    }
    return sample;
}

static void render_totals(struct exposition *out, const struct broker *broker,
                          const struct dir_sample *samples)
{
    const int64_t *fullest = NULL;
    int offline_count = 0;
    bool has_full = false;
    for (int i = 0; i < broker->dir_count; i++) {
        const int64_t *figures = samples[i].figures;
        bool matters = broker->dirs[i].is_listed || dir_table_count(broker->dir_table, i) > 0;
        offline_count += matters && figures[FIGURE_OFFLINE] == 1 ? 1 : 0;
        has_full = has_full || figures[FIGURE_FULL] == 1;
        if (figures[FIGURE_FREE] >= 0 &&
            (fullest == NULL || figures[FIGURE_FREE] < fullest[FIGURE_FREE])) {
            fullest = figures;
        }
    }
    metric_gauge(out, "kafka_log_logmanager_offlinelogdirectorycount", offline_count,
                 "Offline data directories.");
    metric_gauge(out, "ottla_disk_full", has_full,
                 "1 while producers are rejected because a disk is full.");
    if (fullest != NULL) {
        metric_gauge(out, "ottla_disk_free_bytes", (double)fullest[FIGURE_FREE],
                     "Free space of the data directory that has the least.");
        metric_gauge(out, "ottla_disk_size_bytes", (double)fullest[FIGURE_SIZE],
                     "The size of the file system of that directory.");
    }
}

void render_storage(struct exposition *out, const struct broker *broker)
{
    struct dir_sample samples[DIR_TABLE_MAX_DIRS] = {0};
    struct buffer labels = {0};
    assert(broker->dir_count > 0 && broker->dir_count <= DIR_TABLE_MAX_DIRS);
    for (int i = 0; i < broker->dir_count; i++) {
        samples[i] = sample_of(&broker->dirs[i]);
    }
    render_journals(out, broker);
    render_totals(out, broker, samples);
    for (int figure = 0; figure < FIGURE_COUNT; figure++) {
        metric_family(out, families[figure].name, METRIC_GAUGE, families[figure].help);
        for (int i = 0; i < broker->dir_count && broker->dirs[i].is_listed; i++) {
            labels.length = 0;
            metric_label(&labels, "path", view_text(broker->dirs[i].path));
            if (samples[i].figures[figure] >= 0) {
                metric_sample(out, buffer_view(&labels), samples[i].figures[figure]);
            }
        }
    }
    buffer_free(&labels);
}
