/* Reads a partition's log from its first available record, and acquires records of the batches.
 * Only batch headers are read here; the response refers to the log's memory or file. */
#include <assert.h>
#include <stdlib.h>

#include "broker/api/share/fetch_state.h"
#include "broker/replica/recovery/unread.h"
#include "broker/replica/replicas.h"
#include "broker/replica/tiering/remote_read.h"
#include "io/clock.h"
#include "protocol/records.h"

enum {
    MAX_ATTEMPTS = 8, /* reads that find only skipped batches, in one visit */
    WINDOW_BYTES = 4096,
};

struct aborted {
    int64_t producer_id;
    int64_t first_offset;
    bool is_over; /* its marker was seen */
};

/* The batches of one read. */
struct scan {
    struct buffer batches; /* struct share_log_batch */
    struct buffer ends;    /* size_t: the position in the read behind each batch */
    struct buffer aborted; /* struct aborted, in the order of their markers */
    size_t position;
};

static void add_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    const struct aborted aborted = {producer_id, first_offset, false};
    buffer_append(context, &aborted, sizeof aborted);
}

/* The next marker of a producer ends the transaction that has begun, so it need not be read. */
static bool is_skipped(struct scan *scan, const struct batch_header *header)
{
    struct aborted *list = (void *)scan->aborted.data;
    size_t count = batch_has(header, BATCH_TRANSACTIONAL) ? scan->aborted.length / sizeof *list : 0;
    for (size_t i = 0; i < count; i++) {
        if (!list[i].is_over && list[i].producer_id == header->producer_id &&
            list[i].first_offset <= batch_last_offset(header)) {
            list[i].is_over = batch_has(header, BATCH_CONTROL);
            return true;
        }
    }
    return batch_has(header, BATCH_CONTROL) || header->record_count == 0;
}

/* A piece of a file range, so that small batches do not cost a system call each. */
struct window {
    uint8_t bytes[WINDOW_BYTES];
    size_t from;
    size_t length;
};

static enum status read_header(const struct log_part *part, size_t at, struct window *window,
                               struct batch_header *header)
{
    assert(at < part->length_bytes);
    struct view bytes;
    if (part->slice.block != NULL) {
        bytes = view_slice(slice_view(part->slice), at, part->length_bytes - at);
    } else {
        if (at + BATCH_HEADER_BYTES > window->from + window->length) {
            size_t left = part->length_bytes - at;
            window->from = at;
            enum status status =
                file_read(part->file, part->position + at, window->bytes,
                          left < WINDOW_BYTES ? left : WINDOW_BYTES, &window->length);
            if (status != STATUS_OK) {
                return status;
            }
        }
        size_t skipped = at - window->from;
        bytes = (struct view){window->bytes + skipped, window->length - skipped};
    }
    return batch_read_header(bytes, header) == STATUS_OK ? STATUS_OK : STATUS_CORRUPT;
}

