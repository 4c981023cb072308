/* The lists of DescribeMqtt. One pass keeps the first names of a page, without sorting the rest. */
#include <assert.h>
#include <string.h>
#include <strings.h>

#include "features/mqtt/coordinator/state.h"

enum { MAX_ROWS = 1000, MAX_BYTES = 1024 * 1024, MAX_FILTERS = 20 };

struct page {
    const struct describe_mqtt_request *request;
    struct candidate {
        struct view name;
        const void *item;
    } rows[MAX_ROWS + 2];
    int32_t count; /* up to one more than the limit */
    int32_t limit;
    int32_t total;
};

static bool contains(struct view name, struct view part)
{
    for (size_t at = 0; at + part.length <= name.length; at++) {
        if (strncasecmp((const char *)name.data + at, (const char *)part.data, part.length) == 0) {
            return true;
        }
    }
    return false;
}

static void consider(struct page *page, struct view name, const void *item)
{
    bool matches = (page->request->kind >= MQTT_ONE_SESSION ? view_equal : contains)(
        name, page->request->search);
    page->total += matches;
    assert(page->count <= page->limit + 1);
    if (view_compare(name, page->request->after) <= 0 || !matches) {
        return;
    }
    int32_t index = 0;
    for (int32_t end = page->count; index < end;) {
        int32_t middle = (index + end) / 2;
        bool is_later = view_compare(name, page->rows[middle].name) > 0;
        index = is_later ? middle + 1 : index;
        end = is_later ? end : middle;
    }
    memmove(page->rows + index + 1, page->rows + index,
            (size_t)(page->count - index) * sizeof *page->rows);
    page->rows[index] = (struct candidate){name, item};
    page->count += page->count <= page->limit;
}

static struct describe_mqtt_response_row session_row(const struct session *session,
                                                     struct arena *arena)
{
    const struct mqtt_session *state = &session->state;
    const struct mqtt_subscriptions all = mqtt_stored_subscriptions(session, arena);
    struct describe_mqtt_response_row row = {
        .user = state->user,
        .address = state->address,
        .node = session->lease != NULL ? state->node : -1,
        .version = state->version,
        .has_will = state->will.length > 0,
        .timestamp_ms = state->changed_ms,
        .expiry_seconds = state->expiry_seconds == UINT32_MAX ? -1 : (int64_t)state->expiry_seconds,
        .size = all.items_count,
        .filters = arena_take(arena, MAX_FILTERS, sizeof *row.filters)};
    for (int32_t i = 0; i < all.items_count && i < MAX_FILTERS; i++) {
        row.filters[row.filters_count++].text = arena_copy(arena, all.items[i].filter);
    }
    return row;
}

static struct describe_mqtt_response_row retained_row(const struct retained *retained)
{
    struct mqtt_message message;
    bool is_valid =
        mqtt_data_decode(&mqtt_message_type, stored_view(retained->value), NULL, &message);
    assert(is_valid);
    return (struct describe_mqtt_response_row){.user = message.user,
                                               .address = message.address,
                                               .qos = message.qos,
                                               .timestamp_ms = message.timestamp_ms,
                                               .expiry_seconds = message.expiry_seconds,
                                               .size = (int32_t)message.payload.length};
}

void mqtt_machine_describe(struct mqtt_machine *machine,
                           const struct describe_mqtt_request *request, struct arena *arena,
                           struct describe_mqtt_response *response)
{
    struct page page = {.request = request,
                        .limit = request->limit > 0 && request->limit < MAX_ROWS ? request->limit
                                                                                 : MAX_ROWS};
    bool is_retained = request->kind == MQTT_LIST_RETAINED || request->kind == MQTT_ONE_RETAINED;
    for (size_t i = 0; is_retained && i < machine->usage.retained; i++) {
        consider(&page, mqtt_retained_at(machine, i)->topic, mqtt_retained_at(machine, i));
    }
    for (struct session *at = machine->sessions; !is_retained && at != NULL; at = at->hh.next) {
        if (request->kind == MQTT_ONE_SESSION ||
            (request->kind == MQTT_LIST_CLIENTS ? at->lease != NULL
                                                : at->state.expiry_seconds > 0)) {
            consider(&page, at->id, at);
        }
    }
    *response = (struct describe_mqtt_response){
        .total = page.total, .rows = arena_take(arena, (size_t)page.limit, sizeof *response->rows)};
    assert(response->rows != NULL);
    for (int32_t i = 0; i < page.count && i < page.limit && arena->used_bytes < MAX_BYTES; i++) {
        struct describe_mqtt_response_row *row = &response->rows[response->rows_count++];
        *row =
            is_retained ? retained_row(page.rows[i].item) : session_row(page.rows[i].item, arena);
        row->name = arena_copy(arena, page.rows[i].name);
        row->user = arena_copy(arena, row->user);
        row->address = arena_copy(arena, row->address);
    }
    response->has_more = response->rows_count < page.count;
    if (page.count > 0 && request->kind == MQTT_ONE_RETAINED) {
        const struct retained *retained = page.rows[0].item;
        response->message = arena_copy(arena, stored_view(retained->value));
    } else if (page.count > 0 && request->kind == MQTT_ONE_SESSION) {
        const struct session *session = page.rows[0].item;
        response->subscriptions = mqtt_stored_subscriptions_copy(machine, session, arena);
        response->progress = arena_copy(arena, stored_view(session->values[KEY_PROGRESS]));
    }
}
