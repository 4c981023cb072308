/* A partition's appends and reads' wake-ups. Offsets are given at the proposal, in order; what is
 * proposed and not committed is known to the producer state, so that a batch sent again while the
 * first is under way is recognised. */
#include "broker/replica/core/partition.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/list_each.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/node.h"
#include "broker/replica/core/admission.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/written.h"
#include "broker/replica/delay/delay_append.h"
#include "broker/replica/delay/multi_entry.h"
#include "broker/replica/core/in_sync.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/producers/first_sequences.h"
#include "broker/replica/producers/past_producers.h"
#include "broker/replica/producers/switched.h"
#include "broker/replica/core/proposals.h"
#include "broker/replica/read/deletions.h"
#include "broker/replica/space/full_disk.h"
#include "broker/replica/tiering/tier_log.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/transactions/gate.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/peer/peers.h"
#include "io/clock.h"
#include "io/problems.h"
#include "messages/errors.h"
#include "storage/arrivals.h"
#include "storage/verify/log_checksums.h"
#include "protocol/records.h"

struct partition *partition_new(struct group *group, int32_t number)
{
    assert(number >= 0 && number < 1 << 24);
    struct partition *partition = memory_new_zero(1, sizeof *partition);
    partition->group = group;
    partition->number = number;
    list_init(&partition->watches);
    return partition;
}

void partition_wake(struct partition *partition)
{
    struct list woken;
    list_init(&woken);
    /* A woken watcher may watch again: only those that are here now are run. */
    list_append_all(&woken, &partition->watches);
    LIST_DRAIN(struct watch, watch, &woken, link) {
        watch->wake(watch);
    }
}

void partition_end(struct partition *partition)
{
    if (partition->log != NULL) {
        partition_log_close(partition->log);
    }
    partition->log = NULL;
    if (partition->next_log != NULL) {
        partition_end(partition->next_log);
    }
    partition_wake(partition);
}

struct log_deletion *partition_remove(struct partition *partition,
                                      void (*renamed)(void *context, enum status status),
                                      void *context)
{
    struct log_identity identity = topic_log_identity(partition);
    for (struct partition *at = partition; at != NULL && at->log != NULL; at = at->next_log) {
        partition_log_cancel_write(at->log);
    }
    partition_end(partition);
    return log_deletion_new(partition->group->dir->logs, &identity,
                            partition->group->log_settings.file_delete_delay_ms, renamed, context);
}

void partition_free(struct partition *partition)
{
    assert(list_is_empty(&partition->watches) && partition->gate == NULL);
    if (partition->log != NULL) {
        partition_log_close(partition->log);
    }
    tier_log_free(partition);
    delay_store_free(partition);
    refused_free(&partition->refused);
    id_ranges_free(&partition->past_producers);
    free(partition->ages);
    free(partition->readers);
    buffer_free(&partition->deletions);
    free(partition->hold);
    free(partition);
}

int32_t partition_epoch(const struct partition *partition)
{
    return (int32_t)raft_term(partition->group->raft);
}

int16_t partition_epoch_error(const struct partition *partition, int32_t epoch)
{
    int32_t current = partition_epoch(partition);
    if (epoch < 0 || epoch == current || planted(PLANT_EPOCH_IGNORED)) {
        return KAFKA_NONE;
    }
    return epoch < current ? KAFKA_FENCED_LEADER_EPOCH : KAFKA_UNKNOWN_LEADER_EPOCH;
}

int16_t partition_read_error(const struct partition *partition, int32_t epoch, bool allows_follower)
{
    int16_t error = partition_follower_error(partition);
    error = error == KAFKA_NONE ? partition_epoch_error(partition, epoch) : error;
    return error == KAFKA_NONE && !allows_follower ? partition_error(partition) : error;
}

/* The log knows epochs by their records; in Kafka a leader also notes where its own one begins. So
 * one that is newer than all records and past ended where this leader found the log's end, which is
 * there still, as the leader has written nothing. Clients take "unknown" for a truncated log. */