static enum status scan_part(struct scan *scan, const struct log_part *part)
{
    struct window window;
    window.from = 0;
    window.length = 0;
    for (size_t at = 0; at < part->length_bytes;) {
        struct batch_header header;
        enum status status = read_header(part, at, &window, &header);
        if (status != STATUS_OK) {
            return status;
        }
        if (batch_size_bytes(&header) > part->length_bytes - at) {
            return STATUS_CORRUPT;
        }
        const struct share_log_batch batch = {header.base_offset, batch_last_offset(&header),
                                              is_skipped(scan, &header)};
        at += batch_size_bytes(&header);
        scan->position += batch_size_bytes(&header);
        buffer_append(&scan->batches, &batch, sizeof batch);
        buffer_append(&scan->ends, &scan->position, sizeof scan->position);
    }
    return STATUS_OK;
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

/* Acquires from part->read, which begins at offset `from` and is not empty. */
static enum status take(struct share_part *part, struct share_leader *leader, struct scan *scan,
                        int64_t from)
{
    assert(part->read.total_bytes > 0 && part->acquisition.ranges.length == 0);
    struct share_fetch *fetch = part->fetch;
    for (size_t i = 0; i < part->read.part_count; i++) {
        enum status status = scan_part(scan, &part->read.parts[i]);
        if (status != STATUS_OK) {
            return status;
        }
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
    return STATUS_OK;
}

/* Compaction may have removed everything below `below`; then the read has the next batch. */
static enum status read_log(struct share_part *part, const struct share_leader *leader,
                            struct partition *partition, int64_t from, int64_t below)
{
    assert(from >= partition_log_start(partition->log));
    size_t max_bytes = part->fetch->max_bytes - part->fetch->byte_count;
    struct log_read *read = &part->read;
    enum status status =
        partition_log_read_below(partition->log, from, below, max_bytes, true, read);
    if (status == STATUS_OK && read->total_bytes == 0) {
        log_read_release(read);
        status = partition_log_read_below(partition->log, from, share_leader_end(leader, partition),
                                          1, true, read);
    }
    return status;
}

static void range_loaded(struct log_prefetch *prefetch)
{
    struct share_part *part = container_of(prefetch, struct share_part, prefetch);
    share_part_acquire(part->shard, &part->part);
}

/* STATUS_BUSY: the read has missed the page cache. STATUS_NOT_FOUND: nothing can be acquired. */
static enum status attempt(struct share_part *part, struct share_leader *leader,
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
        return STATUS_NOT_FOUND;
    }
    struct scan scan = {0};
    struct remote_read remote = {from,
                                 below,
                                 fetch->max_bytes - fetch->byte_count,
                                 true,
                                 leader->reads_committed ? add_aborted : NULL,
                                 &scan.aborted};
    bool is_remote = remote_read_is_needed(partition, &remote.offset);
    if (is_remote && remote_read(partition, &remote, &part->read) != STATUS_OK) {
        share_leader_await_remote(leader, partition);
        return STATUS_NOT_FOUND;
    }
    log_prefetch_begin(&part->prefetch, partition->group->dir->logs, range_loaded);
    enum status status =
        is_remote ? STATUS_OK : read_log(part, leader, partition, remote.offset, below);
    bool has_read = status == STATUS_OK;
    if (has_read && !is_remote && leader->reads_committed && part->read.total_bytes > 0) {
        status = partition_log_aborted(partition->log, from, part->read.next_offset, add_aborted,
                                       &scan.aborted);
    }
    if (log_prefetch_submit(&part->prefetch)) {
        status = STATUS_BUSY;
    } else if (status != STATUS_OK) {
        status = status == STATUS_CORRUPT ? STATUS_CORRUPT : STATUS_IO;
    } else if (part->read.total_bytes == 0) {
        share_partition_skip(&leader->machine, from, share_leader_end(leader, partition));
    } else if (fetch->byte_count > 0 &&
               fetch->byte_count + part->read.total_bytes > fetch->max_bytes) {
        status = STATUS_NOT_FOUND; /* only the first batch of a response may exceed the limit */
    } else {
        status = take(part, leader, &scan, from);
    }
    if (has_read && part->acquisition.record_count == 0) {
        log_read_release(&part->read);
    }
    buffer_free(&scan.batches);
    buffer_free(&scan.ends);
    buffer_free(&scan.aborted);
    return status;
}

void share_part_drop_records(struct share_part *part)
{
    if (part->acquisition.record_count > 0) {
        log_read_release(&part->read);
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
    enum status status =
        leader != NULL && share_leader_is_current(leader, false) ? STATUS_OK : STATUS_NOT_FOUND;
    for (int i = 0; i < MAX_ATTEMPTS && status == STATUS_OK && part->record_bytes == 0; i++) {
        status = attempt(part, leader, partition);
        if (status == STATUS_OK) {
            share_leader_changed(leader);
        }
    }
    if (status == STATUS_BUSY) {
        return;
    }
    log_prefetch_cancel(&part->prefetch);
    if (status == STATUS_CORRUPT || status == STATUS_IO) {
        base->error = KAFKA_KAFKA_STORAGE_ERROR;
        unread_log(partition->group, status);
    }
    if (part->record_bytes > 0 && !part->is_confirmed) {
        part->confirm.done = confirmed;
        group_confirm(partition->group, &part->confirm);
    } else {
        part_done(shard, base);
    }
}
