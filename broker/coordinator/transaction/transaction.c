/* The life of a transactional id: its place in memory, and the transitions of its state. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/transaction/machine.h"
#include "io/problems.h"

static size_t units_of(struct view id)
{
    return 1 + id.length / TRANSACTION_ID_UNIT_BYTES;
}

size_t transaction_bytes(struct view id)
{
    enum { OVERHEAD_BYTES = 64 }; /* of its allocations, and in the tables */
    return sizeof(struct transaction) + id.length + OVERHEAD_BYTES;
}

struct transaction *transaction_find(const struct transaction_coordinator *coordinator,
                                     struct view id)
{
    struct transaction *transaction;
    HASH_FIND(hh, coordinator->transactions, id.data, id.length, transaction);
    return transaction;
}

struct transaction *transaction_new(struct transaction_coordinator *coordinator, struct view id)
{
    assert(id.data != NULL);
    struct transaction *transaction = memory_new_zero(1, sizeof *transaction);
    transaction->id = (struct view){(const uint8_t *)view_copy_text(id), id.length};
    transaction->value = (struct transaction_value){
        .producer_id = -1, .previous_producer_id = -1, .next_producer_id = -1, .start_ms = -1};
    transaction->value.history.is_known = true;
    transaction->last_epoch = -1;
    list_init(&transaction->parked);
    HASH_ADD_KEYPTR(hh, coordinator->transactions, transaction->id.data, id.length, transaction);
    coordinator->id_units += units_of(id);
    state_recount(STATE_TRANSACTIONS, &transaction->counted_bytes, transaction_bytes(id));
    return transaction;
}

static void leave_idle(struct transaction_coordinator *coordinator, struct transaction *transaction)
{
    if (list_contains(&transaction->idle)) {
        assert(coordinator->idle_count > 0);
        list_remove(&transaction->idle);
        coordinator->idle_count--;
    }
}

void transaction_free(struct transaction_coordinator *coordinator, struct transaction *transaction)
{
    assert(list_is_empty(&transaction->parked) && !list_contains(&transaction->wait.link));
    list_unlink(&transaction->changed);
    leave_idle(coordinator, transaction);
    coordinator_timer_stop(&coordinator->timers, &transaction->state_timer);
    coordinator_timer_stop(&coordinator->timers, &transaction->parked_timer);
    coordinator->id_units -= units_of(transaction->id);
    HASH_DEL(coordinator->transactions, transaction);
    partition_set_clear(&transaction->value.partitions);
    state_recount(STATE_TRANSACTIONS, &transaction->counted_bytes, 0);
    free((void *)(uintptr_t)transaction->id.data);
    free(transaction);
}

void transaction_expire(struct transaction_coordinator *coordinator,
                        struct transaction *transaction)
{
    assert(list_contains(&transaction->idle));
    changes_put_tombstone(coordinator, transaction);
    transaction_free(coordinator, transaction);
}

void transaction_expire_for_memory(struct transaction_coordinator *coordinator)
{
    enum { STEPS = 4 };
    const struct transaction_host *host = &coordinator->host;
    for (int step = 0; step < STEPS && !list_is_empty(&coordinator->idle); step++) {
        struct transaction *oldest =
            container_of(list_first(&coordinator->idle), struct transaction, idle);
        if (oldest->value.update_ms > coordinator->now_ms - TRANSACTION_IDLE_MS ||
            host->is_full == NULL || !host->is_full(host->owner)) {
            return;
        }
        transaction_expire(coordinator, oldest);
    }
}

bool transaction_make_room(struct transaction_coordinator *coordinator, struct view id)
{
    while (coordinator->id_units > 0 &&
           coordinator->id_units + units_of(id) > coordinator->config.max_ids) {
        problem_note(PROBLEM_COORDINATOR_IDS, ABOUT(.subject = VIEW_LITERAL("transactional ids")),
                     "A partition of __transaction_state has reached ottla.transactional.ids.max "
                     "(%zu). The longest idle transactional ids now expire early.",
                     coordinator->config.max_ids);
        struct list_link *oldest = list_first(&coordinator->idle);
        if (oldest == NULL) {
            return false;
        }
        transaction_expire(coordinator, container_of(oldest, struct transaction, idle));
    }
    return true;
}

void transaction_sort_in(struct transaction_coordinator *coordinator,
                         struct transaction *transaction)
{
    leave_idle(coordinator, transaction);
    if (transaction->value.state != TRANSACTION_ONGOING && !transaction_is_preparing(transaction)) {
        list_push_back(&coordinator->idle, &transaction->idle);
        coordinator->idle_count++;
    }
}

