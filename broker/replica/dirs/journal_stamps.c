/* Stamps are jobs of the log writer, which owns the link meanwhile. No response waits for one. */
#include "broker/replica/dirs/journal_stamps.h"

#include <stdlib.h>

#include "base/memory.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/startup.h"
#include "storage/dirs/journal_link.h"
#include "storage/log_dir.h"

enum { INTERVAL_MS = 1000 };

struct stamp_job {
    struct log_job job;
    struct data_dir *dir;
    uint64_t sequence;
};

/* A stamp is written to both devices. A full one fails nothing; the next tick tries again. */
static enum status write_stamp(struct log_job *job)
{
    const struct stamp_job *stamp = container_of(job, struct stamp_job, job);
    enum status status = journal_link_advance(stamp->dir->link, stamp->sequence);
    write_pacer_note_replace(&stamp->dir->pacer, stamp->dir->link->fastest_write_ns);
    if (status != STATUS_OK && status != STATUS_NO_SPACE) {
        job->fatal = log_dir_probe(stamp->dir->log_dir, 0) != STATUS_OK;
        if (!job->fatal) {
            journal_device_fail(stamp->dir, status);
        }
    }
    return status;
}

static void stamp_written(struct log_job *job, enum status status)
{
    struct stamp_job *stamp = container_of(job, struct stamp_job, job);
    stamp->dir->stamps.is_writing = false;
    if (status == STATUS_OK) {
        stamp->dir->stamps.sequence = stamp->sequence;
    }
    free(stamp);
}

void journal_stamps_tick(struct replicas *replicas, uint64_t now_ms)
{
    for (int i = 0; i < replicas->dir_count && replicas->shard->number == 0; i++) {
        struct shard_dir *dir = &replicas->dirs[i];
        struct journal_stamps *stamps = &dir->data->stamps;
        struct journal_stats stats;
        if (dir->data->link == NULL || dir->journal == NULL || stamps->is_writing ||
            now_ms < stamps->next_ms || data_dir_is_saving(dir->data)) {
            continue;
        }
        journal_read_stats(dir->journal, &stats);
        if (stats.synced_sequence > stamps->sequence) {
            struct stamp_job *stamp = memory_new(sizeof *stamp);
            *stamp = (struct stamp_job){
                {.run = write_stamp, .done = stamp_written}, dir->data, stats.synced_sequence};
            stamps->is_writing = true;
            stamps->next_ms = now_ms + INTERVAL_MS;
            log_writer_submit(dir->writer, dir->logs, &stamp->job);
        }
    }
}