static struct log_epoch_end own_epoch_end(const struct partition *partition, int32_t epoch)
{
    const struct partition_log *log = partition->log;
    struct log_epoch_end remote;
    assert(log != NULL);
    if (partition_remote_epoch_end(partition, epoch, &remote)) {
        return remote;
    }
    int32_t current = partition_epoch(partition);
    int32_t latest = partition_log_latest_epoch(log);
    int64_t end_offset = partition_log_end(log);
    if (!partition->group->leads || epoch < 0 || epoch <= latest || epoch > current) {
        return partition_log_epoch_end(log, epoch);
    }
    bool is_empty = partition_log_start(log) == end_offset; /* nothing is left of those before */
    return (struct log_epoch_end){epoch == current || is_empty ? epoch : latest, end_offset};
}

/* After a switch, consumers name epochs of the source. All of those end with the copy. */
struct log_epoch_end partition_epoch_end(const struct partition *partition, int32_t epoch)
{
    int32_t first = switched_first_epoch(partition);
    if (epoch < 0 || epoch >= first || partition_epoch(partition) < first) {
        return own_epoch_end(partition, epoch);
    }
    return (struct log_epoch_end){epoch, own_epoch_end(partition, first - 1).end_offset};
}

int16_t partition_error(const struct partition *partition)
{
    if (partition->log == NULL || partition->damaged) {
        return group_is_closed(partition->group) ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                                                 : KAFKA_KAFKA_STORAGE_ERROR;
    }
    return partition->group->is_restoring ? KAFKA_NOT_LEADER_OR_FOLLOWER
                                          : group_error(partition->group);
}

int16_t partition_follower_error(const struct partition *partition)
{
    int16_t error = partition_error(partition);
    const struct group *group = partition->group;
    if (error != KAFKA_NOT_LEADER_OR_FOLLOWER || group_is_closed(group) || group->is_restoring) {
        return error;
    }
    const struct broker *broker = group->shard->broker;
    int32_t leader = raft_leader(group->raft);
    bool follows = leader != RAFT_NO_NODE && leader != broker->node_id &&
                   peers_is_alive(broker, leader) && !divergence_is_possible(group);
    return follows ? KAFKA_NONE : error;
}

bool partition_lags(const struct partition *partition)
{
    const struct group *group = partition->group;
    bool knows = group->recovery.loss == NULL && raft_leader(group->raft) != RAFT_NO_NODE;
    return !knows || group->applied_index < raft_last_index(group->raft);
}

static enum append_cause cause_of_result(enum raft_result result)
{
    switch (result) {
    case RAFT_OK:
        return CAUSE_NONE;
    case RAFT_NOT_LEADER:
        return CAUSE_NOT_LEADER;
    case RAFT_BUSY:
    case RAFT_FULL:
        return CAUSE_BUSY;
    case RAFT_INVALID:
        break;
    }
    return CAUSE_INVALID;
}

/* A partition takes writes only where it serves a leader's reads. */
static enum append_cause check_leader(const struct partition *partition)
{
    switch (partition_error(partition)) {
    case KAFKA_NONE:
        return CAUSE_NONE;
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
        return CAUSE_CLOSED;
    case KAFKA_KAFKA_STORAGE_ERROR:
        return CAUSE_STORAGE;
    default:
        return CAUSE_NOT_LEADER;
    }
}

struct append_outcome proposal_outcome(enum status status)
{
    switch (status) {
    case STATUS_OK:
        return (struct append_outcome){APPEND_COMMITTED, CAUSE_NONE};
    case STATUS_CLOSED:
        return (struct append_outcome){APPEND_UNKNOWN, CAUSE_NOT_LEADER};
    case STATUS_TIMEOUT:
        return (struct append_outcome){APPEND_UNKNOWN, CAUSE_TIMEOUT};
    case STATUS_BUSY:
        return (struct append_outcome){APPEND_UNKNOWN, CAUSE_SMALL_ISR};
    default:
        return (struct append_outcome){APPEND_UNKNOWN, CAUSE_STORAGE};
    }
}

