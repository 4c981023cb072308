/* The rules of InitProducerId, AddPartitionsToTxn and EndTxn. A handler returns the error code of
 * the response, or NEEDS_PRODUCER_ID without having changed the transaction. */
#include <assert.h>

#include "broker/coordinator/transaction/machine.h"
#include "protocol/records.h"

enum { NEEDS_PRODUCER_ID = INT16_MIN, PRODUCER_ID_RETRY_MS = 4 };
enum { FREE_SET_BYTES = 512 }; /* a transaction with a few partitions is never slowed */

/* Tells the producer what to use from now on. */
static int succeed(const struct transaction *transaction, struct transaction_request *request)
{
    const struct transaction_value *value = &transaction->value;
    bool changes_id = value->next_producer_id >= 0;
    request->next_producer_id = changes_id ? value->next_producer_id : value->producer_id;
    request->next_epoch = (int16_t)(changes_id ? 0 : value->epoch);
    assert(request->next_producer_id >= 0);
    return KAFKA_NONE;
}

static bool is_current(const struct transaction *transaction,
                       const struct transaction_request *request)
{
    return request->producer_id == transaction->value.producer_id &&
           request->epoch == transaction->value.epoch;
}

/* Whether the request has the producer id and epoch that came right before the current ones. */
static bool is_one_behind(const struct transaction *transaction,
                          const struct transaction_request *request)
{
    const struct transaction_value *value = &transaction->value;
    if (value->epoch > 0) {
        return request->producer_id == value->producer_id && request->epoch == value->epoch - 1;
    }
    return request->producer_id >= 0 && request->producer_id == value->previous_producer_id &&
           request->epoch == TRANSACTION_LAST_EPOCH;
}

static int check_producer(const struct transaction *transaction,
                          const struct transaction_request *request)
{
    if (transaction == NULL) {
        return KAFKA_INVALID_PRODUCER_ID_MAPPING;
    }
    if (is_current(transaction, request)) {
        return KAFKA_NONE;
    }
    return request->producer_id == transaction->value.producer_id ||
                   is_one_behind(transaction, request)
               ? KAFKA_PRODUCER_FENCED
               : KAFKA_INVALID_PRODUCER_ID_MAPPING;
}

static bool is_interrupted(const struct transaction *transaction,
                           const struct transaction_request *request)
{
    return transaction != NULL && transaction->value.is_interrupted &&
           is_one_behind(transaction, request);
}

/* Clients abort after these. Before version 2 they then ask for the next epoch. */
static int abortable_error(const struct transaction_request *request)
{
    return request->version >= TRANSACTION_VERSION_2 ? KAFKA_TRANSACTION_ABORTABLE
                                                     : KAFKA_UNKNOWN_PRODUCER_ID;
}

static void enter_empty(struct transaction_coordinator *coordinator,
                        struct transaction *transaction, const struct transaction_request *request)
{
    assert(request->timeout_ms > 0 && transaction->value.partitions.topic_count == 0);
    transaction_enter(coordinator, transaction, TRANSACTION_EMPTY);
    transaction->value.timeout_ms = request->timeout_ms;
    transaction->value.start_ms = -1;
}

static bool has_memory(const struct transaction_coordinator *coordinator,
                       struct transaction_request *request, size_t bytes, bool is_brief)
{
    const struct transaction_host *host = &coordinator->host;
    return host->admits == NULL || host->admits(host->owner, request, bytes, is_brief);
}

