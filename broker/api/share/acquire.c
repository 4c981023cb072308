/* Reads a partition's log from its first available record, and acquires records of the batches.
 * Only batch headers are read here; the response refers to the log's memory or file. */
#include <assert.h>

#include "broker/api/share/fetch_state.h"
#include "io/clock.h"

enum { MAX_ATTEMPTS = 8 }; /* reads that find only hidden batches, in one visit */

/* The batches of one read. */
struct scan {
    struct buffer batches; /* struct share_log_batch */
    struct buffer ends;    /* size_t: the position in the read behind each batch */
};

static void add_batch(void *context, const struct read_batch *found)
{
    struct scan *scan = context;
    const struct share_log_batch batch = {found->first_offset, found->last_offset,
                                          found->is_hidden};
    buffer_append(&scan->batches, &batch, sizeof batch);
    buffer_append(&scan->ends, &found->end_position, sizeof found->end_position);
}

/* Leaves out the batches before the first acquired record and after the last one. */
static void trim(struct share_part *part, const struct scan *scan)
{
    assert(part->acquisition.ranges.length > 0 && part->record_bytes == 0);
    const struct SHARE_ACQUIRED_RANGE *ranges = (void *)part->acquisition.ranges.data;
    const struct share_log_batch *batches = (void *)scan->batches.data;
    const size_t *ends = (void *)scan->ends.data;
    assert(batches != NULL && ends != NULL);
    int64_t last = ranges[part->acquisition.ranges.length / sizeof *ranges - 1].last_offset;
    size_t index = 0;
    while (batches[index].last < ranges[0].first_offset) {
        index++;
    }
    part->skipped_bytes = index > 0 ? ends[index - 1] : 0;
    while (batches[index].last < last) {
        index++;
    }
    assert(index < scan->ends.length / sizeof *ends);
    part->record_bytes = ends[index] - part->skipped_bytes;
}

/* Acquires from part->read, which begins at offset `from`. False if it does not fit. */
static bool take(struct share_part *part, struct share_leader *leader, struct scan *scan,
                 int64_t from)
{
    assert(part->acquisition.ranges.length == 0);
    struct share_fetch *fetch = part->fetch;
    if (fetch->byte_count > 0 &&
        fetch->byte_count + part->read.batches.total_bytes > fetch->max_bytes) {
        return false; /* only the first batch of a response may exceed the limit */
    }
    part->acquisition = (struct share_acquisition){
        .holder = fetch->session->holder,
        .max_records = (int32_t)(fetch->max_records - fetch->record_count),
        .batch_size = fetch->batch_size,
        .is_record_limit = fetch->is_record_limit};
    share_partition_acquire(&leader->machine, &part->acquisition, from, (void *)scan->batches.data,
                            scan->batches.length / sizeof(struct share_log_batch),
                            (int64_t)clock_monotonic_ms());
    if (part->acquisition.record_count > 0) {
        trim(part, scan);
        fetch->record_count += part->acquisition.record_count;
        fetch->byte_count += part->record_bytes;
    }
    return true;
}

static void read_woken(struct replica_reader *reader)
{
    struct share_part *part = container_of(reader, struct share_part, reader);
    share_part_acquire(part->shard, &part->part);
}

/* Returns whether it has acquired or skipped records. A slow read pauses the share partition
 * instead of the request, which has other partitions to serve. */
static bool attempt(struct share_part *part, struct share_leader *leader,
                    struct partition *partition)
{
    assert(leader->state == SHARE_LEADER_ACTIVE && part->acquisition.record_count == 0);
    const struct share_fetch *fetch = part->fetch;
    int64_t wanted = fetch->max_records - fetch->record_count;
    int64_t below;
    int64_t from = wanted > 0 && fetch->byte_count < fetch->max_bytes
                       ? share_leader_next(leader, partition, (int32_t)wanted, &below)
                       : -1;
    if (from < 0) {
        return false;
    }
    struct scan scan = {0};
    const struct read_request request = {.offset = from,
                                         .isolation = leader->isolation,
                                         .max_bytes = fetch->max_bytes - fetch->byte_count,
                                         .whole_first = true,
                                         .below = below,
                                         .each = add_batch,
                                         .context = &scan};
    bool has_advanced = false;
    part->reader.wake = read_woken;
    switch (replica_read(&part->reader, partition, &request, &part->read)) {
    case READ_OK:
        if (scan.batches.length == 0) {
            share_partition_skip(&leader->machine, from, share_leader_end(leader, partition));
        }
        has_advanced = scan.batches.length == 0 || take(part, leader, &scan, from);
        break;
    case READ_PENDING:
        if (part->reader.is_slow) {
            replica_reader_cancel(&part->reader);
            share_leader_pause(leader, partition);
        }
        break;
    case READ_FAILED:
        part->part.error = part->reader.error;
        break;
    }
    if (part->acquisition.record_count == 0) {
        read_result_release(&part->read);
    }
    buffer_free(&scan.batches);
    buffer_free(&scan.ends);
    return has_advanced;
}

void share_part_drop_records(struct share_part *part)
{
    if (part->acquisition.record_count > 0) {
        read_result_release(&part->read);
        buffer_free(&part->acquisition.ranges);
        part->acquisition.record_count = 0;
        part->record_bytes = 0;
    }
}

static void confirmed(struct confirm *confirm, bool leads)
{
    struct share_part *part = container_of(confirm, struct share_part, confirm);
    if (!leads) {
        share_part_drop_records(part);
        part->part.error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    part_done(part->shard, &part->part);
}

/* A deposed leader would deliver records that its successor has completed, so the response waits
 * for ReadIndex. */
void share_part_acquire(struct shard *shard, struct part *base)
{
    struct share_part *part = container_of(base, struct share_part, part);
    assert(shard == part->shard && part->acquisition.record_count == 0);
    struct partition *partition;
    struct share_leader *leader = share_part_leader(shard, part, false, &partition, &base->error);
    int attempts = leader != NULL && share_leader_is_current(leader, false) ? MAX_ATTEMPTS : 0;
    for (; attempts > 0 && part->record_bytes == 0 && attempt(part, leader, partition);
         attempts--) {
        share_leader_changed(leader);
    }
    if (replica_reader_is_pending(&part->reader)) {
        return;
    }
    replica_reader_cancel(&part->reader);
    if (part->record_bytes > 0 && !part->is_confirmed) {
        part->confirm.done = confirmed;
        partition_confirm(partition, &part->confirm);
    } else {
        part_done(shard, base);
    }
}
