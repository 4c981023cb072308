/* A hash table of the producers that have a verification or a proposed marker in the partition. */
#include "broker/replica/transactions/gate.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/read.h"
#include "messages/errors.h"

struct gated_producer {
    UT_hash_handle hh;
    int64_t id;
    struct list writes;     /* the first is being verified */
    int16_t verified_epoch; /* of the transaction that is open or may open; -1: none */
    bool has_batch;         /* one of that transaction was proposed */
    unsigned markers;       /* proposed and not committed */
    struct transaction_marker last_marker;
    struct marker_position opened_after; /* of the last transaction that was verified here */
};

/* A producer's state on the leader, committed or not. Each is -1 if there is none. */
struct producer_view {
    int16_t epoch;
    int16_t open_epoch;
    int32_t coordinator_epoch;
    bool is_in_log; /* it has a batch or marker there, or proposed */
};

static struct gated_producer *find(const struct partition *partition, int64_t id)
{
    struct gated_producer *producer;
    HASH_FIND(hh, partition->gate, &id, sizeof id, producer);
    return producer;
}

static struct gated_producer *find_or_add(struct partition *partition, int64_t id)
{
    struct gated_producer *producer = find(partition, id);
    if (producer == NULL) {
        producer = memory_new_zero(1, sizeof *producer);
        producer->id = id;
        producer->verified_epoch = -1;
        list_init(&producer->writes);
        HASH_ADD(hh, partition->gate, id, sizeof producer->id, producer);
    }
    return producer;
}

/* A transaction with only delayed records is open in the intake log alone. */
static void add_intake(const struct delay_store *store, int64_t id, struct producer_view *view)
{
    struct producer_info info;
    if (producer_state_find(partition_log_producers(store->logs[LOG_INTAKE]->log), id, &info)) {
        view->epoch = (int16_t)(info.epoch > view->epoch ? info.epoch : view->epoch);
        view->open_epoch =
            (int16_t)(info.transaction_first_offset >= 0 ? info.epoch : view->open_epoch);
        view->is_in_log = true;
    }
}

static struct producer_view view_of(const struct partition *partition, int64_t id)
{
    struct producer_view view = {.epoch = -1, .open_epoch = -1, .coordinator_epoch = -1};
    struct producer_info info;
    if (producer_state_find(partition_log_producers(partition->log), id, &info)) {
        view.epoch = info.epoch;
        view.open_epoch = (int16_t)(info.transaction_first_offset >= 0 ? info.epoch : -1);
        view.coordinator_epoch = info.coordinator_epoch;
        view.is_in_log = true;
    }
    if (partition->delay != NULL) {
        add_intake(partition->delay, id, &view);
    }
    const struct gated_producer *producer = find(partition, id);
    if (producer != NULL && producer->markers > 0) {
        view.epoch = producer->last_marker.epoch;
        view.open_epoch = -1;
        view.coordinator_epoch = producer->last_marker.coordinator_epoch;
        view.is_in_log = true;
    }
    if (producer != NULL && producer->verified_epoch >= 0) {
        view.open_epoch = producer->verified_epoch;
        view.epoch = (int16_t)(view.open_epoch > view.epoch ? view.open_epoch : view.epoch);
        view.is_in_log |= producer->has_batch;
    }
    return view;
}

bool partition_has_open_transaction(const struct partition *partition, int64_t producer_id)
{
    return view_of(partition, producer_id).open_epoch >= 0;
}

/* After a failed marker the transaction is still open, and needs its `opened_after`. */
static void remove_if_unused(struct partition *partition, struct gated_producer *producer)
{
    if (list_is_empty(&producer->writes) && producer->markers == 0 &&
        view_of(partition, producer->id).open_epoch < 0) {
        HASH_DEL(partition->gate, producer);
        free(producer);
    }
}

/* Whether the producer's open transaction began before a lost tail, and is not verified since. */
static bool is_in_doubt(const struct partition *partition, int64_t id)
{
    const struct gated_producer *producer = find(partition, id);
    struct producer_info info;
    if ((producer != NULL && (producer->verified_epoch >= 0 || producer->markers > 0)) ||
        !producer_state_find(partition_log_producers(partition->log), id, &info) ||
        info.transaction_first_offset < 0) {
        return false;
    }
    const struct lost_tail tail = partition_last_lost_tail(partition);
    return info.transaction_first_offset < partition->lost_tail.end_offset ||
           (tail.epoch > 0 && info.transaction_first_offset < tail.end_offset);
}

