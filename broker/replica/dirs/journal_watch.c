/* Time is counted in checks, so a pause of the process counts as one interval at most. */
#include "broker/replica/dirs/journal_watch.h"

#include <inttypes.h>

#include "base/log.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/startup.h"
#include "io/problems.h"

enum { CHECK_MS = 1000 };

struct search {
    uint64_t group;
    const struct topic_image *topic;
};

static void search_topic(void *context, struct topic_image *topic)
{
    struct search *search = context;
    if (topic_image_find_group(topic, search->group) != NULL) {
        search->topic = topic;
    }
}

static void report_blocked(const struct replicas *replicas, const struct data_dir *dir)
{
    struct search search = {atomic_load(&dir->blocking_group)};
    metadata_each_topic(replicas->shard->metadata, search_topic, &search);
    problem_hold(
        PROBLEM_DISK_BLOCKED,
        ABOUT(dir, view_text(dir->path),
              .topic = search.topic != NULL ? search.topic->name : VIEW_NULL),
        "The journal of %s is full and has taken no write for %" PRId64 " ms: it waits for "
        "the replica of %s. The directory fails after ottla.log.dir.io.timeout.ms.",
        dir->path, atomic_load(&dir->blocked_ms), partition_label(search.topic, search.group).text);
}

static void check_blocked(const struct replicas *replicas, struct shard_dir *dir)
{
    const struct config *config = replicas->shard->broker->config;
    int64_t timeout_ms = config_long(config, CONFIG_OTTLA_LOG_DIR_IO_TIMEOUT_MS);
    struct journal_stats stats;
    journal_read_stats(dir->journal, &stats);
    bool goes_on = stats.is_stalled && stats.stalls == dir->watch.stalls;
    int64_t blocked_ms = goes_on ? atomic_load(&dir->data->blocked_ms) + CHECK_MS : 0;
    bool is_over = timeout_ms > 0 && blocked_ms >= timeout_ms;
    dir->watch.stalls = stats.stalls;
    atomic_store(&dir->data->blocked_ms, blocked_ms);
    if (is_over || blocked_ms == DATA_DIR_STUCK_MS) {
        report_blocked(replicas, dir->data);
    } else if (blocked_ms == 0) {
        problem_clear(PROBLEM_DISK_BLOCKED, dir->data);
    }
    if (is_over) {
        log_writer_fail(dir->writer, STATUS_TIMEOUT);
    }
}

void journal_device_fail(struct data_dir *dir, enum status status)
{
    int none = STATUS_OK;
    if (!data_dir_is_offline(dir) &&
        atomic_compare_exchange_strong(&dir->journal_failure.status, &none, (int)status)) {
        problem_hold(
            dir->index == METADATA_DIR ? PROBLEM_DISK_SAVING : PROBLEM_DISK_OFFLINE,
            ABOUT(dir, view_text(dir->path)),
            "Cannot write to the journal %s: %s. Saving the committed records to %s; do not "
            "kill the broker before that is logged as done.",
            dir->journal_path, status_text(status), dir->path);
    }
}

/* A replica that has never opened has applied none of its journal records. */
static bool has_unsaved_records(const struct group *group)
{
    const struct journal_boot *boot = group->offline.boot;
    return boot != NULL && !boot->is_captured && boot->count > 0;
}

static void save(struct replicas *replicas, struct shard_dir *dir)
{
    struct journal_failure *failure = &dir->data->journal_failure;
    enum status status = (enum status)atomic_load(&failure->status);
    bool is_saved = true;
    bool is_partial = !atomic_load(&replicas->shard->broker->serving);
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        if (group->dir == dir) {
            group_fail(group, status);
            is_saved = is_saved && group_is_offline(group);
            is_partial = is_partial || has_unsaved_records(group);
        }
    }
    if (is_partial) {
        atomic_store(&failure->is_partial, true);
    }
    dir->watch.has_saved = is_saved;
    if (is_saved &&
        atomic_fetch_add(&failure->saved_shards, 1) + 1 == replicas->shard->broker->shard_count) {
        log_writer_fail(dir->writer, status);
    }
}

void journal_watch_tick(struct replicas *replicas, uint64_t now_ms)
{
    for (int i = 0; i < replicas->dir_count; i++) {
        struct shard_dir *dir = &replicas->dirs[i];
        if (dir->journal == NULL || log_writer_status(dir->writer) != STATUS_OK) {
            problem_clear(PROBLEM_DISK_BLOCKED, dir->data);
            continue;
        }
        if (data_dir_is_saving(dir->data) && !dir->watch.has_saved) {
            save(replicas, dir);
        } else if (replicas->shard->number == 0 && now_ms >= dir->watch.checked_ms + CHECK_MS) {
            dir->watch.checked_ms = now_ms;
            check_blocked(replicas, dir);
        }
    }
}
