/* The producer's requests to its transaction coordinator. It speaks the protocol of KIP-98, which
 * every broker with transactions serves: a partition is added before its first record is sent, and
 * the epoch stays the same from one transaction to the next. */
#include "client/records/producer_state.h"

#include <assert.h>

#include "io/clock.h"
#include "messages/add_partitions_to_txn.h"
#include "messages/end_txn.h"

enum { LAST_CLIENT_ADD_PARTITIONS = 3, LAST_END_TXN_WITHOUT_BUMP = 4 };

union transaction_response {
    struct add_partitions_to_txn_response added;
    struct end_txn_response ended;
};

static int error_of(enum api_key api, const union transaction_response *response)
{
    if (api == API_END_TXN) {
        return response->ended.error_code;
    }
    EACH_FIELD(topic, response->added.results_by_topic_v3_and_below) {
        EACH_FIELD(partition, topic->results_by_partition) {
            return partition->partition_error_code;
        }
    }
    return KAFKA_UNKNOWN_SERVER_ERROR;
}

/* Retries for max.block.ms, also while the previous transaction is being completed. */
static bool call_coordinator(struct producer *producer, struct channel_request request)
{
    struct client *client = producer->pipeline.client;
    struct retry retry = {clock_monotonic_ms() + (uint64_t)producer->settings.max_block_ms,
                          client_settings(client)->backoff_ms};
    union transaction_response response;
    struct arena arena;
    const struct call call = {TO_TRANSACTION(producer->settings.transactional_id), request,
                              &response, &arena};
    bool is_done;
    assert(producer->producer_id >= 0);
    array_arena_init(&arena);
    do {
        is_done = client_call_once(client, &call, retry.deadline) &&
                  client_check(client, error_of(request.api, &response), VIEW_NULL);
        int code = is_done ? KAFKA_NONE : client_failure(client).code;
        if (code == KAFKA_NOT_COORDINATOR || code == KAFKA_COORDINATOR_NOT_AVAILABLE) {
            client_forget(client, call.target);
        }
    } while (!is_done && client_backoff(client, &retry));
    arena_free(&arena);
    return is_done;
}

static bool has_failed(struct producer *producer)
{
    if (producer->abort_cause.code != KAFKA_NONE) {
        *client_last_failure(producer->pipeline.client) = producer->abort_cause;
    }
    return producer->abort_cause.code != KAFKA_NONE;
}

bool transaction_add_partition(struct producer *producer, struct produce_queue *queue)
{
    if (has_failed(producer)) {
        return false;
    }
    if (queue->is_in_transaction) {
        return true;
    }
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {
        view_text(producer->topic), &queue->partition, 1};
    const struct add_partitions_to_txn_request body = {
        .v3_and_below_transactional_id = view_text(producer->settings.transactional_id),
        .v3_and_below_producer_id = producer->producer_id,
        .v3_and_below_producer_epoch = producer->first_epoch,
        .v3_and_below_topics = &topic,
        .v3_and_below_topics_count = 1};
    queue->is_in_transaction =
        call_coordinator(producer, (struct channel_request){API_ADD_PARTITIONS_TO_TXN, &body, 0,
                                                            LAST_CLIENT_ADD_PARTITIONS});
    producer->is_in_transaction |= queue->is_in_transaction;
    return queue->is_in_transaction;
}

static bool end_transaction(struct producer *producer, bool commits)
{
    const struct end_txn_request body = {view_text(producer->settings.transactional_id),
                                         producer->producer_id, producer->first_epoch, commits};
    assert(producer->settings.transactional_id != NULL);
    if (!producer->is_in_transaction) {
        return true;
    }
    producer->is_in_transaction = false;
    for (int32_t i = 0; i < producer->queue_count; i++) {
        producer->queues[i]->is_in_transaction = false;
    }
    return call_coordinator(
        producer, (struct channel_request){API_END_TXN, &body, 0, LAST_END_TXN_WITHOUT_BUMP});
}

bool producer_commit(struct producer *producer)
{
    return producer_flush(producer) && !has_failed(producer) && end_transaction(producer, true);
}

bool producer_abort(struct producer *producer)
{
    if (producer->abort_cause.code == KAFKA_NONE) {
        failure_set(&producer->abort_cause, KAFKA_INVALID_TXN_STATE,
                    "The transaction was aborted.");
    }
    return producer_flush(producer) && end_transaction(producer, false);
}
