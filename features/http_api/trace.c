/* The consumption events of one record, a page in each request. */
#include "client/admin/consumption/trace.h"

#include <assert.h>

#include "features/http_api/handlers.h"

json_t *api_trace(struct exchange *exchange)
{
    struct trace trace = {{exchange->name}};
    trace.key.partition = (int32_t)api_query_number(exchange, "partition", 0, INT32_MAX, -1);
    trace.offset = api_query_number(exchange, "offset", 0, INT64_MAX, -1);
    trace.cursor = api_query_number(exchange, "cursor", 0, INT64_MAX, -1);
    if (trace.key.partition < 0 || trace.offset < 0) {
        api_complain(exchange, "The parameters \"partition\" and \"offset\" are required.");
    }
    if (!api_ready(exchange) || api_topic(exchange) == NULL ||
        !api_hold(exchange, TRACE_BATCH_MAX_BYTES + (size_t)TRACE_PAGE_ITEMS * API_ITEM_BYTES)) {
        return NULL;
    }
    trace.items = json_array();
    if (!admin_trace(exchange->client, exchange->arena, &trace)) {
        json_decref(trace.items);
        return NULL;
    }
    assert(trace.state != TRACE_OFF || trace.cursor < 0);
    return json_pack("{sososo}", "enabled",
                     trace.state == TRACE_UNKNOWN ? json_null()
                                                  : json_boolean(trace.state == TRACE_ON),
                     "items", trace.items, "next", json_of_number(trace.cursor));
}
