/* Each round sends one Produce request to each leader. A quota mutes a connection after a request,
 * so a second one would wait. */
#include "client/records/bulk_write.h"

#include <assert.h>
#include <stdlib.h>

#include "io/clock.h"
#include "io/random.h"
#include "messages/produce.h"
#include "protocol/partitioner.h"

enum { LAST_PRODUCE_WITH_NAMES = 12, ACKS_ALL = -1 };

struct bulk {
    struct client *client;
    struct arena *arena;
    const char *topic;
};

struct partition_batch {
    int32_t partition;
    struct view bytes;
    int64_t base_offset;
    int64_t append_ms; /* positive only with LogAppendTime */
    struct failure failure;
    bool is_settled;
};

struct partition_batches {
    struct partition_batch *items; /* sorted by partition */
    int32_t count;
};

static struct partition_batch *find_batch(struct partition_batches batches, int32_t partition)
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
    batch->append_ms = result->log_append_time_ms;
    batch->failure = failure_of(arena, code, message);
    batch->is_settled = code != KAFKA_NOT_LEADER_OR_FOLLOWER &&
                        code != KAFKA_LEADER_NOT_AVAILABLE &&
                        code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static void send_to(const struct bulk *bulk, int32_t leader,
                    struct produce_request_topic_produce_data *topic,
                    struct partition_batches batches, uint64_t deadline)
{
    const struct produce_request request = {
        .acks = ACKS_ALL,
        .timeout_ms = client_settings(bulk->client)->request_timeout_ms / 2,
        .topic_data = topic,
        .topic_data_count = 1};
    struct produce_response response;
    const struct call call = {TO_NODE(leader),
                              {API_PRODUCE, &request, 0, LAST_PRODUCE_WITH_NAMES},
                              &response,
                              bulk->arena};
    bool is_sent = client_connect(bulk->client, call.target, 0, deadline) != NULL;
    bool has_response = is_sent && client_call_once(bulk->client, &call, deadline);
    struct failure last = client_failure(bulk->client);
    last = has_response ? (struct failure){FAILURE_PROTOCOL, "The response has no result."}
                        : failure_of(bulk->arena, last.code, view_text(last.message));
    EACH_FIELD(data, topic->partition_data) {
        struct partition_batch *batch = find_batch(batches, data->index);
        assert(batch != NULL && !batch->is_settled);
        batch->failure = last;
        batch->is_settled = is_sent;
    }
    for (int32_t i = 0; has_response && i < response.responses_count; i++) {
        EACH_FIELD(result, response.responses[i].partition_responses) {
            struct partition_batch *batch = find_batch(batches, result->index);
            if (batch != NULL) {
                store_result(bulk->arena, batch, result);
            }
        }
    }
}

static void send_round(const struct bulk *bulk, struct partition_batches batches, uint64_t deadline)
{
    const struct topic_info *found = client_topic(bulk->client, bulk->topic, deadline);
    int32_t *leaders = ARRAY_NEW(bulk->arena, batches.count, int32_t);
    struct ints distinct = {0};
    EACH(batch, batches) {
        const struct partition_info *partition =
            found != NULL && !batch->is_settled ? client_find_partition(found, batch->partition)
                                                : NULL;
        leaders[batch - batches.items] = partition != NULL ? partition->leader : -1;
        if (partition != NULL && partition->leader >= 0) {
            ints_add(bulk->arena, &distinct, partition->leader);
        }
    }
    ints_sort_unique(&distinct);
    EACH(leader, distinct) {
        struct produce_request_topic_produce_data topic = {.name = view_text(bulk->topic)};
        for (int32_t i = 0; i < batches.count; i++) {
            if (leaders[i] == *leader) {
                *ARRAY_PUSH_TO(bulk->arena, topic.partition_data, topic.partition_data_count) =
                    (struct produce_request_partition_produce_data){
                        .index = batches.items[i].partition,
                        .records.bytes = batches.items[i].bytes};
            }
        }
        send_to(bulk, *leader, &topic, batches, deadline);
    }
}

