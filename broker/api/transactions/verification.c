/* One request to the coordinator for each verification; the client retries. */
#include "broker/api/transactions/verification.h"

#include <assert.h>

#include "broker/api/transactions/host.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/status.h"
#include "messages/add_partitions_to_txn.h"

/* The coordinator may itself wait for the markers of the previous transaction. */
enum { BATCHED_VERSION = 5, CALL_TIMEOUT_MS = TRANSACTION_WAIT_MS + 2000 };

static int16_t error_in(const struct add_partitions_to_txn_response *response)
{
    if (response == NULL || response->results_by_transaction_count != 1) {
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    const struct add_partitions_to_txn_response_add_partitions_to_txn_result *result =
        &response->results_by_transaction[0];
    if (result->topic_results_count != 1 ||
        result->topic_results[0].results_by_partition_count != 1) {
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    return result->topic_results[0].results_by_partition[0].partition_error_code;
}

static int16_t error_for_client(const struct verification *verification, int16_t error)
{
    switch (error) {
    case KAFKA_PRODUCER_FENCED:
        return KAFKA_INVALID_PRODUCER_EPOCH;
    case KAFKA_TRANSACTION_ABORTABLE:
        return verification->knows_abortable ? error : KAFKA_INVALID_TXN_STATE;
    case KAFKA_NOT_COORDINATOR:
    case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
    case KAFKA_CONCURRENT_TRANSACTIONS:
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    default:
        return error;
    }
}

static void responded(struct node_call *call, const void *message)
{
    struct verification *verification = container_of(call, struct verification, call);
    const struct add_partitions_to_txn_response *response = message;
    int16_t error = error_in(response);
    if (error == KAFKA_NONE) {
        verification->write.last_marker =
            (struct marker_position){response->results_by_transaction->coordinator_epoch,
                                     response->results_by_transaction->last_marker_number};
        verification->write.history =
            TRANSACTION_HISTORY_AS(transaction_history, response->results_by_transaction->history);
    }
    transaction_gate_verified(&verification->write, error_for_client(verification, error));
}

static int32_t coordinator_node(const struct verification *verification)
{
    const struct topic_image *topic = transaction_topic(verification->shard);
    if (topic == NULL) {
        return -1;
    }
    int32_t partition = coordinator_partition_for_transaction(verification->transactional_id,
                                                              topic->partition_count);
    return node_call_leader(verification->shard, topic, partition);
}

static void verify(struct transaction_write *write)
{
    struct verification *verification = container_of(write, struct verification, write);
    assert(write->partition != NULL);
    struct partition_place place = partition_place(write->partition);
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {
        .name = place.topic->name, .partitions = &place.number, .partitions_count = 1};
    struct add_partitions_to_txn_request_add_partitions_to_txn_transaction transaction = {
        .transactional_id = verification->transactional_id,
        .producer_id = write->producer_id,
        .producer_epoch = write->epoch,
        .verify_only = !verification->adds,
        .is_probe = write->is_probe,
        .group_id = (int64_t)place.group_id,
        .topics = &topic,
        .topics_count = 1};
    struct add_partitions_to_txn_request message = add_partitions_to_txn_request_default;
    message.transactions = &transaction;
    message.transactions_count = 1;
    verification->call = (struct node_call){.node = coordinator_node(verification),
                                            .api_key = API_ADD_PARTITIONS_TO_TXN,
                                            .api_version = BATCHED_VERSION,
                                            .timeout_ms = CALL_TIMEOUT_MS,
                                            .done = responded};
    node_call(verification->shard, &verification->call, &message);
}

void verification_start(struct verification *verification, struct partition *partition)
{
    assert(verification->transactional_id.data != NULL && verification->write.done != NULL);
    verification->shard = partition_place(partition).shard;
    verification->write.verify = verify;
    transaction_gate_enter(partition, &verification->write);
}
