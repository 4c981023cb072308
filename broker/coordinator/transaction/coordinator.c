/* The machine's life: replay, start, timers and end. */
#include "broker/coordinator/transaction/coordinator.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/coordinator/transaction/machine.h"

enum { ABORT_RETRY_MS = 100 };

struct transaction_coordinator *transaction_coordinator_new(const struct transaction_config *config,
                                                            const struct transaction_host *host)
{
    assert(config->id_expiration_ms > 0 && config->max_ids > 0);
    struct transaction_coordinator *coordinator = memory_new_zero(1, sizeof *coordinator);
    coordinator->config = *config;
    coordinator->host = *host;
    list_init(&coordinator->idle);
    list_init(&coordinator->lacking_id);
    list_init(&coordinator->changed);
    list_init(&coordinator->unflushed);
    list_init(&coordinator->waiting);
    return coordinator;
}

static void resign(struct transaction_coordinator *coordinator, struct list *waits)
{
    struct list_link *link;
    while ((link = list_pop_front(waits)) != NULL) {
        if (container_of(link, struct commit_wait, link)->is_request) {
            struct transaction_request *request = request_of_link(link);
            request->error = KAFKA_NOT_COORDINATOR;
            request->next_producer_id = -1;
            request->next_epoch = -1;
            coordinator->host.respond(coordinator->host.owner, request);
        }
    }
}

void transaction_coordinator_free(struct transaction_coordinator *coordinator)
{
    resign(coordinator, &coordinator->waiting);
    resign(coordinator, &coordinator->unflushed);
    resign(coordinator, &coordinator->lacking_id);
    struct transaction *transaction;
    struct transaction *next;
    HASH_ITER(hh, coordinator->transactions, transaction, next) {
        resign(coordinator, &transaction->parked);
        transaction_free(coordinator, transaction);
    }
    assert(coordinator->id_units == 0 && coordinator->idle_count == 0);
    coordinator_timer_stop(&coordinator->timers, &coordinator->producer_id_timer);
    coordinator_timers_free(&coordinator->timers);
    buffer_free(&coordinator->records);
    free(coordinator);
}

/* An end in version 2 raised the epoch by one, so the epoch before it is known. */
static int16_t last_epoch_of(const struct transaction_value *value)
{
    if (value->version < TRANSACTION_VERSION_2 || value->state <= TRANSACTION_ONGOING) {
        return -1;
    }
    return (int16_t)(value->epoch > 0 ? value->epoch - 1 : TRANSACTION_LAST_EPOCH);
}

void transaction_coordinator_replay(struct transaction_coordinator *coordinator, struct view key,
                                    struct view value)
{
    struct view id;
    struct transaction_value read;
    assert(!coordinator->is_loaded);
    if (!transaction_key_read(key, &id) || coordinator->is_unavailable) {
        return;
    }
    struct transaction *transaction = transaction_find(coordinator, id);
    if (value.data == NULL) {
        if (transaction != NULL) {
            transaction_free(coordinator, transaction);
        }
        return;
    }
    if (!transaction_value_read(value, &read)) {
        log_error("coordinator",
                  "Cannot read the state of transactional id %.*s in "
                  "__transaction_state. The transactions of that partition are unavailable; run "
                  "the newer version that wrote it.",
                  VIEW_PRINT(id));
        coordinator->is_unavailable = true;
        return;
    }
    transaction = transaction != NULL ? transaction : transaction_new(coordinator, id);
    partition_set_clear(&transaction->value.partitions);
    transaction->value = read;
    transaction->last_epoch = last_epoch_of(&read);
    transaction_sort_in(coordinator, transaction);
    if (list_contains(&transaction->idle)) {
        partition_set_clear(&transaction->value.partitions);
    }
}

void transaction_coordinator_loaded(void *self, int64_t now_ms)
{
    struct transaction_coordinator *coordinator = self;
    assert(!coordinator->is_loaded);
    coordinator->is_loaded = true;
    coordinator->now_ms = now_ms;
    struct transaction *each = coordinator->is_unavailable ? NULL : coordinator->transactions;
    for (; each != NULL; each = each->hh.next) {
        transaction_start_timer(coordinator, each);
        if (transaction_is_preparing(each)) {
            transaction_write_markers(coordinator, each);
        }
    }
}