/* Whether it is an earlier one than the coordinator's, which has this epoch. */
static bool has_lost_marker(const struct partition *partition, int64_t id, int epoch,
                            const struct transaction_history *history)
{
    return history->is_known && is_in_doubt(partition, id) &&
           (view_of(partition, id).open_epoch < epoch ||
            (history->unwritten &
             transaction_history_bit(partition->group->topic->name, partition->number)) != 0);
}

static bool may_pass(const struct transaction_write *write)
{
    return write->epoch >= 0 && !is_in_doubt(write->partition, write->producer_id) &&
           view_of(write->partition, write->producer_id).open_epoch == write->epoch;
}

static struct transaction_write *first_write(const struct gated_producer *producer)
{
    struct list_link *link = list_first(&producer->writes);
    return link == NULL ? NULL : container_of(link, struct transaction_write, link);
}

static void verify(struct transaction_write *write)
{
    write->is_stale = false;
    write->is_probe = is_in_doubt(write->partition, write->producer_id);
    write->verify(write);
}

void transaction_gate_enter(struct partition *partition, struct transaction_write *write)
{
    assert(partition->group->leads && !list_contains(&write->link));
    write->partition = partition;
    const struct gated_producer *known = find(partition, write->producer_id);
    bool is_first = known == NULL || list_is_empty(&known->writes);
    if (is_first && may_pass(write)) {
        write->done(write, KAFKA_NONE);
        return;
    }
    list_push_back(&find_or_add(partition, write->producer_id)->writes, &write->link);
    if (is_first) {
        verify(write);
    }
}

/* Lets the writes pass that need no verification, and verifies the next one. */
static void run_queue(struct partition *partition, int64_t id)
{
    struct gated_producer *producer;
    /* An append may end the leadership, and with it the table. */
    while ((producer = find(partition, id)) != NULL) {
        struct transaction_write *write = first_write(producer);
        if (write == NULL) {
            remove_if_unused(partition, producer);
            return;
        }
        if (!may_pass(write)) {
            verify(write);
            return;
        }
        list_remove(&write->link);
        write->done(write, KAFKA_NONE);
    }
}

struct replacement {
    struct marker_append append;
    struct transaction_write *write;
};

static void replaced(struct marker_append *append, int16_t error)
{
    struct replacement *replacement = container_of(append, struct replacement, append);
    struct transaction_write *write = replacement->write;
    free(replacement);
    transaction_gate_verified(write, error == KAFKA_NONE ? error : KAFKA_COORDINATOR_NOT_AVAILABLE);
}

/* Like any marker, it makes the write's verification stale. */
static void replace_marker(struct transaction_write *write)
{
    struct replacement *replacement = memory_new(sizeof *replacement);
    const struct transaction_marker marker = {write->producer_id, write->epoch,
                                              write->last_marker.coordinator_epoch,
                                              .history = write->history};
    *replacement = (struct replacement){{marker, -1, replaced}, write};
    partition_append_marker(write->partition, &replacement->append);
}

