/* ListSlowRequests and ListChanges, once for each broker. Only the rows within the limit are
 * kept. */
#include "client/admin/steering/recent.h"

#include <string.h>

#include "client/admin/cluster.h"
#include "client/admin/extensions.h"
#include "client/admin/steering/clients.h"
#include "io/clock.h"

struct ranked {
    double rank;
    int32_t order; /* of its arrival */
    json_t *row;
};

struct gathering {
    struct client *client;
    struct arena *arena;
    struct recent_filter filter;
    struct recent_list *list;
    uint64_t end_ms;
    int32_t arrivals;
    struct {
        struct ranked *items;
        int32_t count;
    } rows;
};

static void add_row(struct gathering *gathering, int32_t node, json_t *row, double rank)
{
    json_object_set_new(row, "node", json_integer(node));
    *ARRAY_PUSH(gathering->arena, gathering->rows) =
        (struct ranked){rank, gathering->arrivals++, row};
}

static int highest_first(const void *left, const void *right)
{
    const struct ranked *a = left;
    const struct ranked *b = right;
    int order = (a->rank < b->rank) - (a->rank > b->rank);
    return order != 0 ? order : a->order - b->order;
}

static void keep_highest(struct gathering *gathering, int32_t count)
{
    ARRAY_SORT(gathering->rows, highest_first);
    while (gathering->rows.count > 0 && gathering->rows.count > count) {
        json_decref(gathering->rows.items[--gathering->rows.count].row);
    }
}

/* `ask` returns the response's error code, or MISSING if the broker's part is not whole. */
enum { MISSING = INT16_MIN };

static bool gather(struct gathering gathering,
                   int (*ask)(struct gathering *gathering, int32_t node))
{
    struct cluster_info cluster;
    *gathering.list = (struct recent_list){0};
    if (!admin_describe_cluster(gathering.client, gathering.arena, true, &cluster)) {
        return false;
    }
    gathering.end_ms = clock_monotonic_ms() + ADMIN_BROKERS_WAIT_MS;
    EACH(node, cluster.nodes) {
        int code = node->is_fenced ? MISSING : ask(&gathering, node->id);
        if (code == MISSING) {
            ints_add(gathering.arena, &gathering.list->silent_nodes, node->id);
        } else if (!client_check(gathering.client, (int16_t)code, VIEW_NULL)) {
            keep_highest(&gathering, 0);
            return false;
        }
        keep_highest(&gathering, gathering.filter.limit);
    }
    gathering.list->items = json_array();
    EACH(ranked, gathering.rows) {
        json_array_append_new(gathering.list->items, ranked->row);
    }
    return true;
}

static bool has_part(struct view text, const char *part)
{
    return view_contains_any_case(text, view_text(part));
}

static json_t *slow_request_json(const struct list_slow_requests_response_request *slow,
                                 double *total_ms)
{
    const struct {
        const char *key;
        int64_t us;
    } phases[] = {{"queue_ms", slow->queue_us},
                  {"handling_ms", slow->handling_us},
                  {"sync_ms", slow->sync_us},
                  {"replication_ms", slow->replication_us},
                  {"throttle_ms", slow->throttle_us}};
    json_t *row =
        json_pack("{sosssosososososo}", "time_ms", json_of_number(slow->time_ms), "request",
                  client_request_name(slow->api_key), "client_id", json_of_text(slow->client_id),
                  "user", json_of_text(slow->user), "address", json_of_text(slow->address), "topic",
                  json_of_text(slow->topic), "partition", json_of_number(slow->partition), "error",
                  json_of_string(slow->error != KAFKA_NONE ? kafka_error_name(slow->error) : NULL));
    for (size_t i = 0; i < sizeof phases / sizeof phases[0]; i++) {
        *total_ms += (double)phases[i].us / 1000;
        json_object_set_new(row, phases[i].key, json_real((double)phases[i].us / 1000));
    }
    json_object_set_new(row, "total_ms", json_real(*total_ms));
    return row;
}

static int ask_for_slow_requests(struct gathering *gathering, int32_t node)
{
    const struct recent_filter *filter = &gathering->filter;
    struct list_slow_requests_response response;
    const struct call call = {TO_NODE(node),
                              {API_LIST_SLOW_REQUESTS, &list_slow_requests_request_default},
                              &response,
                              gathering->arena};
    if (!admin_call_broker(gathering->client, &call, gathering->end_ms)) {
        return MISSING;
    }
    EACH_FIELD(slow, response.requests) {
        if ((filter->topic == NULL || view_is(slow->topic, filter->topic)) &&
            (has_part(slow->client_id, filter->search) || has_part(slow->user, filter->search) ||
             has_part(slow->address, filter->search))) {
            double total_ms = 0;
            json_t *row = slow_request_json(slow, &total_ms);
            add_row(gathering, node, row, total_ms);
        }
    }
    return response.error_code;
}

/* A line that a crash has torn is left out. */
static int ask_for_changes(struct gathering *gathering, int32_t node)
{
    const char *search = gathering->filter.search;
    const struct list_changes_request request = {view_text(search != NULL ? search : ""),
                                                 gathering->filter.limit};
    struct list_changes_response response;
    const struct call call = {
        TO_NODE(node), {API_LIST_CHANGES, &request}, &response, gathering->arena};
    if (!admin_call_broker(gathering->client, &call, gathering->end_ms)) {
        return MISSING;
    }
    for (size_t at = 0, length; at < response.lines.length; at += length + 1) {
        const uint8_t *line = response.lines.data + at;
        const uint8_t *end = memchr(line, '\n', response.lines.length - at);
        length = end != NULL ? (size_t)(end - line) : response.lines.length - at;
        json_t *row = json_loadb((const char *)line, length, JSON_ALLOW_NUL, NULL);
        const json_t *time = json_object_get(row, "time_ms");
        if (json_is_integer(time)) {
            add_row(gathering, node, row, json_number_value(time));
        } else {
            json_decref(row);
        }
    }
    return response.is_incomplete ? MISSING : response.error_code;
}

bool admin_list_slow_requests(struct client *client, struct arena *arena,
                              struct recent_filter filter, struct recent_list *list)
{
    return gather((struct gathering){client, arena, filter, list}, ask_for_slow_requests);
}

bool admin_list_changes(struct client *client, struct arena *arena, struct recent_filter filter,
                        struct recent_list *list)
{
    return gather((struct gathering){client, arena, filter, list}, ask_for_changes);
}
