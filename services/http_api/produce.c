/* Writes records: reads them from the body, and builds one batch for each partition. */
#include <assert.h>

#include "services/http_api/delivery.h"
#include "services/http_api/handlers.h"
#include "services/http_api/schemas.h"
#include "protocol/partitioner.h"
#include "client/records/record_json.h"
#include "io/clock.h"
#include "io/random.h"

enum { RECORDS_MAX = 10000 };

struct records {
    struct producer_record *items;
    int32_t count;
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
static bool choose_partitions(struct exchange *exchange, struct records records)
{
    const struct topic_info *topic = api_topic(exchange);
    if (topic == NULL) {
        return false;
    }
    int32_t partitions = topic->partitions.count;
    uint32_t any;
    random_fill(&any, sizeof any);
    EACH(record, records) {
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

static struct partition_batches build_batches(struct arena *arena, struct records records)
{
    struct ints partitions = {0};
    struct partition_batches batches = {0};
    EACH(record, records) {
        assert(record->partition >= 0);
        ints_add(arena, &partitions, record->partition);
    }
    ints_sort_unique(&partitions);
    EACH(partition, partitions) {
        struct batch_builder builder;
        struct buffer bytes = {0};
        batch_builder_start(&builder);
        EACH(record, records) {
            if (record->partition == *partition) {
                batch_builder_add(&builder, record->timestamp_ms, record->key, record->value,
                                  record->headers, record->header_count);
            }
        }
        batch_builder_finish(&builder, 0, &bytes);
        *ARRAY_PUSH(arena, batches) =
            (struct partition_batch){*partition, arena_copy(arena, buffer_view(&bytes))};
        buffer_free(&bytes);
    }
    return batches;
}

static json_t *results_of(struct exchange *exchange, struct records records,
                          struct partition_batches batches)
{
    int32_t failed = 0;
    assert(batches.count > 0);
    EACH(batch, batches) {
        failed += batch->failure.code != KAFKA_NONE;
    }
    if (failed == batches.count) {
        return api_fail(exchange, batches.items->failure.code, "%s",
                        batches.items->failure.message);
    }
    json_t *items = json_array();
    EACH(record, records) {
        struct partition_batch *batch = delivery_find(batches, record->partition);
        json_t *item = json_pack("{siso}", "partition", record->partition, "offset",
                                 json_of_number(batch->base_offset));
        if (batch->failure.code != KAFKA_NONE) {
            json_object_set_new(item, "error", api_json_failure(batch->failure));
        }
        json_array_append_new(items, item);
        batch->base_offset += batch->base_offset >= 0;
    }
    exchange->call->status = failed > 0 ? HTTP_MULTI_STATUS : exchange->call->status;
    return json_pack("{so}", "items", items);
}

static bool encode_records(struct conversions *conversions, struct records records)
{
    bool is_done = true;
    for (int32_t i = 0; i < records.count && is_done; i++) {
        is_done = conversions_encode(conversions, &records.items[i], i);
    }
    conversions_free(conversions);
    return is_done;
}

json_t *api_produce_records(struct exchange *exchange)
{
    const json_t *list = api_member(exchange, exchange->body, "records", JSON_ARRAY, true);
    struct conversions conversions = conversions_for_writing(exchange);
    struct records records = {0};
    for (size_t i = 0; i < json_array_size(list) && json_array_size(list) <= RECORDS_MAX; i++) {
        read_record(exchange, json_array_get(list, i), ARRAY_PUSH(exchange->arena, records));
    }
    if (records.count == 0) {
        api_complain(exchange, "\"records\" must have 1 to %d records.", RECORDS_MAX);
    }
    if (!api_ready(exchange) || !encode_records(&conversions, records) ||
        !choose_partitions(exchange, records)) {
        return NULL;
    }
    struct partition_batches batches = build_batches(exchange->arena, records);
    delivery_send(exchange, batches);
    return results_of(exchange, records, batches);
}