static int init_new(struct transaction_coordinator *coordinator,
                    struct transaction_request *request)
{
    transaction_expire_for_memory(coordinator);
    if (request->waited_ms == 0 &&
        !has_memory(coordinator, request, transaction_bytes(request->id), false)) {
        return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (!transaction_make_room(coordinator, request->id)) {
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    int64_t producer_id = coordinator->host.new_producer_id(coordinator->host.owner);
    if (producer_id < 0) {
        return NEEDS_PRODUCER_ID;
    }
    struct transaction *transaction = transaction_new(coordinator, request->id);
    enter_empty(coordinator, transaction, request);
    transaction->value.producer_id = producer_id;
    return succeed(transaction, request);
}

/* Aborts the open transaction with a new epoch. The client asks again, as it does with Kafka. */
static int fence(struct transaction_coordinator *coordinator, struct transaction *transaction,
                 bool is_new_instance)
{
    if (!transaction_prepare(coordinator, transaction, OUTCOME_ABORTED, TRANSACTION_VERSION_2)) {
        return NEEDS_PRODUCER_ID;
    }
    transaction->last_epoch = (int16_t)(is_new_instance ? -1 : transaction->last_epoch);
    return KAFKA_CONCURRENT_TRANSACTIONS;
}

static int init(struct transaction_coordinator *coordinator, struct transaction *transaction,
                struct transaction_request *request)
{
    if (transaction == NULL) {
        return init_new(coordinator, request);
    }
    struct transaction_value *value = &transaction->value;
    bool is_new_instance = request->producer_id == -1;
    bool is_ongoing = value->state == TRANSACTION_ONGOING;
    if (!is_new_instance && !is_current(transaction, request)) {
        if (is_ongoing || request->epoch != transaction->last_epoch ||
            !is_one_behind(transaction, request)) {
            return KAFKA_PRODUCER_FENCED;
        }
        enter_empty(coordinator, transaction, request); /* a retry: the epoch was raised before */
        return succeed(transaction, request);
    }
    if (is_ongoing) {
        int result = fence(coordinator, transaction, is_new_instance);
        request->has_aborted = is_new_instance && result != NEEDS_PRODUCER_ID;
        return result;
    }
    bool is_exhausted = value->epoch >= TRANSACTION_LAST_EPOCH;
    int64_t producer_id = is_exhausted ? coordinator->host.new_producer_id(coordinator->host.owner)
                                       : value->producer_id;
    if (producer_id < 0) {
        return NEEDS_PRODUCER_ID;
    }
    enter_empty(coordinator, transaction, request);
    transaction->last_epoch = (int16_t)(is_new_instance ? -1 : value->epoch);
    value->previous_producer_id = is_exhausted ? value->producer_id : value->previous_producer_id;
    value->producer_id = producer_id;
    value->epoch = (int16_t)(is_exhausted ? 0 : value->epoch + 1);
    if (is_exhausted) {
        value->aborted_below = value->history.committed_to = 0;
    }
    return succeed(transaction, request);
}

/* An open transaction arrives as an aborted one with the next epoch, so no reader of the log can
 * let its rest commit. An id that a producer here has used stays as it is. */
static int import(struct transaction_coordinator *coordinator, struct transaction *transaction,
                  struct transaction_request *request)
{
    bool is_open = request->state == TRANSACTION_ONGOING;
    int16_t epoch = (int16_t)(request->epoch + is_open);
    if (transaction == NULL) {
        if (!transaction_make_room(coordinator, request->id)) {
            return KAFKA_COORDINATOR_NOT_AVAILABLE;
        }
        transaction = transaction_new(coordinator, request->id);
    } else if (transaction->value.producer_id != request->producer_id ||
               transaction->value.state == TRANSACTION_ONGOING ||
               transaction->value.epoch - transaction->value.is_interrupted > request->epoch) {
        return KAFKA_PRODUCER_FENCED;
    }
    struct transaction_value *value = &transaction->value;
    transaction_enter(coordinator, transaction,
                      is_open ? TRANSACTION_COMPLETE_ABORT : request->state);
    value->producer_id = request->producer_id;
    value->epoch = epoch;
    value->timeout_ms = request->timeout_ms;
    value->version = TRANSACTION_VERSION_2; /* the last EndTxn may be repeated */
    value->is_interrupted = is_open;
    value->aborted_below = epoch + 1; /* the source's outcomes are unknown */
    transaction->last_epoch = (int16_t)(is_open ? request->epoch : -1);
    return succeed(transaction, request);
}

/* An upper bound of what the request adds to the record; 0 if the set has all of it. */
static size_t added_bytes(const struct partition_set *set,
                          const struct transaction_request *request)
{
    size_t bytes = 0;
    for (int32_t t = 0; t < request->topic_count; t++) {
        const struct TRANSACTION_TOPIC *topic = &request->topics[t];
        if (topic->partition_ids_count > 0 && !partition_set_has_topic(set, topic->topic)) {
            bytes += topic->topic.length + PARTITION_SET_TOPIC_BYTES;
        }
        for (int32_t p = 0; p < topic->partition_ids_count; p++) {
            if (!partition_set_has(set, topic->topic, topic->partition_ids[p])) {
                bytes += PARTITION_SET_PARTITION_BYTES;
            }
        }
    }
    return bytes;
}

/* The id outlasts the transaction, so a VERIFY writes a record only for a newer partition. */
static void note_group(struct transaction_coordinator *coordinator, struct transaction *transaction,
                       const struct transaction_request *request)
{
    if (transaction->value.state == TRANSACTION_ONGOING &&
        request->group_id > transaction->value.max_group_id) {
        transaction_enter(coordinator, transaction, TRANSACTION_ONGOING);
        transaction->value.max_group_id = request->group_id;
    }
}

static int add(struct transaction_coordinator *coordinator, struct transaction *transaction,
               struct transaction_request *request)
{
    int error = check_producer(transaction, request);
    if (error != KAFKA_NONE) {
        return is_interrupted(transaction, request) ? abortable_error(request) : error;
    }
    struct transaction_value *value = &transaction->value;
    if (request->version >= TRANSACTION_VERSION_2) {
        value->history.unwritten = 0; /* its writes need no VERIFY */
    } else if (value->state != TRANSACTION_ONGOING) {
        value->history.unwritten = INT64_MAX;
    }
    request->history = value->history;
    size_t more_bytes = added_bytes(&value->partitions, request);
    if (more_bytes == 0 && value->state == TRANSACTION_ONGOING) {
        return KAFKA_NONE;
    }
    size_t batch_bytes = BATCH_HEADER_BYTES + COORDINATOR_RECORD_OVERHEAD_BYTES +
                         TRANSACTION_RECORD_FIXED_BYTES + transaction->id.length +
                         value->partitions.record_bytes + more_bytes;
    if (batch_bytes > coordinator->host.max_batch_bytes(coordinator->host.owner)) {
        return KAFKA_UNKNOWN_SERVER_ERROR; /* as in Kafka */
    }
    size_t memory_bytes = partition_set_memory(more_bytes, request->topic_count);
    if (value->partitions.counted_bytes + memory_bytes > FREE_SET_BYTES &&
        !has_memory(coordinator, request, memory_bytes, true)) {
        return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    transaction_enter(coordinator, transaction, TRANSACTION_ONGOING);
    partition_set_add(&value->partitions, request->topics, request->topic_count);
    value->version = request->version;
    return KAFKA_NONE;
}

static int verify(struct transaction *transaction, struct transaction_request *request)
{
    int error =
        is_interrupted(transaction, request) ? KAFKA_NONE : check_producer(transaction, request);
    bool *next = request->is_included;
    for (int32_t t = 0; t < request->topic_count && error == KAFKA_NONE; t++) {
        const struct TRANSACTION_TOPIC *topic = &request->topics[t];
        for (int32_t p = 0; p < topic->partition_ids_count; p++) {
            *next++ = partition_set_has(&transaction->value.partitions, topic->topic,
                                        topic->partition_ids[p]);
            if (!request->is_probe) {
                transaction->value.history.unwritten &=
                    ~transaction_history_bit(topic->topic, topic->partition_ids[p]);
            }
            request->history = transaction->value.history;
        }
    }
    return error;
}

/* In version 2 a request with the epoch before the current one repeats the last EndTxn. */
static int end_again(const struct transaction *transaction, struct transaction_request *request)
{
    if (transaction->value.state == TRANSACTION_COMPLETE_COMMIT) {
        return request->commit ? succeed(transaction, request) : KAFKA_INVALID_TXN_STATE;
    }
    /* A commit here has lost against a timeout or a new instance of the producer. */
    return request->commit ? KAFKA_PRODUCER_FENCED : succeed(transaction, request);
}

static int end(struct transaction_coordinator *coordinator, struct transaction *transaction,
               struct transaction_request *request)
{
    int error = check_producer(transaction, request);
    if (transaction == NULL) {
        return error;
    }
    if (is_interrupted(transaction, request)) {
        return request->commit ? abortable_error(request) : succeed(transaction, request);
    }
    enum transaction_state state = transaction->value.state;
    bool bumps = request->version >= TRANSACTION_VERSION_2;
    bool is_complete = state == TRANSACTION_COMPLETE_COMMIT || state == TRANSACTION_COMPLETE_ABORT;
    if (error != KAFKA_NONE) {
        bool is_retry = bumps && is_complete && is_one_behind(transaction, request) &&
                        transaction->value.version >= TRANSACTION_VERSION_2;
        return is_retry ? end_again(transaction, request) : error;
    }
    /* Version 2 may abort without a transaction: the client cannot know whether one began. */
    if (state == TRANSACTION_ONGOING || (bumps && !request->commit)) {
        enum transaction_outcome outcome = request->commit ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
        return transaction_prepare(coordinator, transaction, outcome, request->version)
                   ? succeed(transaction, request)
                   : NEEDS_PRODUCER_ID;
    }
    bool is_retry =
        !bumps && is_complete && request->commit == (state == TRANSACTION_COMPLETE_COMMIT);
    return is_retry ? succeed(transaction, request) : KAFKA_INVALID_TXN_STATE;
}

static int serve(struct transaction_coordinator *coordinator, struct transaction *transaction,
                 struct transaction_request *request)
{
    switch (request->operation) {
    case TRANSACTION_INIT:
        return init(coordinator, transaction, request);
    case TRANSACTION_ADD:
    case TRANSACTION_VERIFY: {
        int error = request->operation == TRANSACTION_ADD ? add(coordinator, transaction, request)
                                                          : verify(transaction, request);
        if (error == KAFKA_NONE) {
            note_group(coordinator, transaction, request);
        }
        return error;
    }
    case TRANSACTION_END:
        return end(coordinator, transaction, request);
    case TRANSACTION_IMPORT:
        return import(coordinator, transaction, request);
    case TRANSACTION_DESCRIBE:
        return describe_transaction(transaction, request);
    case TRANSACTION_LIST:
        break;
    }
    return describe_all(coordinator, request);
}

static void park(struct transaction_coordinator *coordinator, struct transaction_request *request,
                 struct list *list, struct coordinator_timer *timer, int kind)
{
    list_push_back(list, &request->wait.link);
    if (!coordinator_timer_runs(timer)) {
        int wait_ms = kind == TIMER_PARKED ? TRANSACTION_WAIT_MS : PRODUCER_ID_RETRY_MS;
        coordinator_timer_start(&coordinator->timers, timer, kind, coordinator->now_ms + wait_ms);
    }
}

void requests_run(struct transaction_coordinator *coordinator, struct transaction_request *request)
{
    assert(request->operation == TRANSACTION_LIST || request->id.length > 0);
    struct transaction *transaction =
        request->operation == TRANSACTION_LIST ? NULL : transaction_find(coordinator, request->id);
    if (transaction != NULL && transaction_is_preparing(transaction) &&
        request->operation != TRANSACTION_DESCRIBE) {
        park(coordinator, request, &transaction->parked, &transaction->parked_timer, TIMER_PARKED);
        return;
    }
    request->last_marker = coordinator->config.marker_base + coordinator->marker_count;
    int error = serve(coordinator, transaction, request);
    if (error != NEEDS_PRODUCER_ID) {
        changes_respond(coordinator, request, (enum kafka_error)error);
    } else if (request->waited_ms >= TRANSACTION_WAIT_MS) {
        changes_respond(coordinator, request, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    } else {
        request->waited_ms += PRODUCER_ID_RETRY_MS;
        park(coordinator, request, &coordinator->lacking_id, &coordinator->producer_id_timer,
             TIMER_PRODUCER_ID);
    }
}

void requests_resume(struct transaction_coordinator *coordinator, struct list *requests)
{
    struct list due; /* a request may be parked in `requests` again */
    struct list_link *link;
    list_init(&due);
    while ((link = list_pop_front(requests)) != NULL) {
        list_push_back(&due, link);
    }
    while ((link = list_pop_front(&due)) != NULL) {
        requests_run(coordinator, request_of_link(link));
    }
}
