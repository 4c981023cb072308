/* Each round sends one Produce request to each leader. A quota mutes a connection after a request,
 * so a second one would wait. */
#include "services/http_api/delivery.h"

#include <assert.h>
#include <stdlib.h>

#include "messages/produce.h"

enum { LAST_PRODUCE_WITH_NAMES = 12, ACKS_ALL = -1 };

struct partition_batch *delivery_find(struct partition_batches batches, int32_t partition)
{
    _Static_assert(offsetof(struct partition_batch, partition) == 0, "the id comes first");
    assert(batches.count > 0);
    return bsearch(&partition, batches.items, (size_t)batches.count, sizeof *batches.items,
                   client_compare_ids);
}

static void store_result(struct arena *arena, struct partition_batch *batch,
                         const struct produce_response_partition_produce_response *result)
{
    int code = result->error_code;
    struct view message = result->record_errors_count > 0
                              ? result->record_errors->batch_index_error_message
                              : result->error_message;
    batch->base_offset = code == KAFKA_NONE ? result->base_offset : -1;
    batch->failure = failure_of(arena, code, message);
    batch->is_settled = code != KAFKA_NOT_LEADER_OR_FOLLOWER &&
                        code != KAFKA_LEADER_NOT_AVAILABLE &&
                        code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static void send_to(struct exchange *exchange, int32_t leader,
                    struct produce_request_topic_produce_data *topic,
                    struct partition_batches batches, uint64_t deadline)
{
    const struct produce_request request = {.acks = ACKS_ALL,
                                            .timeout_ms = API_TIMEOUT_MS / 2,
                                            .topic_data = topic,
                                            .topic_data_count = 1};
    struct produce_response response;
    const struct call call = {TO_NODE(leader),
                              {API_PRODUCE, &request, 0, LAST_PRODUCE_WITH_NAMES},
                              &response,
                              exchange->arena};
    bool is_sent = client_connect(exchange->client, call.target, 0, deadline) != NULL;
    bool has_response = is_sent && client_call_once(exchange->client, &call, deadline);
    struct failure last = client_failure(exchange->client);
    last = has_response ? (struct failure){FAILURE_PROTOCOL, "The response has no result."}
                        : failure_of(exchange->arena, last.code, view_text(last.message));
    EACH_FIELD(data, topic->partition_data) {
        struct partition_batch *batch = delivery_find(batches, data->index);
        assert(batch != NULL && !batch->is_settled);
        batch->failure = last;
        batch->is_settled = is_sent;
    }
    for (int32_t i = 0; has_response && i < response.responses_count; i++) {
        EACH_FIELD(result, response.responses[i].partition_responses) {
            struct partition_batch *batch = delivery_find(batches, result->index);
            if (batch != NULL) {
                store_result(exchange->arena, batch, result);
            }
        }
    }
}

static void send_round(struct exchange *exchange, struct partition_batches batches,
                       uint64_t deadline)
{
    const struct topic_info *found = client_topic(exchange->client, exchange->name, deadline);
    int32_t *leaders = ARRAY_NEW(exchange->arena, batches.count, int32_t);
    struct ints distinct = {0};
    EACH(batch, batches) {
        const struct partition_info *partition =
            found != NULL && !batch->is_settled ? client_find_partition(found, batch->partition)
                                                : NULL;
        leaders[batch - batches.items] = partition != NULL ? partition->leader : -1;
        if (partition != NULL && partition->leader >= 0) {
            ints_add(exchange->arena, &distinct, partition->leader);
        }
    }
    ints_sort_unique(&distinct);
    EACH(leader, distinct) {
        struct produce_request_topic_produce_data topic = {.name = view_text(exchange->name)};
        for (int32_t i = 0; i < batches.count; i++) {
            if (leaders[i] == *leader) {
                *ADMIN_PUSH(exchange->arena,
                            topic.partition_data) = (struct produce_request_partition_produce_data){
                    .index = batches.items[i].partition, .records.bytes = batches.items[i].bytes};
            }
        }
        send_to(exchange, *leader, &topic, batches, deadline);
    }
}

/* Whether a batch is to be sent again; its failure becomes the client's. */
static bool has_unsettled(struct exchange *exchange, struct partition_batches batches)
{
    EACH(batch, batches) {
        if (!batch->is_settled) {
            return !api_check(exchange, batch->failure);
        }
    }
    return false;
}

void delivery_send(struct exchange *exchange, struct partition_batches batches)
{
    struct retry retry = client_retry_start(exchange->client);
    EACH(batch, batches) {
        batch->base_offset = -1;
        batch->failure = failure_of(exchange->arena, KAFKA_LEADER_NOT_AVAILABLE, VIEW_NULL);
    }
    do {
        send_round(exchange, batches, retry.deadline);
        client_forget(exchange->client, TO_LEADER(exchange->name, 0));
    } while (has_unsettled(exchange, batches) && client_backoff(exchange->client, &retry));
}