static struct producer_batch producer_batch_of(const struct batch_header *header,
                                               int64_t base_offset)
{
    return (struct producer_batch){
        .producer_id = header->producer_id,
        .epoch = header->producer_epoch,
        .base_sequence = header->base_sequence,
        .record_count = header->last_offset_delta + 1,
        .base_offset = base_offset,
        .last_offset = base_offset + header->last_offset_delta,
        .timestamp_ms = header->max_timestamp,
        .is_transactional = (header->attributes & BATCH_TRANSACTIONAL) != 0,
    };
}

static struct batch_header header_of(const struct append *append)
{
    struct batch_header header;
    assert(append->payload.length > GROUP_PAYLOAD_PREFIX);
    struct view batch = {append->payload.data + GROUP_PAYLOAD_PREFIX,
                         append->payload.length - GROUP_PAYLOAD_PREFIX};
    enum status status = batch_read_header(batch, &header);
    assert(status == STATUS_OK);
    (void)status;
    return header;
}

/* The producer will send it again. What comes behind it until then is not to be told of a gap. */
static void expect_again(struct append *append, enum append_cause cause)
{
    struct partition *partition = append->partition;
    if (!append->is_client || append->is_imported || partition->log == NULL ||
        group_is_closed(partition->group)) {
        return;
    }
    struct batch_header header = header_of(append);
    if (header.producer_id < 0) {
        return;
    }
    struct producer_batch batch = producer_batch_of(&header, partition->next_offset);
    struct producer_answer answer = switched_check_producer(partition, &batch);
    bool is_here =
        answer.verdict == PRODUCER_DUPLICATE || answer.verdict == PRODUCER_DUPLICATE_PROPOSED;
    if (!is_here) {
        refused_note(&partition->refused, &batch, cause, clock_monotonic_ms());
    }
}

static void append_ended(struct proposal *proposal, enum status status)
{
    struct append *append = container_of(proposal, struct append, proposal);
    const struct group *group = append->partition->group;
    append->outcome = proposal_outcome(status);
    if (status == STATUS_CLOSED && group_is_closed(group)) {
        append->outcome.cause = CAUSE_CLOSED;
    }
    bool is_applied = proposal->index <= group->applied_index; /* and lacked copies */
    if (status != STATUS_OK && status != STATUS_TIMEOUT && !is_applied) {
        expect_again(append, append->outcome.cause); /* of what comes behind nothing is here */
    }
    append->done(append);
}

static void refuse_append(struct append *append, enum append_cause cause)
{
    assert(cause != CAUSE_NONE);
    append->outcome = (struct append_outcome){APPEND_NOT_WRITTEN, cause};
    append->base_offset = -1;
    append->done(append);
}

void partition_refuse(struct append *append, enum append_cause cause)
{
    expect_again(append, cause);
    refuse_append(append, cause);
}

/* A batch that is already here: answered with where the first copy is. */
static void answer_duplicate(struct append *append, const struct producer_answer *answer)
{
    struct group *group = append->partition->group;
    assert(answer->base_offset >= 0 || append->partition->delay != NULL);
    append->base_offset = append->is_all_delayed ? -1 : answer->base_offset;
    append->append_time_ms = answer->timestamp_ms;
    append->proposal.done = append_ended;
    uint64_t last = raft_last_index(group->raft);
    if (answer->verdict == PRODUCER_DUPLICATE || last <= group->applied_index ||
        planted(PLANT_DUPLICATE_ANSWERED_EARLY)) {
        proposals_add_applied(group, &append->proposal);
        return;
    }
    /* Its first copy is among those under way: wait for the last of them. */
    proposals_add(group, &append->proposal, last);
}

static void still_leads(struct confirm *confirm, bool leads)
{
    struct append *append = container_of(confirm, struct append, confirm);
    append->is_confirmed = true;
    if (leads) {
        partition_append(append->partition, append); /* looked at again, with all that came */
    } else {
        refuse_append(append, CAUSE_NOT_LEADER);
    }
}

/* A producer gives up on such an answer. A leader that is none any more knows too little of what
 * the producer did to give it. */
static void refuse_producer(struct append *append, enum append_cause cause)
{
    if (append->is_confirmed) {
        refuse_append(append, cause);
        return;
    }
    append->confirm.done = still_leads;
    group_confirm(append->partition->group, &append->confirm);
}