void transaction_gate_verified(struct transaction_write *write, int16_t error)
{
    struct partition *partition = write->partition;
    if (partition == NULL) {
        write->done(write, KAFKA_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    int64_t id = write->producer_id;
    struct gated_producer *producer = find(partition, id);
    assert(producer != NULL && first_write(producer) == write);
    if (error == KAFKA_NONE && write->is_stale) {
        verify(write);
        return;
    }
    if (error == KAFKA_NONE && write->epoch < view_of(partition, id).epoch) {
        error = KAFKA_INVALID_PRODUCER_EPOCH;
    }
    if (error == KAFKA_NONE && has_lost_marker(partition, id, write->epoch, &write->history)) {
        replace_marker(write);
        return;
    }
    if (error == KAFKA_NONE) {
        producer->verified_epoch = write->epoch;
        producer->opened_after = write->last_marker;
    }
    list_remove(&write->link);
    write->done(write, error);
    run_queue(partition, id);
}

enum append_cause transaction_gate_check(struct partition *partition,
                                         const struct batch_header *header, bool starts_at_zero)
{
    assert(header->producer_id >= 0 && !batch_has(header, BATCH_CONTROL));
    bool is_transactional = batch_has(header, BATCH_TRANSACTIONAL);
    if (!is_transactional && partition->gate == NULL && partition->delay == NULL &&
        producer_state_open_count(partition_log_producers(partition->log)) == 0) {
        return CAUSE_NONE;
    }
    struct producer_view view = view_of(partition, header->producer_id);
    if (header->producer_epoch < view.epoch) {
        return CAUSE_FENCED;
    }
    if (!is_transactional) {
        return view.open_epoch < 0 ? CAUSE_NONE : CAUSE_TRANSACTION;
    }
    if (view.open_epoch < 0 || view.open_epoch != header->producer_epoch) {
        return CAUSE_TRANSACTION; /* a marker came while the batch waited for admission */
    }
    if (starts_at_zero && !view.is_in_log && header->base_sequence != 0) {
        return CAUSE_SEQUENCE;
    }
    struct gated_producer *producer = find(partition, header->producer_id);
    if (producer != NULL) {
        producer->has_batch = true;
    }
    return CAUSE_NONE;
}

static bool ends_earlier_transaction(const struct gated_producer *producer,
                                     const struct transaction_marker *marker)
{
    if (producer == NULL || marker->number == 0 || producer->opened_after.number == 0) {
        return false;
    }
    if (marker->coordinator_epoch != producer->opened_after.coordinator_epoch) {
        return marker->coordinator_epoch < producer->opened_after.coordinator_epoch;
    }
    return marker->number <= producer->opened_after.number;
}

int16_t transaction_gate_begin_marker(struct partition *partition,
                                      struct transaction_marker *marker)
{
    assert(marker->producer_id >= 0 && marker->epoch >= 0);
    struct producer_view view = view_of(partition, marker->producer_id);
    /* In version 2 a marker with the epoch of the open transaction is a late copy of the last. */
    bool is_late =
        marker->raises_epoch && marker->epoch == view.open_epoch && marker->epoch < INT16_MAX;
    if (marker->epoch < view.epoch || is_late) {
        return KAFKA_INVALID_PRODUCER_EPOCH;
    }
    if (marker->coordinator_epoch < view.coordinator_epoch) {
        marker->coordinator_epoch = view.coordinator_epoch;
        return KAFKA_TRANSACTION_COORDINATOR_FENCED;
    }
    const struct gated_producer *known = find(partition, marker->producer_id);
    if (ends_earlier_transaction(known, marker)) {
        marker->coordinator_epoch = known->opened_after.coordinator_epoch;
        return KAFKA_TRANSACTION_COORDINATOR_FENCED;
    }
    const struct transaction_history *history = &marker->history;
    if (has_lost_marker(partition, marker->producer_id, marker->epoch - marker->raises_epoch,
                        history)) {
        marker->commit =
            view.open_epoch >= history->committed_from && view.open_epoch < history->committed_to;
        log_warn("rewind",
                 "A transaction of producer %" PRId64 " has lost its marker in %.*s-%d; %s.",
                 marker->producer_id, VIEW_PRINT(partition->group->topic->name), partition->number,
                 marker->commit ? "committing it again" : "aborting it, as no commit is known");
    }
    struct gated_producer *producer = find_or_add(partition, marker->producer_id);
    producer->markers++;
    producer->last_marker = *marker;
    producer->verified_epoch = -1;
    producer->has_batch = false;
    struct transaction_write *write = first_write(producer);
    if (write != NULL &&
        (write->is_probe || !(marker->raises_epoch && marker->epoch <= write->epoch))) {
        write->is_stale = true; /* the marker may end the very transaction that is verified */
    }
    return KAFKA_NONE;
}

void transaction_gate_end_marker(struct partition *partition, int64_t producer_id)
{
    struct gated_producer *producer = find(partition, producer_id);
    assert(producer != NULL && producer->markers > 0);
    producer->markers--;
    remove_if_unused(partition, producer);
}

void transaction_gate_reset(struct partition *partition)
{
    assert(!partition->group->leads);
    while (partition->gate != NULL) {
        struct gated_producer *producer = partition->gate;
        HASH_DEL(partition->gate, producer);
        assert(partition->gate != producer);
        struct transaction_write *verified = first_write(producer);
        struct transaction_write *write;
        while ((write = first_write(producer)) != NULL) {
            list_remove(&write->link);
            write->partition = NULL;
            if (write != verified) { /* that one ends with its verification */
                write->done(write, KAFKA_NOT_LEADER_OR_FOLLOWER);
            }
        }
        free(producer);
    }
}
