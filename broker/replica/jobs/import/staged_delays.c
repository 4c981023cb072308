/* The state is in the base timestamp of the last intake batch, which the schedule does not use, so
 * a new leader finds it. A complete set ends in an empty batch that has the final offset there. */

#include <assert.h>

#include "broker/replica/append.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/multi_entry.h"
#include "broker/replica/import.h"
#include "broker/replica/space/full_disk.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "protocol/records.h"
#include "storage/delay/run_reader.h"

enum { MARK_NONE = -1, MARK_INCOMPLETE = -2, STEP_TIMEOUT_MS = 5000 };

/* The read may block. It is of one batch, and only happens during a promotion. */
static bool read_mark(const struct delay_store *store, int64_t *mark)
{
    struct partition_log *intake = store->logs[LOG_INTAKE]->log;
    struct buffer chunk = {0};
    struct batch_header header;
    *mark = MARK_NONE;
    if (partition_log_start(intake) == partition_log_end(intake) ||
        store->logs[LOG_SCHEDULE]->next_offset > 0) {
        return true;
    }
    bool is_read = log_read_chunk(intake, partition_log_end(intake) - 1, 1, &chunk) == STATUS_OK &&
                   batch_read_header(buffer_view(&chunk), &header) == STATUS_OK;
    if (is_read && header.producer_id < 0 &&
        (header.record_count == 0 || header.base_timestamp == MARK_INCOMPLETE)) {
        *mark = header.base_timestamp;
    }
    buffer_free(&chunk);
    return is_read;
}

static void add_mark(struct buffer *batches, int64_t mark)
{
    struct batch_builder builder;
    batch_builder_start(&builder);
    builder.header.last_offset_delta = 0;
    builder.header.base_timestamp = mark;
    builder.header.max_timestamp = clock_wall_ms();
    batch_seal(buffer_extend(batches, BATCH_HEADER_BYTES), BATCH_HEADER_BYTES, &builder.header);
}

static void mark_incomplete(struct buffer *batches)
{
    struct view rest = buffer_view(batches);
    struct view batch;
    struct batch_header header;
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        header.base_timestamp = MARK_INCOMPLETE;
        batch_seal(batches->data + (batch.data - batches->data), batch.length, &header);
    }
    assert(rest.length == 0);
}

static int16_t plan_append(struct partition *partition, struct staged_delays *staged)
{
    if (full_disk_rejects_produce(partition->group, 1) ||
        delay_store_create(partition) != STATUS_OK) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (staged->position != partition->delay->logs[LOG_INTAKE]->next_offset) {
        return KAFKA_OFFSET_OUT_OF_RANGE;
    }
    mark_incomplete(&staged->batches);
    if (staged->step == STAGING_COMPLETE) {
        add_mark(&staged->batches, staged->final_offset);
    }
    size_t bytes = staged->batches.length;
    return bytes + bytes / 8 > batch_limit_of_group_bytes(partition->group)
               ? KAFKA_MESSAGE_TOO_LARGE
               : KAFKA_NONE;
}

/* Sets the new start offset of the intake log, if it changes. */
static int16_t plan_trim(const struct partition *partition, struct staged_delays *staged,
                         int64_t *start_offset)
{
    const struct partition *intake = partition->delay->logs[LOG_INTAKE];
    int64_t end = partition_log_end(intake->log);
    int64_t count = end - 1 - partition_log_start(intake->log);
    int64_t mark;
    if (intake->next_offset != end || partition->next_offset != partition_log_end(partition->log)) {
        return KAFKA_OFFSET_NOT_AVAILABLE;
    }
    if (!read_mark(partition->delay, &mark)) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (staged->step == STAGING_INSPECT) {
        staged->final_offset = mark > 0 ? mark : 0;
        staged->first_offset = staged->final_offset - count;
    } else if (staged->step == STAGING_RELEASE && mark > partition->next_offset) {
        int64_t waiting = mark - partition->next_offset;
        *start_offset = waiting < count ? end - 1 - waiting : 0;
        add_mark(&staged->batches, MARK_NONE);
    } else if (mark != MARK_NONE) {
        /* The mark keeps the step pending for the next one, which checks the log's end. */
        *start_offset = end + 1;
        add_mark(&staged->batches, MARK_NONE);
    }
    return KAFKA_NONE;
}

static void finish(struct staged_delays *staged, int16_t error)
{
    staged->error = error;
    shard_defer(staged->shard, &staged->done);
}

static void committed(struct proposal *proposal, enum status status)
{
    finish(container_of(proposal, struct staged_delays, proposal),
           status == STATUS_OK ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER);
}

void staged_delays_run(struct shard *shard, uint64_t group_id, int32_t number,
                       struct staged_delays *staged)
{
    struct partition *partition = replicas_partition(shard->replicas, group_id, number);
    struct multi_entry entry = {0};
    bool appends = staged->step == STAGING_APPEND || staged->step == STAGING_COMPLETE;
    int16_t error = partition != NULL ? partition_error(partition) : KAFKA_NOT_LEADER_OR_FOLLOWER;
    assert(staged->step != STAGING_NONE && staged->done.run != NULL);
    staged->shard = shard;
    if (error != KAFKA_NONE || (!appends && partition->delay == NULL)) {
        finish(staged, error);
        return;
    }
    error = appends ? plan_append(partition, staged)
                    : plan_trim(partition, staged, &entry.start_offsets[LOG_INTAKE]);
    entry.batches[LOG_INTAKE] = buffer_view(&staged->batches);
    staged->proposal =
        (struct proposal){.deadline_ms = clock_monotonic_ms() + STEP_TIMEOUT_MS, .done = committed};
    if (error != KAFKA_NONE || staged->batches.length == 0) {
        finish(staged, error);
    } else if (multi_entry_propose(partition, &entry, &staged->proposal) != RAFT_OK) {
        finish(staged, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    if (error == KAFKA_NONE) {
        staged->position = partition->delay->logs[LOG_INTAKE]->next_offset;
    }
}