/* A gap may be a batch that went to another node, or came before the partition existed. Later
 * batches get a retriable error while the producer has time to resend it. */
static void expect_missing(struct partition *partition, const struct producer_batch *batch,
                           int32_t sequence)
{
    if (!refused_knows(partition->refused, batch)) {
        struct producer_batch missing = *batch;
        missing.base_sequence = sequence;
        refused_note(&partition->refused, &missing, CAUSE_BUSY, clock_monotonic_ms());
    }
}

static bool follows_final_error(const struct append *append)
{
    const struct group *group = append->partition->group;
    const struct batch_header header = header_of(append);
    return first_sequences_has(group->shard->broker->first_sequences, group->topic->id,
                               append->partition->number, &header);
}

/* On another node. */
static bool may_have_former_leader(const struct group *group)
{
    const struct partition_group *place = group_place(group);
    return group_is_replicated(group) || (place != NULL && place->move_epoch > 0);
}

/* Flink 1.14 keeps a producer's sequences under each new transactional id. A transaction's first
 * batch is awaited only while it may still be on its way back from a former leader. */
static bool may_carry_sequence(const struct partition *partition,
                               const struct producer_batch *batch)
{
    return batch->is_transactional && (!may_have_former_leader(partition->group) ||
                                       clock_monotonic_ms() - partition->lead_ms > REFUSED_MS);
}

static bool check_producer(struct append *append, const struct producer_batch *batch)
{
    struct partition *partition = append->partition;
    struct producer_answer answer = switched_check_producer(partition, batch);
    if (answer.verdict == PRODUCER_DUPLICATE || answer.verdict == PRODUCER_DUPLICATE_PROPOSED) {
        answer_duplicate(append, &answer);
        return false;
    }
    if (answer.verdict == PRODUCER_FENCED) {
        refuse_producer(append, CAUSE_FENCED);
        return false;
    }
    bool skips_first = answer.is_unverified && !append->starts_at_zero &&
                       !past_producers_has(partition, batch->producer_id) &&
                       !may_carry_sequence(partition, batch);
    if (skips_first && follows_final_error(append)) {
        return true;
    }
    /* A batch that was lost with the log's tail does not come again. */
    if (skips_first && batch->producer_id >= partition->lost_tail.producer_ids) {
        expect_missing(partition, batch, 0);
    } else if (answer.missing_sequence >= 0 && answer.last_offset < partition->lead_offset &&
               answer.last_offset >= partition->lost_tail.end_offset &&
               group_is_replicated(partition->group)) {
        expect_missing(partition, batch, answer.missing_sequence);
    }
    enum append_cause behind = refused_cause(partition->refused, batch, clock_monotonic_ms());
    if (behind != CAUSE_NONE) {
        refuse_append(append, behind);
        return false;
    }
    if ((skips_first && !past_producers_is_foreign(partition, batch->producer_id)) ||
        answer.verdict == PRODUCER_OUT_OF_ORDER) {
        refuse_producer(append, CAUSE_SEQUENCE);
        return false;
    }
    if (answer.is_new && append->origin != NULL &&
        !producer_memory_admits(partition, append->origin)) {
        append->is_over_memory = true;
        partition_refuse(append, CAUSE_BUSY);
        return false;
    }
    return true;
}

static bool check_transaction(struct append *append, const struct batch_header *header)
{
    if (header->producer_id < 0 || batch_has(header, BATCH_CONTROL)) {
        return true;
    }
    enum append_cause cause =
        transaction_gate_check(append->partition, header, append->starts_at_zero);
    if (cause != CAUSE_NONE && append->is_client) {
        refuse_producer(append, cause);
    } else if (cause != CAUSE_NONE) {
        refuse_append(append, cause); /* at once: a coordinator's batches keep their order */
    }
    return cause == CAUSE_NONE;
}

bool partition_is_paused(const struct partition *partition)
{
    const struct topic_image *topic = partition->group->topic;
    return topic != NULL && topic_image_settings(topic)->is_paused;
}

