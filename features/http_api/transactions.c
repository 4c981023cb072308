/* Transactional ids, and the abort of an open transaction. */
#include "client/admin/transactions.h"

#include <string.h>

#include "client/admin/steering/open_transactions.h"
#include "features/http_api/handlers.h"

static json_t *summary_of(const struct transaction_info *transaction)
{
    return json_pack("{sososisI}", "id", json_of_string(transaction->id), "state",
                     json_of_string(transaction->state), "coordinator", transaction->coordinator,
                     "producer_id", (json_int_t)transaction->producer_id);
}

static json_t *description_of(struct exchange *exchange, const struct transaction_info *transaction,
                              struct known_writers *writers)
{
    json_t *partitions = json_array();
    EACH(key, transaction->partitions) {
        json_array_append_new(partitions, api_json_partition(*key));
    }
    json_t *out = summary_of(transaction);
    json_object_set_new(out, "timeout_ms", json_integer(transaction->timeout_ms));
    json_object_set_new(out, "start_ms", json_of_number(transaction->start_ms));
    json_object_set_new(out, "partitions", partitions);
    writer_to_json(
        admin_find_writer(exchange->client, exchange->arena, writers, transaction->producer_id),
        out);
    return out;
}

json_t *api_list_transactions(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    bool has_details = api_page_details(exchange, &page);
    bool only_open = api_query_flag(exchange, "open");
    const struct transaction_filter any = {.min_duration_ms = -1};
    struct transaction_infos all;
    if (!api_ready(exchange) ||
        !admin_list_transactions(exchange->client, exchange->arena, &any, &all)) {
        return NULL;
    }
    struct known_writers writers = {.is_listed =
                                        !has_details || !api_may_describe_cluster(exchange)};
    struct strings ids = {0};
    api_limit_time(exchange, API_DETAILS_MS);
    ARRAY_SORT(all, array_compare_names);
    EACH(one, all) {
        if ((!only_open || strcmp(one->state, "Ongoing") == 0) && page_takes(&page, one->id)) {
            page_add(&page, summary_of(one));
            strings_add(exchange->arena, &ids, one->id);
        }
    }
    ids.count = has_details ? ids.count : 0;
    const struct transaction_info *described =
        admin_describe_transactions(exchange->client, exchange->arena, ids);
    for (int32_t i = 0; i < ids.count; i++) {
        if (described[i].failure.code == KAFKA_NONE) {
            json_array_set_new(page.items, (size_t)i,
                               description_of(exchange, &described[i], &writers));
        }
    }
    return page_finish_partial(&page, all.is_complete);
}

json_t *api_get_transaction(struct exchange *exchange)
{
    struct transaction_info transaction;
    if (!api_ready(exchange) || !admin_describe_transaction(exchange->client, exchange->arena,
                                                            exchange->name, &transaction)) {
        return NULL;
    }
    struct known_writers writers = {.is_listed = !api_may_describe_cluster(exchange)};
    return description_of(exchange, &transaction, &writers);
}

json_t *api_abort_transaction(struct exchange *exchange)
{
    int64_t start_ms = api_query_number(exchange, "start_ms", 0, INT64_MAX, -1);
    return api_ready(exchange) &&
                   admin_abort_open(exchange->client, exchange->arena, exchange->name, start_ms)
               ? json_object()
               : NULL;
}
