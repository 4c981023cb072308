/* Transactional ids, and the abort of an open transaction. */
#include "cli/admin/transactions.h"

#include <string.h>

#include "cli/api/handlers.h"

static json_t *summary_of(const struct transaction_info *transaction)
{
    return json_pack("{sososisI}", "id", api_json_text(transaction->id), "state",
                     api_json_text(transaction->state), "coordinator", transaction->coordinator,
                     "producer_id", (json_int_t)transaction->producer_id);
}

json_t *api_list_transactions(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    bool only_open = api_query_flag(exchange, "open");
    const struct transaction_filter any = {.min_duration_ms = -1};
    struct transaction_infos all;
    if (!api_ready(exchange) ||
        !admin_list_transactions(exchange->client, exchange->arena, &any, &all)) {
        return NULL;
    }
    ARRAY_SORT(all, array_compare_names);
    EACH(one, all) {
        if ((!only_open || strcmp(one->state, "Ongoing") == 0) && page_takes(&page, one->id)) {
            page_add(&page, summary_of(one));
        }
    }
    return page_finish(&page);
}

json_t *api_get_transaction(struct exchange *exchange)
{
    struct transaction_info transaction;
    if (!api_ready(exchange) || !admin_describe_transaction(exchange->client, exchange->arena,
                                                            exchange->name, &transaction)) {
        return NULL;
    }
    json_t *partitions = json_array();
    EACH(key, transaction.partitions) {
        json_array_append_new(partitions, api_json_partition(*key));
    }
    json_t *out = summary_of(&transaction);
    json_object_set_new(out, "timeout_ms", json_integer(transaction.timeout_ms));
    json_object_set_new(out, "start_ms", api_json_number(transaction.start_ms));
    json_object_set_new(out, "partitions", partitions);
    return out;
}

/* The description comes first, because fencing an unknown id would create it. */
json_t *api_abort_transaction(struct exchange *exchange)
{
    struct transaction_info transaction;
    return api_ready(exchange) &&
                   admin_describe_transaction(exchange->client, exchange->arena, exchange->name,
                                              &transaction) &&
                   admin_fence_producer(exchange->client, exchange->arena, exchange->name)
               ? json_object()
               : NULL;
}
