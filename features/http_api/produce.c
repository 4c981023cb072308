/* Writes records from the body, and reports their offsets. */
#include <assert.h>
#include <event2/http.h>

#include "client/admin/tombstones.h"
#include "client/util/json_span.h"
#include "features/http_api/handlers.h"
#include "features/http_api/schemas.h"
#include "client/records/bulk_write.h"
#include "client/records/record_json.h"

enum { RECORDS_MAX = 10000 };

static struct bulk_records read_records(struct exchange *exchange)
{
    struct bulk_records records = {0};
    struct view list = exchange->records;
    bool repartitions = api_flag(exchange, exchange->body, "repartition");
    api_member(exchange, exchange->body, "records", JSON_ARRAY, true);
    for (bool has_more = json_take(&list, '[') && !json_take(&list, ']');
         has_more && records.count <= RECORDS_MAX; has_more = json_take(&list, ',')) {
        struct producer_record *record = &ARRAY_PUSH(exchange->arena, records)->record;
        *record = (struct producer_record){.partition = -1, .timestamp_ms = -1};
        const char *problem = record_json_parse(exchange->arena, json_take_value(&list), record);
        if (problem != NULL) {
            api_complain(exchange, "%s.", problem);
        }
        record->partition = repartitions ? -1 : record->partition;
    }
    if (records.count == 0 || records.count > RECORDS_MAX) {
        api_complain(exchange, "\"records\" must have 1 to %d records.", RECORDS_MAX);
    }
    return records;
}

static json_t *results_of(struct exchange *exchange, const struct bulk_writer *writer,
                          struct bulk_records records)
{
    int32_t failed = 0;
    assert(records.count > 0);
    EACH(result, records) {
        failed += result->failure.code != KAFKA_NONE;
    }
    if (failed == records.count) {
        return api_fail(exchange, records.items->failure.code, "%s",
                        records.items->failure.message);
    }
    json_t *items = json_array();
    EACH(result, records) {
        json_t *item = json_pack("{siso}", "partition", result->record.partition, "offset",
                                 json_of_number(result->offset));
        if (result->failure.code != KAFKA_NONE) {
            json_object_set_new(item, "error", api_json_failure(result->failure));
        }
        json_array_append_new(items, item);
    }
    if (writer->failure != KAFKA_NONE) {
        const struct failure failure = {writer->failure,
                                        "Not all records are stored; see \"items\"."};
        exchange->call->status = HTTP_SERVUNAVAIL;
        return json_pack("{soso}", "error", api_json_failure(failure), "items", items);
    }
    exchange->call->status = failed > 0 ? HTTP_MULTI_STATUS : exchange->call->status;
    return json_pack("{so}", "items", items);
}

static bool encode_records(struct conversions *conversions, struct bulk_records records)
{
    bool is_done = true;
    for (int32_t i = 0; i < records.count && is_done; i++) {
        is_done = conversions_encode(conversions, &records.items[i].record, i);
    }
    conversions_free(conversions);
    return is_done;
}

json_t *api_produce_records(struct exchange *exchange)
{
    struct bulk_records records = read_records(exchange);
    struct conversions conversions = conversions_for_writing(exchange);
    bool finds_keys = api_flag(exchange, exchange->body, "find_keys");
    if (!api_ready(exchange) || !encode_records(&conversions, records)) {
        return NULL;
    }
    const struct topic_info *topic = api_topic(exchange);
    struct bulk_writer writer = {exchange->client, &exchange->call->producer, COMPRESSION_NONE,
                                 BULK_TIMEOUT_MS};
    if (topic == NULL ||
        (finds_keys &&
         !admin_place_tombstones(exchange->client, exchange->arena, exchange->name, &records)) ||
        !bulk_write(&writer, exchange->arena, exchange->name, records)) {
        return NULL;
    }
    return results_of(exchange, &writer, records);
}
