/* ListTransactions goes to every broker; the other requests go to one coordinator or leader. */
#include "client/admin/transactions.h"

#include <assert.h>
#include <string.h>

#include "client/admin/coordinators.h"
#include "messages/describe_producers.h"
#include "messages/describe_transactions.h"
#include "messages/init_producer_id.h"
#include "messages/list_transactions.h"
#include "messages/write_txn_markers.h"

enum { LAST_STABLE_INIT_PRODUCER_ID = 5, VERSION_DURATION_FILTER = 1, VERSION_ID_PATTERN = 2 };

static bool lacks_result(struct client *client, const char *api)
{
    return failure_set(client_last_failure(client), FAILURE_PROTOCOL,
                       "The %s response lacks the requested entry.", api);
}

struct listing {
    struct client *client;
    struct arena *arena;
    const struct transaction_filter *filter;
    struct transaction_infos *transactions;
};

static bool list_on(void *context, struct node_infos brokers)
{
    const struct listing *listing = context;
    struct client *client = listing->client;
    struct arena *arena = listing->arena;
    const struct transaction_filter *filter = listing->filter;
    struct transaction_infos *transactions = listing->transactions;
    struct list_transactions_request request = list_transactions_request_default;
    struct list_transactions_response response;
    request.producer_id_filters = filter->producer_ids;
    request.producer_id_filters_count = filter->producer_ids_count;
    request.duration_filter = filter->min_duration_ms < 0 ? -1 : filter->min_duration_ms;
    request.transactional_id_pattern = view_text(filter->id_pattern);
    struct call call = {TO_ANY, {API_LIST_TRANSACTIONS, &request}, &response, arena};
    call.request.min_version = filter->id_pattern != NULL     ? VERSION_ID_PATTERN
                               : filter->min_duration_ms >= 0 ? VERSION_DURATION_FILTER
                                                              : 0;
    *transactions = (struct transaction_infos){0};
    EACH(node, brokers) {
        call.target = TO_NODE(node->id);
        if (!client_call(client, &call) || !client_check(client, response.error_code, VIEW_NULL)) {
            return false;
        }
        EACH_FIELD(found, response.transaction_states) {
            *ARRAY_PUSH(arena, *transactions) = (struct transaction_info){
                text_of(arena, found->transactional_id), node->id, found->producer_id,
                text_of(arena, found->transaction_state)};
        }
    }
    ARRAY_SORT(*transactions, array_compare_names);
    return true;
}

bool admin_list_transactions(struct client *client, struct arena *arena,
                             const struct transaction_filter *filter,
                             struct transaction_infos *transactions)
{
    struct listing listing = {client, arena, filter, transactions};
    return admin_list_at_coordinators(client, arena, "__transaction_state", list_on, &listing,
                                      &transactions->is_complete);
}

static void take_state(struct arena *arena,
                       const struct describe_transactions_response_transaction_state *found,
                       struct transaction_info *transaction)
{
    transaction->producer_id = found->producer_id;
    transaction->state = text_of(arena, found->transaction_state);
    transaction->producer_epoch = found->producer_epoch;
    transaction->timeout_ms = found->transaction_timeout_ms;
    transaction->start_ms = found->transaction_start_time_ms;
    EACH_FIELD(topic, found->topics) {
        EACH_FIELD(partition, topic->partitions) {
            *ARRAY_PUSH(arena, transaction->partitions) =
                (struct topic_partition){text_of(arena, topic->topic), *partition};
        }
    }
    admin_sort_unique(&transaction->partitions);
}

struct transaction_info *admin_describe_transactions(struct client *client, struct arena *arena,
                                                     struct strings ids)
{
    const struct describe_transactions_request request = {text_views(arena, ids), ids.count};
    const struct list_result *results =
        admin_call_list(client, arena, TO_TRANSACTION(NULL),
                        (struct channel_request){API_DESCRIBE_TRANSACTIONS, &request});
    struct transaction_info *all = ARRAY_NEW(arena, ids.count, struct transaction_info);
    for (int32_t i = 0; i < ids.count; i++) {
        all[i] = (struct transaction_info){ids.items[i], results[i].coordinator.id,
                                           .failure = results[i].failure};
        if (results[i].item != NULL) {
            take_state(arena, results[i].item, &all[i]);
        }
    }
    return all;
}

bool admin_describe_transaction(struct client *client, struct arena *arena, const char *id,
                                struct transaction_info *transaction)
{
    *transaction = *admin_describe_transactions(client, arena, (struct strings){&id, 1});
    return client_check_failure(client, transaction->failure);
}

static void add_producers(struct arena *arena, struct topic_partition key,
                          const struct describe_producers_response_partition_response *partition,
                          struct producer_infos *producers)
{
    EACH_FIELD(found, partition->active_producers) {
        *ARRAY_PUSH(arena, *producers) = (struct producer_info){
            .key = key,
            .id = found->producer_id,
            .epoch = found->producer_epoch,
            .coordinator_epoch = found->coordinator_epoch < 0 ? -1 : found->coordinator_epoch,
            .last_sequence = found->last_sequence,
            .last_timestamp_ms = found->last_timestamp,
            .transaction_start_offset = found->current_txn_start_offset};
    }
}