static enum append_cause check_writable(struct partition *partition, const struct append *append)
{
    enum append_cause cause = check_leader(partition);
    if (cause == CAUSE_NONE && append->is_client && !append->passes_pause &&
        partition_is_paused(partition)) {
        struct view name = partition->group->topic->name;
        problem_note(PROBLEM_BACKUP_PAUSED, ABOUT(.subject = name, .topic = name),
                     "The producers of %.*s wait for a restore.", VIEW_PRINT(name));
        cause = CAUSE_BUSY;
    }
    if (cause == CAUSE_NONE && append->is_client &&
        full_disk_rejects_produce(partition->group, append->least_in_sync)) {
        cause = CAUSE_STORAGE;
    }
    if (cause == CAUSE_NONE && append->delayed.length > 0 &&
        delay_store_create(partition) != STATUS_OK) {
        cause = CAUSE_STORAGE;
    }
    if (cause == CAUSE_NONE && append->least_in_sync > 1 &&
        !in_sync_has(partition->group, append->least_in_sync)) {
        cause = CAUSE_SMALL_ISR;
    }
    return cause;
}

/* `producer` is null unless its sequence is tracked. */
static enum raft_result propose_batch(struct append *append, const struct batch_header *header,
                                      const struct producer_batch *producer)
{
    struct partition *partition = append->partition;
    uint8_t *payload =
        append->payload.block->bytes + (append->payload.data - append->payload.block->bytes);
    int64_t offset = append->is_imported ? header->base_offset : partition->next_offset;
    enum payload_kind kind = offset > partition->next_offset ? PAYLOAD_GAP_BATCH : PAYLOAD_BATCH;
    assert(offset >= partition->next_offset);
    store_be32(payload, (uint32_t)partition->number | (uint32_t)kind << 24);
    batch_set_offset_and_epoch(payload + GROUP_PAYLOAD_PREFIX, offset, partition_epoch(partition));
    append->base_offset = offset;
    enum raft_result result = group_propose(partition->group, append->payload, &append->proposal);
    if (result != RAFT_OK) {
        return result;
    }
    partition->next_offset = offset + header->last_offset_delta + 1;
    if (producer != NULL) {
        producer_state_propose(partition_log_producers(partition->log), producer);
    }
    return RAFT_OK;
}

static void append_imported(struct append *append, const struct batch_header *header)
{
    int64_t end = append->partition->next_offset;
    append->proposal.done = append_ended;
    enum append_cause cause = append->expected_end == end && header->base_offset >= end
                                  ? cause_of_result(propose_batch(append, header, NULL))
                                  : CAUSE_OFFSET_RANGE;
    if (cause != CAUSE_NONE) {
        refuse_append(append, cause);
    }
}

void partition_append(struct partition *partition, struct append *append)
{
    assert(append->done != NULL);
    assert(append->payload.length > GROUP_PAYLOAD_PREFIX);
    bool is_draining =
        append->is_client && claims_must_wait(&partition->group->claims, CLAIM_PROPOSE);
    enum append_cause cause = is_draining ? CAUSE_NOT_LEADER : check_writable(partition, append);
    append->partition = partition;
    append->append_time_ms = -1;
    if (cause != CAUSE_NONE) {
        partition_refuse(append, cause);
        return;
    }
    if (admission_holds(append)) {
        return;
    }
    append->proposal.copies = in_sync_copies(partition->group, append->least_in_sync);
    struct batch_header header = header_of(append);
    if (append->is_imported) {
        append_imported(append, &header);
        return;
    }
    struct producer_batch producer = producer_batch_of(&header, partition->next_offset);
    bool is_idempotent = append->is_client && header.producer_id >= 0;
    bool checks = is_idempotent && !planted(PLANT_DUPLICATES_TAKEN);
    if ((checks && !check_producer(append, &producer)) || !check_transaction(append, &header)) {
        return;
    }
    assert(partition->next_offset >= partition_log_end(partition->log));
    append->proposal.done = append_ended;
    const struct producer_batch *tracked = checks ? &producer : NULL;
    enum raft_result result = partition->delay != NULL && delay_append_is_needed(append, &header)
                                  ? delay_append_propose(append, &header, tracked)
                                  : propose_batch(append, &header, tracked);
    if (result != RAFT_OK) {
        partition_refuse(append, cause_of_result(result));
        return;
    }
    if (checks) {
        refused_taken(&partition->refused, &producer);
    }
}