void transaction_coordinator_request(struct transaction_coordinator *coordinator,
                                     struct transaction_request *request, int64_t now_ms)
{
    assert(coordinator->is_loaded);
    coordinator->now_ms = now_ms;
    request->next_producer_id = -1;
    request->next_epoch = -1;
    request->wait = (struct commit_wait){.is_request = true};
    request->waited_ms = 0;
    if (coordinator->is_unavailable) {
        changes_respond(coordinator, request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    } else {
        requests_run(coordinator, request);
    }
}

void transaction_coordinator_marked(struct transaction_coordinator *coordinator, struct view id,
                                    int64_t now_ms)
{
    struct transaction *transaction = transaction_find(coordinator, id);
    assert(transaction != NULL);
    coordinator->now_ms = now_ms;
    transaction_complete(coordinator, transaction);
}

static void state_expired(struct transaction_coordinator *coordinator,
                          struct transaction *transaction)
{
    if (transaction->value.state != TRANSACTION_ONGOING) {
        transaction_expire(coordinator, transaction);
    } else if (transaction_prepare(coordinator, transaction, OUTCOME_TIMED_OUT,
                                   TRANSACTION_VERSION_2)) {
        log_event(LOG_EVENT_TRANSACTION, "coordinator",
                  "Aborting the transaction of %.*s, which "
                  "was open longer than its transaction.timeout.ms of %d.",
                  VIEW_PRINT(transaction->id), transaction->value.timeout_ms);
    } else {
        coordinator_timer_start(&coordinator->timers, &transaction->state_timer, TIMER_STATE,
                                coordinator->now_ms + ABORT_RETRY_MS);
    }
}

static void parked_too_long(struct transaction_coordinator *coordinator,
                            struct transaction *transaction)
{
    assert(transaction_is_preparing(transaction));
    struct list_link *link;
    while ((link = list_pop_front(&transaction->parked)) != NULL) {
        changes_respond(coordinator, request_of_link(link), KAFKA_CONCURRENT_TRANSACTIONS);
    }
}

void transaction_coordinator_tick(void *self, int64_t now_ms)
{
    struct transaction_coordinator *coordinator = self;
    uint64_t sequence = coordinator->timers.sequence;
    struct coordinator_timer *timer;
    coordinator->now_ms = now_ms;
    while ((timer = coordinator_timers_pop(&coordinator->timers, now_ms, sequence)) != NULL) {
        switch ((enum transaction_timer_kind)timer->kind) {
        case TIMER_STATE:
            state_expired(coordinator, container_of(timer, struct transaction, state_timer));
            break;
        case TIMER_PARKED:
            parked_too_long(coordinator, container_of(timer, struct transaction, parked_timer));
            break;
        case TIMER_PRODUCER_ID:
            requests_resume(coordinator, &coordinator->lacking_id);
            break;
        }
    }
}

int64_t transaction_coordinator_next_deadline_ms(const void *self)
{
    const struct transaction_coordinator *coordinator = self;
    return coordinator_timers_next_ms(&coordinator->timers);
}

void transaction_coordinator_clock_set(void *self, int64_t by_ms)
{
    struct transaction_coordinator *coordinator = self;
    coordinator->now_ms += by_ms;
    coordinator_timers_move(&coordinator->timers, by_ms);
}

struct transaction_counts transaction_coordinator_count(const struct transaction_coordinator *of)
{
    size_t ids = HASH_COUNT(of->transactions);
    assert(ids >= of->idle_count);
    return (struct transaction_counts){.ids = ids, .open = ids - of->idle_count};
}

bool transaction_coordinator_is_settled(const struct transaction_coordinator *coordinator)
{
    const struct transaction *each = coordinator->transactions;
    assert(coordinator->is_loaded);
    while (each != NULL && !transaction_is_preparing(each) && list_is_empty(&each->parked)) {
        each = each->hh.next;
    }
    return each == NULL && list_is_empty(&coordinator->lacking_id);
}

void *transaction_coordinator_owner(const struct transaction_coordinator *self)
{
    return self->host.owner;
}
