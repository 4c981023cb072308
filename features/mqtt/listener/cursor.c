/* A short range is read without a seek, because the cache probably has it. */
#include "features/mqtt/listener/cursor.h"

#include <assert.h>

#include "base/memory.h"
#include "features/mqtt/walk.h"

enum { MAX_SPANS = 256, SHORT_RECORDS = 128, NEAR_RECORDS = 32, POOL_PART = 4 };

static uint32_t span_limit(const struct mqtt_hub *hub)
{
    return hub->span_bytes < hub->limits[POOL_SESSIONS] / POOL_PART ? MAX_SPANS : SPANS_MIN_LIMIT;
}

static void ask(struct mqtt_seeker *seeker, struct arena *arena, struct mqtt_read_request *request)
{
    const struct mqtt_cursor *cursor = container_of(seeker, struct mqtt_cursor, seeker);
    const struct mqtt_client *client = cursor->client;
    request->offset = cursor->offset;
    request->below = cursor->offline_end;
    request->filters = arena_take(arena, client->subscription_count + 1, sizeof *request->filters);
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        if (at->offline_qos > 0 && (at->topics >> cursor->feed->topic & 1)) {
            request->filters[request->filters_count++].text = at->pattern;
        }
    }
}

static void found(struct mqtt_seeker *seeker, const struct mqtt_read_response *response)
{
    struct mqtt_cursor *cursor = container_of(seeker, struct mqtt_cursor, seeker);
    struct mqtt_hub *hub = cursor->client->hub;
    if (response != NULL) {
        hub->span_bytes -= spans_bytes(&cursor->spans);
        mqtt_seek_result(response, cursor->offset, &cursor->spans, span_limit(hub));
        hub->span_bytes += spans_bytes(&cursor->spans);
        cursor->sought_to = response->next_offset;
    }
    mqtt_client_wake(cursor->client);
}

struct mqtt_cursor *mqtt_cursor_new(struct mqtt_client *client, struct mqtt_feed *feed,
                                    int64_t offset, int64_t offline_end)
{
    assert(offset >= 0);
    struct mqtt_cursor *cursor = memory_new(sizeof *cursor);
    *cursor = (struct mqtt_cursor){.client = client,
                                   .feed = feed,
                                   .topic_id = feed->topic_id,
                                   .offset = offset,
                                   .turn_end = feed->head,
                                   .offline_end = offline_end,
                                   .queued_end = offline_end,
                                   .seeker = {.ask = ask, .found = found}};
    list_push_back(&client->out.cursors, &cursor->link);
    if (offset < offline_end && offline_end - offset <= SHORT_RECORDS &&
        offset >= feed->log_start) {
        mqtt_cursor_add(cursor, (struct span){offset, offline_end});
        cursor->sought_to = offline_end;
    }
    return cursor;
}

struct mqtt_cursor *mqtt_cursor_find(const struct mqtt_client *client, const struct mqtt_feed *feed)
{
    LIST_EACH(struct mqtt_cursor, cursor, &client->out.cursors, link) {
        if (cursor->feed == feed && uuid_equal(cursor->topic_id, feed->topic_id)) {
            return cursor;
        }
    }
    return NULL;
}

void mqtt_cursor_free(struct mqtt_cursor *cursor)
{
    list_unlink(&cursor->seeker.link);
    cursor->client->hub->span_bytes -= spans_bytes(&cursor->spans);
    spans_free(&cursor->spans);
    list_remove(&cursor->link);
    memory_free(cursor);
}

void mqtt_cursor_add(struct mqtt_cursor *cursor, struct span span)
{
    struct mqtt_hub *hub = cursor->client->hub;
    struct spans *spans = &cursor->spans;
    int64_t end = spans->count > 0 ? spans->items[spans->count - 1].to : span.from;
    span.from = end < span.from && span.from - end <= NEAR_RECORDS ? end : span.from;
    hub->span_bytes -= spans_bytes(spans);
    spans_add(spans, span, span_limit(hub));
    hub->span_bytes += spans_bytes(spans);
}

bool mqtt_cursor_settle(struct mqtt_cursor *cursor, int64_t end)
{
    struct spans *spans = &cursor->spans;
    if (!uuid_equal(cursor->topic_id, cursor->feed->topic_id)) {
        return false;
    }
    cursor->sought_to = cursor->offset > cursor->sought_to ? cursor->offset : cursor->sought_to;
    int64_t next = cursor->sought_to < cursor->offline_end ? cursor->sought_to : cursor->feed->head;
    spans_drop_below(spans, cursor->offset);
    next = spans->count > 0 && spans->items[0].from < next ? spans->items[0].from : next;
    cursor->offset = next > cursor->offset ? next : cursor->offset;
    return cursor->offset < end && cursor->offset < cursor->feed->head;
}

bool mqtt_cursor_next(struct mqtt_cursor *cursor, struct span *span)
{
    if (cursor->offset == cursor->sought_to && cursor->offset < cursor->offline_end) {
        mqtt_feed_seek(cursor->feed, &cursor->seeker);
        return false;
    }
    assert(cursor->spans.count > 0 && cursor->spans.items[0].from <= cursor->offset);
    *span = (struct span){cursor->offset, cursor->spans.items[0].to};
    return true;
}