enum append_cause partition_delete_records(struct partition *partition, int64_t offset,
                                           struct proposal *proposal)
{
    enum append_cause cause = check_leader(partition);
    if (cause != CAUSE_NONE) {
        return cause;
    }
    int64_t end = partition_log_end(partition->log);
    offset = offset == -1 ? end : offset;
    if (offset < 0 || offset > end) {
        return CAUSE_OFFSET_RANGE;
    }
    if (partition->tiers != NULL) {
        return cause_of_result(tier_log_propose(partition, TIER_START, offset, NULL, proposal));
    }
    struct block *block = block_new(GROUP_PAYLOAD_PREFIX + sizeof(uint64_t));
    store_be32(block->bytes, (uint32_t)partition->number | (uint32_t)PAYLOAD_LOG_START << 24);
    store_be64(block->bytes + GROUP_PAYLOAD_PREFIX, (uint64_t)offset);
    struct slice payload = slice_of(block, 0, block->capacity);
    enum raft_result result = group_propose(partition->group, payload, proposal);
    block_unref(block);
    return cause_of_result(result);
}

/* The batch is in the log, by whichever leader. */
static void end_refusal(struct partition *partition, struct view batch)
{
    struct batch_header header;
    enum status status = batch_read_header(batch, &header);
    assert(status == STATUS_OK);
    (void)status;
    if (header.producer_id >= 0 && header.base_sequence >= 0) {
        struct producer_batch producer = producer_batch_of(&header, header.base_offset);
        refused_taken(&partition->refused, &producer);
    }
}

static enum status append_to_log(struct partition *partition, struct slice batch, int64_t now_ms)
{
    const struct group *group = partition->group;
    int64_t end = partition_log_end(partition->log);
    /* A machine reads its log when it begins to lead. */
    partition_log_expect_readers(partition->log,
                                 raft_role(group->raft) == RAFT_LEADER || group->machine != NULL);
    enum status status = partition_log_append(partition->log, batch, now_ms);
    partition->group->written_bytes += batch.length;
    group->shard->counters.appended_bytes += batch.length;
    written_add(partition, batch.length);
    if (status != STATUS_OK) {
        return status;
    }
    producer_memory_appended(partition, slice_view(batch), now_ms);
    if (log_role_of(partition->number) == LOG_TIERS) {
        return tier_log_appended(partition->tiers, slice_view(batch));
    }
    if (planted(PLANT_PRODUCERS_NOT_FOLLOWED) && !group->leads) {
        producer_state_forget_from(partition_log_producers(partition->log), end);
    }
    struct partition *owner =
        partition->delay != NULL ? partition->delay->logs[LOG_RECORDS] : partition;
    if (owner->refused != NULL) {
        end_refusal(owner, slice_view(batch));
    }
    const struct group_machine *machine = group->machine;
    if (machine != NULL && owner == partition) {
        machine->applied(partition->group, partition, slice_view(batch));
    }
    partition_wake(partition);
    return STATUS_OK;
}

enum status partition_take(struct partition *partition, struct slice batch)
{
    assert(partition->log != NULL && claims_is_held(&partition->group->claims, CLAIM_CATCH_UP));
    return append_to_log(partition, batch, clock_wall_ms());
}

enum status partition_restart(struct partition *partition, int64_t offset)
{
    const struct group_machine *machine = partition->group->machine;
    assert(offset > partition_log_end(partition->log));
    enum status status = partition_log_reset(partition->log, offset);
    if (status == STATUS_OK && log_role_of(partition->number) == LOG_TIERS) {
        segment_list_free(&partition->tiers->list);
    }
    if (status == STATUS_OK && machine != NULL && machine->restarted != NULL &&
        log_role_of(partition->number) == LOG_RECORDS) {
        machine->restarted(partition->group, partition);
    }
    partition_wake(partition);
    return status;
}

