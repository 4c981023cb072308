/* The requests that concern one transactional id and name no partition: InitProducerId,
 * AddOffsetsToTxn and EndTxn. */
#include <assert.h>

#include "broker/api/groups/group_call.h"
#include "broker/api/handlers.h"
#include "broker/api/security/change_audit.h"
#include "broker/api/transactions/calls.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/connection.h"
#include "broker/net/transport.h"
#include "broker/node.h"
#include "broker/request/authorize.h"
#include "messages/add_offsets_to_txn.h"
#include "messages/end_txn.h"
#include "messages/init_producer_id.h"

enum { INIT_FENCED_VERSION = 4, ADD_OFFSETS_FENCED_VERSION = 2, END_FENCED_VERSION = 2 };
enum { END_RAISES_EPOCH_VERSION = 5 };

static struct transaction_request *begin_one(struct request *request,
                                             void (*respond)(struct request *request))
{
    return &transaction_calls_begin(request, 1, respond)->parts[0].call.request;
}

static const struct transaction_request *result_of(const struct request *request)
{
    const struct transaction_calls *calls = request->state;
    assert(calls->count == 1);
    return &calls->parts[0].call.request;
}

static void respond_to_init(struct request *request)
{
    const struct transaction_request *result = result_of(request);
    bool is_good = result->error == KAFKA_NONE;
    struct init_producer_id_response response = init_producer_id_response_default;
    response.error_code = transaction_error(request, result->error, INIT_FENCED_VERSION);
    response.producer_id = is_good ? result->next_producer_id : -1;
    response.producer_epoch = (int16_t)(is_good ? result->next_epoch : -1);
    if (result->has_aborted) {
        change_audit_named(request, "abortedTransactionalId", result->id);
    }
    request_answer(request, request->home, &response);
}

static bool is_valid_import(const struct request *request)
{
    const struct init_producer_id_request *message = request->message;
    int state = message->imported_state - 1;
    return request->connection != NULL && request->connection->is_service &&
           (state <= TRANSACTION_ONGOING || state == TRANSACTION_COMPLETE_COMMIT ||
            state == TRANSACTION_COMPLETE_ABORT) &&
           message->producer_id >= 0 &&
           message->producer_id < request->home->metadata->cluster->next_producer_id &&
           message->producer_epoch >= 0 && message->producer_epoch < TRANSACTION_LAST_EPOCH &&
           message->transaction_timeout_ms > 0;
}

void init_transactional_producer_handle(struct request *request)
{
    const struct init_producer_id_request *message = request->message;
    int32_t most_ms = config_int(request->home->broker->config, CONFIG_TRANSACTION_MAX_TIMEOUT_MS);
    struct transaction_request *asked = begin_one(request, respond_to_init);
    assert(message->transactional_id.data != NULL);
    *asked = (struct transaction_request){.operation = TRANSACTION_INIT,
                                          .id = message->transactional_id,
                                          .producer_id = message->producer_id,
                                          .epoch = message->producer_epoch,
                                          .timeout_ms = message->transaction_timeout_ms};
    if (message->imported_state > 0) {
        asked->operation = TRANSACTION_IMPORT;
        asked->state = (uint8_t)(message->imported_state - 1);
        asked->error = is_valid_import(request) ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
    } else if (asked->id.length > 0 && (asked->timeout_ms <= 0 || asked->timeout_ms > most_ms)) {
        asked->error = KAFKA_INVALID_TRANSACTION_TIMEOUT;
    }
    transaction_calls_go(request);
}

static void respond_to_add_offsets(struct request *request)
{
    struct add_offsets_to_txn_response response = add_offsets_to_txn_response_default;
    response.error_code =
        transaction_error(request, result_of(request)->error, ADD_OFFSETS_FENCED_VERSION);
    request_answer(request, request->home, &response);
}

/* The topic may not exist yet: a client looks for the group's coordinator only after this. */
static int32_t offsets_partition_count(const struct request *request)
{
    const struct topic_image *topic = group_call_topic(request);
    return topic != NULL
               ? topic->partition_count
               : config_int(request->home->broker->config, CONFIG_OFFSETS_TOPIC_NUM_PARTITIONS);
}

void add_offsets_to_txn_handle(struct request *request)
{
    const struct add_offsets_to_txn_request *message = request->message;
    struct TRANSACTION_TOPIC *topic = request_take(request, 1, sizeof *topic);
    topic->topic = VIEW_LITERAL(TOPIC_CONSUMER_OFFSETS);
    topic->partition_ids = request_take(request, 1, sizeof *topic->partition_ids);
    topic->partition_ids_count = 1;
    topic->partition_ids[0] = coordinator_partition_of_group(request->home, message->group_id,
                                                             offsets_partition_count(request));
    *begin_one(request, respond_to_add_offsets) = (struct transaction_request){
        .operation = TRANSACTION_ADD,
        .id = message->transactional_id,
        .producer_id = message->producer_id,
        .epoch = message->producer_epoch,
        .topics = topic,
        .topic_count = 1,
        .error = request_authorize(request, request->home, ACL_READ, ACL_GROUP, message->group_id)};
    transaction_calls_go(request);
}

static void respond_to_end(struct request *request)
{
    const struct transaction_request *result = result_of(request);
    struct end_txn_response response = end_txn_response_default;
    response.error_code = transaction_error(request, result->error, END_FENCED_VERSION);
    if (result->error == KAFKA_NONE) {
        response.producer_id = result->next_producer_id;
        response.producer_epoch = result->next_epoch;
    }
    request_answer(request, request->home, &response);
}

/* A client closes the connection when it gives up a request. */
static bool is_abandoned(const struct request *request)
{
    const struct connection *connection = request->connection;
    return connection != NULL &&
           (connection->closed || transport_is_closed_by_peer(connection->transport));
}

void end_txn_handle(struct request *request)
{
    const struct end_txn_request *message = request->message;
    bool raises_epoch = request->api_version >= END_RAISES_EPOCH_VERSION;
    /* In version 1 it could end the next transaction, if the client's retry has overtaken it. */
    if (!raises_epoch && is_abandoned(request)) {
        request_finish_silently(request, request->home, true);
        return;
    }
    *begin_one(request, respond_to_end) =
        (struct transaction_request){.operation = TRANSACTION_END,
                                     .id = message->transactional_id,
                                     .producer_id = message->producer_id,
                                     .epoch = message->producer_epoch,
                                     .version = raises_epoch ? TRANSACTION_VERSION_2 : 0,
                                     .commit = message->committed};
    transaction_calls_go(request);
}
