/* Reads a partition's log from its first available record, and acquires records of the batches.
 * Without an order or a filter only batch headers are read, and the response refers to the log's
 * memory or file. */
#include <assert.h>

#include "base/min_max.h"
#include "features/queues/api/fetch_state.h"
#include "features/queues/handover.h"
#include "io/clock.h"

enum { MAX_ATTEMPTS = 8 }; /* reads that examine or find only hidden batches, in one visit */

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

/* Leaves out the batches before the first acquired record and after the last one. Returns the
 * number of offsets that remain. */
static int64_t trim(struct share_part *part, const struct scan *scan)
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
    int64_t first = batches[index].first;
    while (batches[index].last < last) {
        index++;
    }
    assert(index < scan->ends.length / sizeof *ends);
    part->record_bytes = ends[index] - part->skipped_bytes;
    return batches[index].last - first + 1;
}

/* Replaces the batches with a copy of their acquired records. */
static void thin(struct share_part *part, struct share_leader *leader, struct partition *partition,
                 const struct scan *scan)
{
    const struct SHARE_ACQUIRED_RANGE *ranges = (void *)part->acquisition.ranges.data;
    const struct share_log_batch *batches = (void *)scan->batches.data;
    const size_t *ends = (void *)scan->ends.data;
    struct share_thinning thinning = {&leader->unpacked, ranges,
                                      ranges + part->acquisition.ranges.length / sizeof *ranges};
    struct buffer copy = {0};
    bool is_whole = true;
    for (size_t i = 0; is_whole && i < scan->ends.length / sizeof *ends; i++) {
        size_t position = i > 0 ? ends[i - 1] : 0;
        const struct read_span span = {batches[i].first, position, ends[i] - position};
        if (!share_thinning_needs(&thinning, &batches[i]) ||
            share_thinning_add_cached(&thinning, span.base_offset, span.length)) {
            continue;
        }
        copy.length = 0;
        is_whole =
            replica_copy_batch(&part->reader, partition, &part->read, span, &copy) == READ_OK;
        if (is_whole) {
            share_thinning_add(&thinning, buffer_view(&copy));
        }
    }
    struct buffer out = thinning.out;
    if (is_whole && out.length < part->record_bytes) {
        struct log_read *read = &part->read.batches;
        const struct log_part only = {slice_of(block_copy(buffer_view(&out)), 0, out.length),
                                      .length_bytes = out.length};
        read_result_release(&part->read);
        *read = (struct log_read){read->few, 1, out.length, .few = {only}};
        part->skipped_bytes = 0;
        part->record_bytes = out.length;
    }
    buffer_free(&copy);
    buffer_free(&out);
}

/* Acquires from part->read, which begins at offset `from`. False if nothing has changed. */
static bool take(struct share_part *part, struct share_leader *leader, struct partition *partition,
                 struct scan *scan, int64_t from)
{
    assert(part->acquisition.ranges.length == 0);
    struct share_fetch *fetch = part->fetch;
    if (fetch->byte_count > 0 &&
        fetch->byte_count + part->read.batches.total_bytes > fetch->max_bytes) {
        return false; /* only the first batch of a response may exceed the limit */
    }
    /* With a whole batch, one member would hold all of its keys. */
    const struct share_window *window = leader->machine.window;
    bool is_ordered = share_partition_is_ordered(&leader->machine);
    part->acquisition = (struct share_acquisition){
        .holder = fetch->session->holder,
        .max_records = (int32_t)(fetch->max_records - fetch->record_count),
        .batch_size = fetch->batch_size,
        .is_record_limit = fetch->is_record_limit || is_ordered,
        .has_others = fetch->record_count > 0};
    uint64_t version = leader->machine.version;
    share_partition_acquire(&leader->machine, &part->acquisition, from, (void *)scan->batches.data,
                            scan->batches.length / sizeof(struct share_log_batch),
                            (int64_t)clock_monotonic_ms());
    if (part->acquisition.record_count > 0) {
        share_handover_hold(leader, partition);
        int64_t offsets = trim(part, scan);
        if (window != NULL && part->acquisition.record_count < offsets - offsets / 4) {
            thin(part, leader, partition, scan);
        }
        fetch->record_count += part->acquisition.record_count;
        fetch->byte_count += part->record_bytes;
    }
    if (part->acquisition.is_throttled) {
        fetch->max_records = (int32_t)fetch->record_count;
    }
    return part->acquisition.record_count > 0 || leader->machine.version != version;
}

static void read_woken(struct replica_reader *reader)
{
    struct share_part *part = container_of(reader, struct share_part, reader);
    share_part_acquire(part->shard, &part->part);
}

static void resumed(struct shard_task *task)
{
    struct share_part *part = container_of(task, struct share_part, resume);
    share_part_acquire(part->shard, &part->part);
}

/* A slow read pauses the share partition instead of the request, which has other partitions to
 * serve. */
static bool has_read(struct share_part *part, struct share_leader *leader,
                     struct partition *partition, enum read_outcome outcome)
{
    if (outcome == READ_PENDING && part->reader.is_slow) {
        replica_reader_cancel(&part->reader);
        share_leader_pause(leader, partition);
    } else if (outcome == READ_FAILED) {
        part->part.error = part->reader.error;
    }
    return outcome == READ_OK;
}

/* Returns whether it has acquired, examined or skipped records. */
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
    size_t max_bytes = fetch->max_bytes - fetch->byte_count;
    if (leader->machine.window != NULL) {
        /* Records that are free go out after a few steps, even if they are fewer than wanted. */
        int64_t unexamined = share_partition_unexamined(&leader->machine);
        bool examines =
            unexamined <= from || (unexamined < below && part->attempts < MAX_ATTEMPTS / 2);
        if (share_part_waits(part, examines)) {
            return false;
        }
        enum read_outcome outcome =
            examines ? share_part_start_examining(part, leader, partition) : READ_PENDING;
        /* Nor do they wait for later records that cannot be read now. */
        if (outcome == READ_OK || unexamined <= from) {
            return has_read(part, leader, partition, outcome) && share_part_examine(part, leader);
        }
        replica_reader_cancel(&part->reader);
        below = min_i64(below, unexamined);
        max_bytes = min_u64(max_bytes, SHARE_WINDOW_READ_BYTES);
    }
    struct scan scan = {0};
    const struct read_request request = {.offset = from,
                                         .isolation = leader->isolation,
                                         .max_bytes = max_bytes,
                                         .whole_first = true,
                                         .below = below,
                                         .each = add_batch,
                                         .context = &scan,
                                         .consumer = LOG_CONSUMER_ANYWHERE};
    bool has_advanced = false;
    if (has_read(part, leader, partition,
                 replica_read(&part->reader, partition, &request, &part->read))) {
        if (scan.batches.length == 0) {
            share_partition_skip(&leader->machine, from, share_leader_end(leader, partition));
        }
        has_advanced = scan.batches.length == 0 || take(part, leader, partition, &scan, from);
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
    part->reader.wake = read_woken;
    part->resume.run = resumed;
    if (part->examination != NULL) {
        if (!share_part_examine(part, leader)) {
            return;
        }
        part->attempts++;
    }
    bool is_current = leader != NULL && share_leader_is_current(leader, false);
    for (; is_current && part->attempts < MAX_ATTEMPTS && part->record_bytes == 0 &&
           attempt(part, leader, partition);
         part->attempts++) {
        share_leader_changed(leader);
    }
    if (replica_reader_is_pending(&part->reader) || list_contains(&part->resume.link)) {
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