/* After a restart or a catch-up, the log is ahead of the applied entries. If it has another batch
 * there, that may be acknowledged too, so the replica keeps its data. */
static enum status skip_batch(struct partition *partition, const struct batch_header *header,
                              int64_t now_ms)
{
    struct group *group = partition->group;
    if (log_checksums_have_batch(partition->log, header)) {
        arrivals_note(partition->log, header, now_ms);
        return STATUS_OK;
    }
    log_error("replica",
              "The log of %s-%d has another batch at offset %" PRId64 " than the "
              "committed one.",
              topic_log_name(group), log_owner_of(partition->number), header->base_offset);
    if (!group_is_replicated(group) || raft_role(group->raft) == RAFT_LEADER) {
        return STATUS_CORRUPT;
    }
    divergence_declare(group, "its log differs from its Raft log");
    return STATUS_BUSY;
}

static enum status apply_batch(struct partition *partition, struct slice batch, bool follows_gap,
                               int64_t now_ms)
{
    struct batch_header header;
    enum status status = batch_read_header(slice_view(batch), &header);
    if (status != STATUS_OK) {
        return STATUS_CORRUPT;
    }
    if (header.base_sequence >= 0) {
        past_producers_add(partition, header.producer_id);
    }
    if (batch_has(&header, BATCH_CONTROL)) {
        deletions_note_marker(partition);
    }
    bool is_there = header.base_offset < partition_log_end(partition->log);
    if (is_there && !planted(PLANT_APPLIED_TWICE)) {
        return skip_batch(partition, &header, now_ms);
    }
    if (header.base_offset > partition_log_end(partition->log) && !follows_gap) {
        log_error("replica",
                  "The log of %s-%d has a gap: the next committed batch starts at "
                  "offset %" PRId64 ", but the log end offset is %" PRId64 ". The replica goes "
                  "offline.",
                  topic_log_name(partition->group), log_owner_of(partition->number),
                  header.base_offset, partition_log_end(partition->log));
        return STATUS_CORRUPT;
    }
    status = append_to_log(partition, batch, now_ms);
    arrivals_note(partition->log, &header, now_ms);
    return status;
}

enum status partition_apply(struct partition *partition, enum payload_kind kind, struct slice body,
                            int64_t now_ms)
{
    if (partition->log == NULL) {
        return STATUS_CLOSED;
    }
    switch (kind) {
    case PAYLOAD_BATCH:
    case PAYLOAD_GAP_BATCH:
        return apply_batch(partition, body, kind == PAYLOAD_GAP_BATCH, now_ms);
    case PAYLOAD_MULTI:
        return multi_entry_apply(partition, body, now_ms);
    case PAYLOAD_TIER:
        return tier_log_apply(partition, body, now_ms);
    case PAYLOAD_RESTORE:
        return group_restore_apply(partition, body, now_ms);
    case PAYLOAD_LOST_TAIL:
        return lost_tail_apply(partition->group, slice_view(body));
    case PAYLOAD_MOVE_EPOCH:
        return move_epoch_apply(partition->group, slice_view(body));
    case PAYLOAD_LOG_START: {
        if (body.length != sizeof(uint64_t)) {
            return STATUS_CORRUPT;
        }
        int64_t offset = (int64_t)load_be64(body.data);
        if (planted(PLANT_DELETION_NOT_FOLLOWED) && !partition->group->leads) {
            return STATUS_OK;
        }
        deletions_note(partition, offset, GAP_DELETE_RECORDS);
        enum status status = partition_log_delete_records(partition->log, offset);
        partition_wake(partition);
        /* After a restart the log may end below a start that its checkpoint does not know yet. */
        return status == STATUS_OUT_OF_RANGE ? STATUS_OK : status;
    }
    }
    return STATUS_CORRUPT;
}

int64_t partition_next_offset(const struct partition *partition)
{
    return partition->next_offset;
}

void partition_watch(struct partition *partition, struct watch *watch)
{
    list_push_back(&partition->watches, &watch->link);
}