bool admin_describe_producers(struct client *client, struct arena *arena,
                              struct topic_partition key, int32_t broker,
                              struct producer_infos *producers)
{
    struct describe_producers_request_topic_request topic = {view_text(key.topic), &key.partition,
                                                             1};
    const struct describe_producers_request request = {&topic, 1};
    struct describe_producers_response response;
    assert(broker >= -1);
    if (!client_request(client, broker >= 0 ? TO_NODE(broker) : TO_LEADER(key.topic, key.partition),
                        API_DESCRIBE_PRODUCERS, &request, arena, &response)) {
        return false;
    }
    if (response.topics_count != 1 || response.topics[0].partitions_count != 1) {
        return lacks_result(client, "DescribeProducers");
    }
    const struct describe_producers_response_partition_response *partition =
        response.topics[0].partitions;
    add_producers(arena, key, partition, producers);
    return client_check(client, partition->error_code, partition->error_message);
}

/* One partition of admin_list_producers. */
struct producers_query {
    struct topic_partition key;
    int32_t node; /* -1: not known, or asked already */
    const struct describe_producers_response_partition_response *result;
};

struct producers_queries {
    struct producers_query *items;
    int32_t count;
};

/* One attempt for all partitions of the node. */
static void ask_node(struct client *client, struct arena *arena, struct producers_queries queries,
                     int32_t node)
{
    struct describe_producers_request request = {0};
    struct describe_producers_response response = {0};
    EACH(query, queries) {
        if (query->node == node) {
            struct describe_producers_request_topic_request *topic =
                REQUEST_TOPIC(arena, request.topics, name, query->key.topic);
            *ADMIN_PUSH(arena, topic->partition_indexes) = query->key.partition;
            query->node = -1;
        }
    }
    const struct call call = {TO_NODE(node), {API_DESCRIBE_PRODUCERS, &request}, &response, arena};
    if (!client_call_once(client, &call, client_retry_start(client).deadline)) {
        return;
    }
    EACH_FIELD(topic, response.topics) {
        const char *name = text_of(arena, topic->name);
        EACH_FIELD(result, topic->partitions) {
            struct producers_query *query =
                ADMIN_FIND(queries, ((struct topic_partition){name, result->partition_index}));
            if (query != NULL && result->error_code == KAFKA_NONE) {
                query->result = result;
            }
        }
    }
}

/* A partition that has no result from its node is asked for alone, with retries. */
const struct topic_partition *admin_list_producers(struct client *client, struct arena *arena,
                                                   struct topic_partitions keys, int32_t broker,
                                                   struct producer_infos *producers)
{
    struct producers_queries queries = {0};
    uint64_t deadline = client_retry_start(client).deadline;
    EACH(key, keys) {
        const struct topic_info *topic =
            broker < 0 ? client_topic(client, key->topic, deadline) : NULL;
        const struct partition_info *partition =
            topic != NULL ? client_find_partition(topic, key->partition) : NULL;
        *ARRAY_PUSH(arena, queries) =
            (struct producers_query){*key, partition != NULL ? partition->leader : broker};
    }
    EACH(query, queries) {
        if (query->node >= 0) {
            ask_node(client, arena, queries, query->node);
        }
        if (query->result != NULL) {
            add_producers(arena, query->key, query->result, producers);
        } else if (!admin_describe_producers(client, arena, query->key, broker, producers)) {
            return &query->key;
        }
    }
    return NULL;
}

bool admin_abort_transaction(struct client *client, struct arena *arena,
                             const struct producer_info *producer)
{
    struct topic_partition key = producer->key;
    struct write_txn_markers_request_writable_txn_marker_topic topic = {view_text(key.topic),
                                                                        &key.partition, 1};
    struct write_txn_markers_request_writable_txn_marker marker = {
        .producer_id = producer->id,
        .producer_epoch = (int16_t)producer->epoch,
        .topics = &topic,
        .topics_count = 1,
        .coordinator_epoch = producer->coordinator_epoch};
    const struct write_txn_markers_request request = {&marker, 1};
    struct write_txn_markers_response response;
    assert(producer->coordinator_epoch >= 0);
    if (!client_request(client, TO_LEADER(key.topic, key.partition), API_WRITE_TXN_MARKERS,
                        &request, arena, &response)) {
        return false;
    }
    if (response.markers_count != 1 || response.markers[0].topics_count != 1 ||
        response.markers[0].topics[0].partitions_count != 1) {
        return lacks_result(client, "WriteTxnMarkers");
    }
    return client_check(client, response.markers[0].topics[0].partitions[0].error_code, VIEW_NULL);
}

/* The coordinator responds CONCURRENT_TRANSACTIONS until the abort is complete. */
bool admin_fence_producer(struct client *client, struct arena *arena, const char *id)
{
    struct init_producer_id_request request = init_producer_id_request_default;
    struct init_producer_id_response response;
    struct retry retry = client_retry_start(client);
    request.transactional_id = view_text(id);
    request.transaction_timeout_ms = client_settings(client)->request_timeout_ms;
    const struct call call = {
        TO_TRANSACTION(id),
        {API_INIT_PRODUCER_ID, &request, .max_version = LAST_STABLE_INIT_PRODUCER_ID},
        &response,
        arena};
    while (!client_call_once(client, &call, retry.deadline) ||
           !client_check(client, response.error_code, VIEW_NULL)) {
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    return true;
}

/* The description also shows that the id exists; fencing would create it. */
bool admin_abort_open(struct client *client, struct arena *arena, const char *id, int64_t start_ms)
{
    struct transaction_info now = {0};
    if (!admin_describe_transaction(client, arena, id, &now)) {
        return false;
    }
    if (start_ms >= 0 && (!view_is(view_text(now.state), "Ongoing") || now.start_ms != start_ms)) {
        return failure_set(client_last_failure(client), KAFKA_INVALID_TXN_STATE,
                           "That transaction has ended, so nothing is aborted.");
    }
    return admin_fence_producer(client, arena, id);
}
