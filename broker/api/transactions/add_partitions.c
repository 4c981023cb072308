/* AddPartitionsToTxn. Clients send one transaction (versions 0 to 3). Partition leaders send later
 * versions, to verify a write or to add its partition for a client of transaction version 2. */
#include <assert.h>

#include "broker/api/access.h"
#include "broker/api/handlers.h"
#include "broker/api/transactions/calls.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/authorize.h"
#include "messages/add_partitions_to_txn.h"

#define IN_TRANSACTION add_partitions_to_txn_request_add_partitions_to_txn_transaction
#define OUT_TRANSACTION add_partitions_to_txn_response_add_partitions_to_txn_result
#define OUT_TOPIC add_partitions_to_txn_response_add_partitions_to_txn_topic_result

enum { FENCED_VERSION = 2, BATCHED_VERSION = 4 };

/* A leader that asks has the partition, even if this node's metadata does not show it yet. */
static int16_t partition_error_of(const struct request *request, struct view name,
                                  int32_t partition)
{
    if (request->connection == NULL) {
        return KAFKA_NONE;
    }
    const struct topic_image *topic = metadata_topic(request->home->metadata, name);
    if (topic != NULL && topic->is_internal && request->api_version < BATCHED_VERSION) {
        return KAFKA_TOPIC_AUTHORIZATION_FAILED;
    }
    return topic != NULL && topic_image_has(topic, partition) ? KAFKA_NONE
                                                              : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

/* Fills the coordinator's request, and the result with the errors of single partitions. */
static void begin_transaction(struct request *request, const struct IN_TRANSACTION *in,
                              struct transaction_request *asked, struct OUT_TRANSACTION *out)
{
    size_t topic_count = (size_t)in->topics_count;
    struct TRANSACTION_TOPIC *topics = request_take(request, topic_count, sizeof *topics);
    size_t partition_count = 0;
    *asked = (struct transaction_request){
        .operation = in->verify_only ? TRANSACTION_VERIFY : TRANSACTION_ADD,
        .id = in->transactional_id,
        .is_probe = in->is_probe,
        .group_id = in->group_id,
        .producer_id = in->producer_id,
        .epoch = in->producer_epoch,
        .version = request->api_version >= BATCHED_VERSION ? TRANSACTION_VERSION_2 : 0,
        .topics = topics,
        .topic_count = in->topics_count};
    bool is_client = request->api_version < BATCHED_VERSION;
    if (is_client) {
        asked->error = request_authorize(request, request->home, ACL_WRITE, ACL_TRANSACTIONAL_ID,
                                         in->transactional_id);
    }
    int16_t denial_of_all = (int16_t)asked->error;
    out->transactional_id = in->transactional_id;
    out->topic_results = request_take(request, topic_count, sizeof *out->topic_results);
    out->topic_results_count = in->topics_count;
    for (size_t t = 0; t < topic_count; t++) {
        int32_t count = in->topics[t].partitions_count;
        struct OUT_TOPIC *result = &out->topic_results[t];
        topics[t] = (struct TRANSACTION_TOPIC){in->topics[t].name, in->topics[t].partitions, count};
        result->name = in->topics[t].name;
        result->results_by_partition =
            request_take(request, (size_t)count, sizeof *result->results_by_partition);
        result->results_by_partition_count = count;
        int16_t denial = denial_of_all;
        if (is_client && denial == KAFKA_NONE) {
            denial = request_authorize_topic(request, ACL_WRITE, result->name);
        }
        for (int32_t p = 0; p < count; p++) {
            int16_t error = denial;
            if (error == KAFKA_NONE) {
                error = partition_error_of(request, result->name, in->topics[t].partitions[p]);
            }
            result->results_by_partition[p].partition_index = in->topics[t].partitions[p];
            result->results_by_partition[p].partition_error_code = error;
            asked->error = error != KAFKA_NONE ? KAFKA_OPERATION_NOT_ATTEMPTED : asked->error;
        }
        partition_count += (size_t)count;
    }
    asked->is_included = request_take(request, partition_count, sizeof *asked->is_included);
}

static void fill_result(const struct request *request, const struct transaction_request *result,
                        struct OUT_TRANSACTION *out)
{
    int16_t error = transaction_error(request, result->error, FENCED_VERSION);
    bool is_verified = result->operation == TRANSACTION_VERIFY && error == KAFKA_NONE;
    const bool *is_included = result->is_included;
    assert(out->topic_results_count == result->topic_count);
    for (int32_t t = 0; t < out->topic_results_count; t++) {
        struct OUT_TOPIC *topic = &out->topic_results[t];
        for (int32_t p = 0; p < topic->results_by_partition_count; p++, is_included++) {
            int16_t *code = &topic->results_by_partition[p].partition_error_code;
            if (is_verified && !*is_included) {
                *code = KAFKA_TRANSACTION_ABORTABLE;
            } else if (*code == KAFKA_NONE) {
                *code = error;
            }
        }
    }
}

static void respond(struct request *request)
{
    const struct transaction_calls *calls = request->state;
    struct OUT_TRANSACTION *results = calls->context;
    struct add_partitions_to_txn_response response = add_partitions_to_txn_response_default;
    for (int32_t i = 0; i < calls->count; i++) {
        const struct transaction_call *call = &calls->parts[i].call;
        fill_result(request, &call->request, &results[i]);
        if (request->connection == NULL) {
            results[i].coordinator_epoch = call->coordinator_epoch;
            results[i].last_marker_number = call->request.last_marker;
            results[i].history = TRANSACTION_HISTORY_AS(add_partitions_to_txn_response_history,
                                                        call->request.history);
        }
    }
    if (request->api_version >= BATCHED_VERSION) {
        response.results_by_transaction = results;
        response.results_by_transaction_count = calls->count;
    } else {
        assert(calls->count == 1);
        response.results_by_topic_v3_and_below = results[0].topic_results;
        response.results_by_topic_v3_and_below_count = results[0].topic_results_count;
    }
    request_answer(request, request->home, &response);
}

void add_partitions_to_txn_handle(struct request *request)
{
    const struct add_partitions_to_txn_request *message = request->message;
    const struct IN_TRANSACTION single = {.transactional_id =
                                              message->v3_and_below_transactional_id,
                                          .producer_id = message->v3_and_below_producer_id,
                                          .producer_epoch = message->v3_and_below_producer_epoch,
                                          .topics = message->v3_and_below_topics,
                                          .topics_count = message->v3_and_below_topics_count};
    bool is_batched = request->api_version >= BATCHED_VERSION;
    int32_t count = is_batched ? message->transactions_count : 1;
    if (is_batched && !request_may_on_cluster(request, request->home, ACL_CLUSTER_ACTION)) {
        access_respond_with_error(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
        return;
    }
    if (transaction_calls_exceed(request, count)) {
        return;
    }
    struct transaction_calls *calls = transaction_calls_begin(request, count, respond);
    struct OUT_TRANSACTION *results = request_take(request, (size_t)count, sizeof *results);
    calls->context = results;
    for (int32_t i = 0; i < count; i++) {
        begin_transaction(request, is_batched ? &message->transactions[i] : &single,
                          &calls->parts[i].call.request, &results[i]);
    }
    transaction_calls_go(request);
}