/* Whether a batch is to be sent again; its failure becomes the client's. */
static bool has_unsettled(const struct bulk *bulk, struct partition_batches batches)
{
    EACH(batch, batches) {
        if (!batch->is_settled) {
            return !client_check(bulk->client, batch->failure.code,
                                 view_text(batch->failure.message));
        }
    }
    return false;
}

static void send_batches(const struct bulk *bulk, struct partition_batches batches)
{
    struct retry retry = client_retry_start(bulk->client);
    EACH(batch, batches) {
        batch->base_offset = -1;
        batch->failure = failure_of(bulk->arena, KAFKA_LEADER_NOT_AVAILABLE, VIEW_NULL);
    }
    do {
        send_round(bulk, batches, retry.deadline);
        client_forget(bulk->client, TO_LEADER(bulk->topic, 0));
    } while (has_unsettled(bulk, batches) && client_backoff(bulk->client, &retry));
}

/* A random partition, with a leader if there is such a one. */
static int32_t any_partition(const struct topic_info *topic)
{
    int32_t count = topic->partitions.count;
    int32_t chosen = count > 0 ? (int32_t)random_below((uint64_t)count) : 0;
    for (int32_t i = 1; i < count && topic->partitions.items[chosen].leader < 0; i++) {
        chosen = (chosen + 1) % count;
    }
    return chosen;
}

static bool choose_partitions(struct client *client, const struct topic_info *topic,
                              struct bulk_records records)
{
    int32_t count = topic->partitions.count;
    int32_t any = any_partition(topic);
    EACH(item, records) {
        struct producer_record *record = &item->record;
        if (count == 0 || record->partition >= count) {
            return failure_set(client_last_failure(client), KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                               "Topic %s has no partition %d.", topic->name, record->partition);
        }
        if (record->partition < 0) {
            record->partition =
                record->key.data != NULL ? partition_of_key(record->key, count) : any;
        }
    }
    return true;
}

static struct partition_batches build_batches(struct arena *arena, enum compression compression,
                                              struct bulk_records records)
{
    struct ints partitions = {0};
    struct partition_batches batches = {0};
    int64_t now_ms = clock_wall_ms();
    EACH(item, records) {
        struct producer_record *record = &item->record;
        record->timestamp_ms = record->timestamp_ms >= 0 ? record->timestamp_ms : now_ms;
        ints_add(arena, &partitions, record->partition);
    }
    ints_sort_unique(&partitions);
    EACH(partition, partitions) {
        struct batch_builder builder;
        struct buffer bytes = {0};
        batch_builder_start(&builder);
        builder.header.attributes = (int16_t)compression;
        EACH(item, records) {
            const struct producer_record *record = &item->record;
            if (record->partition == *partition) {
                batch_builder_add(&builder, record->timestamp_ms, record->key, record->value,
                                  record->headers, record->header_count);
            }
        }
        batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &bytes);
        *ARRAY_PUSH(arena, batches) =
            (struct partition_batch){*partition, arena_copy(arena, buffer_view(&bytes))};
        buffer_free(&bytes);
    }
    return batches;
}

bool bulk_write(struct client *client, struct arena *arena, const struct topic_info *topic,
                enum compression compression, struct bulk_records records)
{
    /* The name is copied, because a round drops the topic from the client's cache. */
    const struct bulk bulk = {client, arena, text_of(arena, view_text(topic->name))};
    if (!choose_partitions(client, topic, records)) {
        return false;
    }
    struct partition_batches batches = build_batches(arena, compression, records);
    send_batches(&bulk, batches);
    EACH(item, records) {
        struct partition_batch *batch = find_batch(batches, item->record.partition);
        assert(batch != NULL);
        item->offset = batch->base_offset;
        item->failure = batch->failure;
        if (batch->append_ms > 0) {
            item->record.timestamp_ms = batch->append_ms;
        }
        batch->base_offset += batch->base_offset >= 0;
    }
    return true;
}
