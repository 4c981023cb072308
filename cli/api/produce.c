/* Writes records: one batch for each partition, with acks=all. A batch is sent again only when the
 * broker has certainly not taken it, so no record is written twice. */
#include "messages/produce.h"

#include <assert.h>
#include <stdlib.h>

#include "cli/api/handlers.h"
#include "cli/client/records/partitioner.h"
#include "cli/records/record_json.h"
#include "io/clock.h"
#include "io/random.h"

enum { RECORDS_MAX = 10000, LAST_PRODUCE_WITH_NAMES = 12, ACKS_ALL = -1 };

struct outgoing {
    struct producer_record record;
    bool is_sent;
    int64_t offset;
    struct failure failure;
};

static void read_record(struct exchange *exchange, json_t *object, struct producer_record *record)
{
    record->partition = (int32_t)api_number(exchange, object, "partition", 0, INT32_MAX, -1);
    record->timestamp_ms = -1;
    const char *problem = record_json_take(exchange->arena, object, record);
    if (problem != NULL) {
        api_complain(exchange, "%s.", problem);
    }
    record->timestamp_ms = record->timestamp_ms >= 0 ? record->timestamp_ms : clock_wall_ms();
}

/* Records without a key or a partition go to one partition, so that they keep their order. */
static bool choose_partitions(struct exchange *exchange, struct outgoing *all, int32_t count)
{
    const struct topic_info *topic = api_topic(exchange);
    if (topic == NULL) {
        return false;
    }
    int32_t partitions = topic->partitions.count;
    uint32_t any;
    random_fill(&any, sizeof any);
    EACH_OF(one, all, count) {
        struct producer_record *record = &one->record;
        if (partitions == 0 || record->partition >= partitions) {
            api_fail(exchange, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "Topic %s has no partition %d.",
                     topic->name, record->partition);
            return false;
        }
        if (record->partition < 0) {
            record->partition = record->key.data != NULL ? partition_of_key(record->key, partitions)
                                                         : (int32_t)(any % (uint32_t)partitions);
        }
    }
    return true;
}

static bool was_not_taken(int code)
{
    return code == KAFKA_NOT_LEADER_OR_FOLLOWER || code == KAFKA_LEADER_NOT_AVAILABLE ||
           code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static bool send_batch(struct exchange *exchange, int32_t partition, struct view batch,
                       int64_t *offset)
{
    struct client *client = exchange->client;
    struct produce_request_partition_produce_data data = {.index = partition};
    struct produce_request_topic_produce_data topic = {
        .name = view_text(exchange->name), .partition_data = &data, .partition_data_count = 1};
    const struct produce_request request = {.acks = ACKS_ALL,
                                            .timeout_ms = API_TIMEOUT_MS / 2,
                                            .topic_data = &topic,
                                            .topic_data_count = 1};
    struct produce_response response;
    const struct call call = {TO_LEADER(exchange->name, partition),
                              {API_PRODUCE, &request, 0, LAST_PRODUCE_WITH_NAMES},
                              &response,
                              exchange->arena};
    struct retry retry = client_retry_start(client);
    data.records.bytes = batch;
    for (bool is_done = false; !is_done;) {
        bool is_connected = client_connect(client, call.target, 0, retry.deadline) != NULL;
        is_done = is_connected && client_call_once(client, &call, retry.deadline);
        if (!is_done && ((is_connected && !was_not_taken(client_failure(client).code)) ||
                         !client_backoff(client, &retry))) {
            return false;
        }
    }
    if (response.responses_count != 1 || response.responses->partition_responses_count != 1) {
        return failure_set(client_last_failure(client), FAILURE_PROTOCOL,
                           "The response has no result.");
    }
    const struct produce_response_partition_produce_response *result =
        response.responses->partition_responses;
    *offset = result->base_offset;
    return client_check(client, result->error_code,
                        result->record_errors_count > 0
                            ? result->record_errors->batch_index_error_message
                            : result->error_message);
}

/* Sends the records of the first one's partition. */
static void send_partition(struct exchange *exchange, struct outgoing *first, int32_t count)
{
    int32_t partition = first->record.partition;
    struct batch_builder builder;
    struct buffer batch = {0};
    assert(!first->is_sent && partition >= 0);
    batch_builder_start(&builder);
    EACH_OF(one, first, count) {
        const struct producer_record *record = &one->record;
        if (record->partition == partition) {
            batch_builder_add(&builder, record->timestamp_ms, record->key, record->value,
                              record->headers, record->header_count);
        }
    }
    batch_builder_finish(&builder, 0, &batch);
    int64_t offset = -1;
    struct failure failure = {0};
    if (!send_batch(exchange, partition, buffer_view(&batch), &offset)) {
        failure = client_failure(exchange->client);
        failure = failure_of(exchange->arena, failure.code, view_text(failure.message));
    }
    buffer_free(&batch);
    EACH_OF(one, first, count) {
        if (one->record.partition == partition) {
            *one = (struct outgoing){one->record, true, failure.code == 0 ? offset : -1, failure};
            offset += offset >= 0;
        }
    }
}

json_t *api_produce_records(struct exchange *exchange)
{
    const json_t *list = api_member(exchange, exchange->body, "records", JSON_ARRAY, true);
    int32_t count = json_array_size(list) <= RECORDS_MAX ? (int32_t)json_array_size(list) : 0;
    struct outgoing *all = ARRAY_NEW(exchange->arena, count, struct outgoing);
    if (count == 0) {
        api_complain(exchange, "\"records\" must have 1 to %d records.", RECORDS_MAX);
    }
    for (int32_t i = 0; i < count; i++) {
        read_record(exchange, json_array_get(list, (size_t)i), &all[i].record);
    }
    if (!api_ready(exchange) || !choose_partitions(exchange, all, count)) {
        return NULL;
    }
    json_t *items = json_array();
    int32_t failed = 0;
    for (int32_t i = 0; i < count; i++) {
        if (!all[i].is_sent) {
            send_partition(exchange, &all[i], count - i);
        }
        json_t *item = json_pack("{siso}", "partition", all[i].record.partition, "offset",
                                 api_json_number(all[i].offset));
        if (all[i].failure.code != KAFKA_NONE) {
            json_object_set_new(item, "error", api_json_failure(all[i].failure));
            failed++;
        }
        json_array_append_new(items, item);
    }
    if (failed == count) {
        json_decref(items);
        return api_fail(exchange, all->failure.code, "%s", all->failure.message);
    }
    exchange->call->status = failed > 0 ? HTTP_MULTI_STATUS : exchange->call->status;
    return json_pack("{so}", "items", items);
}
