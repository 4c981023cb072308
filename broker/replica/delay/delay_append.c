/* The log with the producer's later batch decides which sequence comes next. Sequences wrap, so
 * neither log may fall far behind: one that would gets an empty batch with the current sequence. */
#include "broker/replica/delay/delay_append.h"

#include <assert.h>

#include "broker/replica/delay/multi_entry.h"

enum { SEQUENCE_LAG_MAX = 1 << 28 };

static struct producer_state *producers_of(const struct partition *partition, enum log_role role)
{
    assert(role <= LOG_INTAKE);
    return partition_log_producers(partition->delay->logs[role]->log);
}

static bool is_duplicate(const struct producer_answer *answer)
{
    return answer->verdict == PRODUCER_DUPLICATE || answer->verdict == PRODUCER_DUPLICATE_PROPOSED;
}

static bool is_later(struct producer_position a, struct producer_position b)
{
    if (a.epoch != b.epoch) {
        return a.epoch > b.epoch;
    }
    return a.last_sequence >= 0 &&
           (b.last_sequence < 0 || sequence_is_later(a.last_sequence, b.last_sequence));
}

struct producer_answer delay_append_check(struct partition *partition,
                                          const struct producer_batch *batch)
{
    assert(batch->producer_id >= 0);
    const struct producer_state *own = partition_log_producers(partition->log);
    struct producer_answer answer = producer_state_check(own, batch);
    if (partition->delay == NULL || answer.verdict == PRODUCER_FENCED) {
        return answer;
    }
    const struct producer_state *intake = producers_of(partition, LOG_INTAKE);
    struct producer_answer delayed = producer_state_check(intake, batch);
    if (delayed.verdict != PRODUCER_FENCED && is_duplicate(&answer)) {
        return answer;
    }
    if (!is_duplicate(&delayed) && !is_later(producer_state_position(intake, batch->producer_id),
                                             producer_state_position(own, batch->producer_id))) {
        return answer;
    }
    /* Offsets of the intake log mean nothing outside; only their order to this leadership does. */
    bool is_earlier = delayed.last_offset < partition->delay->logs[LOG_INTAKE]->lead_offset;
    delayed.last_offset = is_earlier ? -1 : INT64_MAX;
    delayed.base_offset = -1;
    return delayed;
}

static bool lags(const struct append *append, const struct batch_header *header, enum log_role role)
{
    if (!append->is_client || header->producer_id < 0) {
        return false;
    }
    struct producer_position position =
        producer_state_position(producers_of(append->partition, role), header->producer_id);
    uint32_t lag = ((uint32_t)batch_last_sequence(header) - (uint32_t)position.last_sequence);
    return position.epoch == header->producer_epoch && position.last_sequence >= 0 &&
           (lag & INT32_MAX) > SEQUENCE_LAG_MAX;
}

/* A marker for a producer without an open transaction does no harm. */
static bool may_end_transaction(const struct partition *partition,
                                const struct batch_header *header)
{
    assert(batch_has(header, BATCH_CONTROL));
    const struct partition *intake = partition->delay->logs[LOG_INTAKE];
    struct producer_info info = {.transaction_first_offset = -1};
    producer_state_find(partition_log_producers(intake->log), header->producer_id, &info);
    return info.transaction_first_offset >= 0 ||
           intake->next_offset > partition_log_end(intake->log);
}

bool delay_append_is_needed(const struct append *append, const struct batch_header *header)
{
    assert(append->partition->delay != NULL);
    if (batch_has(header, BATCH_CONTROL)) {
        return may_end_transaction(append->partition, header);
    }
    return append->delayed.length > 0 || lags(append, header, LOG_INTAKE);
}

enum raft_result delay_append_propose(struct append *append, const struct batch_header *header,
                                      const struct producer_batch *batch)
{
    assert(!append->is_all_delayed || append->delayed.length > 0);
    struct partition *partition = append->partition;
    struct view own = view_slice(slice_view(append->payload), GROUP_PAYLOAD_PREFIX,
                                 append->payload.length - GROUP_PAYLOAD_PREFIX);
    uint8_t empty[BATCH_HEADER_BYTES];
    struct batch_header empty_header = *header;
    empty_header.attributes = (int16_t)(header->attributes & ~BATCH_COMPRESSION_MASK);
    empty_header.record_count = 0;
    batch_seal(empty, sizeof empty, &empty_header);

    struct multi_entry entry = {0};
    entry.batches[LOG_RECORDS] = append->is_all_delayed ? VIEW_EMPTY : own;
    entry.batches[LOG_INTAKE] = batch_has(header, BATCH_CONTROL) ? own : append->delayed;
    int64_t base_offsets[LOG_SCHEDULE];
    for (enum log_role role = LOG_RECORDS; role <= LOG_INTAKE; role++) {
        base_offsets[role] = partition->delay->logs[role]->next_offset;
        if (entry.batches[role].length == 0 && lags(append, header, role)) {
            entry.batches[role] = (struct view){empty, sizeof empty};
        }
    }
    assert(entry.batches[LOG_INTAKE].length > 0);
    append->base_offset = append->is_all_delayed ? -1 : base_offsets[LOG_RECORDS];
    enum raft_result result = multi_entry_propose(partition, &entry, &append->proposal);
    for (enum log_role role = LOG_RECORDS; role <= LOG_INTAKE; role++) {
        if (result == RAFT_OK && batch != NULL && entry.batches[role].length > 0) {
            struct producer_batch proposed = *batch;
            proposed.base_offset = base_offsets[role];
            proposed.last_offset = base_offsets[role] + header->last_offset_delta;
            producer_state_propose(producers_of(partition, role), &proposed);
        }
    }
    return result;
}