void transaction_start_timer(struct transaction_coordinator *coordinator,
                             struct transaction *transaction)
{
    const struct transaction_value *value = &transaction->value;
    if (transaction_is_preparing(transaction)) {
        coordinator_timer_stop(&coordinator->timers, &transaction->state_timer);
        return;
    }
    bool is_ongoing = value->state == TRANSACTION_ONGOING;
    int64_t since_ms = is_ongoing ? value->start_ms : value->update_ms;
    /* The previous coordinator's clock may have been ahead of this one's. */
    since_ms = since_ms < coordinator->now_ms ? since_ms : coordinator->now_ms;
    int64_t limit_ms = is_ongoing ? value->timeout_ms : coordinator->config.id_expiration_ms;
    coordinator_timer_start(&coordinator->timers, &transaction->state_timer, TIMER_STATE,
                            since_ms + limit_ms);
}

void transaction_enter(struct transaction_coordinator *coordinator, struct transaction *transaction,
                       enum transaction_state state)
{
    struct transaction_value *value = &transaction->value;
    bool stays_ongoing = state == TRANSACTION_ONGOING && value->state == state;
    assert(state <= TRANSACTION_COMPLETE_ABORT);
    if (stays_ongoing) {
        value->update_ms = coordinator->now_ms;
    } else {
        changes_put(coordinator, transaction); /* the log shows every state */
        value->state = state;
        value->is_interrupted = false;
        value->update_ms = coordinator->now_ms;
        value->start_ms = state == TRANSACTION_ONGOING ? coordinator->now_ms : value->start_ms;
        transaction_sort_in(coordinator, transaction);
        transaction_start_timer(coordinator, transaction);
    }
    list_push_back_once(&coordinator->changed, &transaction->changed);
}

bool transaction_prepare(struct transaction_coordinator *coordinator,
                         struct transaction *transaction, enum transaction_outcome outcome,
                         int16_t version)
{
    struct transaction_value *value = &transaction->value;
    assert(!transaction_is_preparing(transaction));
    bool bumps = version >= TRANSACTION_VERSION_2;
    int64_t next_producer_id = -1;
    if (bumps && value->epoch >= TRANSACTION_LAST_EPOCH) {
        next_producer_id = coordinator->host.new_producer_id(coordinator->host.owner);
        if (next_producer_id < 0) {
            return false;
        }
    }
    bool was_ongoing = value->state == TRANSACTION_ONGOING;
    transaction_enter(coordinator, transaction,
                      outcome == OUTCOME_COMMITTED ? TRANSACTION_PREPARE_COMMIT
                                                   : TRANSACTION_PREPARE_ABORT);
    value->start_ms = was_ongoing ? value->start_ms : coordinator->now_ms;
    value->version = version;
    value->next_producer_id = next_producer_id;
    if (bumps) {
        transaction->last_epoch = value->epoch;
        value->epoch = (int16_t)(value->epoch < INT16_MAX ? value->epoch + 1 : INT16_MAX);
    }
    changes_await(coordinator, &transaction->wait);
    return true;
}

void transaction_write_markers(struct transaction_coordinator *coordinator,
                               struct transaction *transaction)
{
    const struct transaction_value *value = &transaction->value;
    assert(transaction_is_preparing(transaction) && !list_contains(&transaction->changed));
    if (value->partitions.topic_count == 0) {
        transaction_complete(coordinator, transaction);
        return;
    }
    const struct transaction_markers markers = {
        .id = transaction->id,
        .producer_id = value->producer_id,
        .epoch = value->epoch,
        .version = value->version,
        .commit = value->state == TRANSACTION_PREPARE_COMMIT,
        .number = coordinator->config.marker_base + ++coordinator->marker_count,
        .partitions = &value->partitions,
        .max_group_id = value->max_group_id,
        .history = value->history,
    };
    coordinator->host.write_markers(coordinator->host.owner, &markers);
}

static void add_to_history(struct transaction_value *value)
{
    int32_t epoch = value->epoch - (value->version >= TRANSACTION_VERSION_2);
    if (value->state == TRANSACTION_COMPLETE_ABORT) {
        value->aborted_below = epoch + 1;
        value->history.committed_to = (int32_t)min_i64(value->history.committed_to, epoch);
    } else if (epoch >= value->aborted_below) {
        value->history.committed_from = value->aborted_below;
        value->history.committed_to = epoch + 1;
    }
}

void transaction_complete(struct transaction_coordinator *coordinator,
                          struct transaction *transaction)
{
    struct transaction_value *value = &transaction->value;
    assert(transaction_is_preparing(transaction) && !list_contains(&transaction->wait.link));
    transaction_enter(coordinator, transaction,
                      value->state == TRANSACTION_PREPARE_COMMIT ? TRANSACTION_COMPLETE_COMMIT
                                                                 : TRANSACTION_COMPLETE_ABORT);
    partition_set_clear(&value->partitions);
    add_to_history(value);
    if (value->next_producer_id >= 0) {
        value->previous_producer_id = value->producer_id;
        value->producer_id = value->next_producer_id;
        value->next_producer_id = -1;
        value->epoch = 0;
        value->aborted_below = value->history.committed_to = 0;
    }
    coordinator_timer_stop(&coordinator->timers, &transaction->parked_timer);
    requests_resume(coordinator, &transaction->parked);
}
