/* A client that keeps up gets each message as its feed dispatches it. One that cannot take it
 * gets a cursor at that offset, and reads on from there by itself until it reaches the head. */
#include <assert.h>

#include "base/min_max.h"
#include "features/mqtt/writer.h"
#include "features/mqtt/listener/cursor.h"
#include "io/clock.h"
#include "io/problems.h"

enum { RECORDS_PER_TURN = 4096 };

struct dispatch {
    const struct mqtt_message *message;
    struct mqtt_client *clients;
};

static void postpone(struct mqtt_client *client, struct mqtt_feed *feed, struct span span,
                     bool has_qos)
{
    struct mqtt_cursor *cursor = mqtt_cursor_find(client, feed);
    cursor = cursor != NULL ? cursor : mqtt_cursor_new(client, feed, span.from, 0);
    mqtt_cursor_add(cursor, span);
    cursor->queued_end = has_qos ? span.to : cursor->queued_end;
}

/* The topics that the client reads by itself with QoS 1 or 2. */
static uint64_t queued_topics(const struct mqtt_client *client)
{
    uint64_t topics = 0;
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        topics |= at->share == NULL && (at->item.options & MQTT_QOS_MASK) ? at->topics : 0;
    }
    return topics;
}

static void collect(void *context, struct filter_entry *entry)
{
    struct dispatch *dispatch = context;
    struct mqtt_subscription *subscription = container_of(entry, struct mqtt_subscription, entry);
    struct mqtt_client *client = subscription->client;
    if (subscription->share != NULL) {
        mqtt_share_notify(subscription);
    } else if (client->session.is_resumed &&
               mqtt_subscription_wants(&subscription->item, client->id, dispatch->message)) {
        if (client->matches == NULL) {
            client->next_matched = dispatch->clients;
            dispatch->clients = client;
        }
        subscription->next_match = client->matches;
        client->matches = subscription;
    }
}

void mqtt_dispatch(struct mqtt_feed *feed, const struct mqtt_message *message)
{
    struct dispatch dispatch = {message};
    assert(message->offset >= feed->head);
    filter_tree_match(&container_of(feed->feeds, struct mqtt_hub, feeds)->tree, message->topic,
                      collect, &dispatch);
    for (struct mqtt_client *client = dispatch.clients; client != NULL;
         client = client->next_matched) {
        bool is_live = list_is_empty(&client->out.cursors) && client->out.pending_scans == 0;
        mqtt_client_wake(client);
        if (!is_live || !mqtt_deliver(client, message, client->matches, FROM_LOG)) {
            postpone(client, feed, (struct span){message->offset, message->offset + 1},
                     mqtt_delivery_qos(message, client->matches, FROM_LOG) > 0);
        }
        client->matches = NULL;
    }
}

void mqtt_dispatch_missed(struct mqtt_feed *feed)
{
    const struct mqtt_hub *hub = container_of(feed->feeds, struct mqtt_hub, feeds);
    for (struct mqtt_client *client = hub->clients; client != NULL; client = client->hh.next) {
        if (client->session.is_resumed && (queued_topics(client) >> feed->topic & 1)) {
            postpone(client, feed, (struct span){feed->head, feed->head + 1}, true);
            mqtt_client_wake(client);
        }
    }
}

static void cut_starts(struct mqtt_client *client)
{
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        for (int32_t i = 0; at->share == NULL && i < at->item.starts_count; i++) {
            struct mqtt_subscriptions_start *start = &at->item.starts[i];
            struct lost_tail tail = mqtt_lost_tail(client->hub->shard, start->topic_id,
                                                   start->partition, start->tail_epoch);
            start->offset = min_i64(start->offset, tail.end_offset);
            mqtt_subscription_touch(at);
        }
    }
}

void mqtt_dispatch_rewound(struct mqtt_feeds *feeds)
{
    const struct mqtt_hub *hub = container_of(feeds, struct mqtt_hub, feeds);
    for (struct mqtt_client *client = hub->clients; client != NULL; client = client->hh.next) {
        cut_starts(client);
        LIST_EACH(struct mqtt_cursor, cursor, &client->out.cursors, link) {
            if (uuid_equal(cursor->topic_id, cursor->feed->topic_id)) {
                cursor->offset = min_i64(cursor->offset, cursor->feed->head);
                cursor->offline_end = min_i64(cursor->offline_end, cursor->feed->head);
                cursor->queued_end = min_i64(cursor->queued_end, cursor->feed->head);
                cursor->fence = min_i64(cursor->fence, cursor->feed->head);
            }
        }
    }
}

/* A record beyond the head is either new, or was lost with the log's tail, as in a power failure
 * with write caching. A wrong guess only sends its retained message twice. */
static bool may_be_truncated(const struct mqtt_hub *hub, const struct mqtt_message *message)
{
    int64_t uptime_ms = (int64_t)(clock_monotonic_ms() - hub->shard->broker->mqtt->started_ms);
    int64_t max_age_ms = uptime_ms < MQTT_WRITE_TIMEOUT_MS ? uptime_ms : MQTT_WRITE_TIMEOUT_MS;
    return message->timestamp_ms < clock_wall_ms() - max_age_ms;
}

bool mqtt_backlog_has(const struct mqtt_subscription *subscription,
                      const struct mqtt_message *message)
{
    const struct mqtt_client *client = subscription->client;
    const struct mqtt_feed *feed =
        mqtt_feeds_find(&client->hub->feeds, message->topic_id, message->partition);
    if (feed == NULL || feed->topic != mqtt_rules_topic(client->hub->rules, message->topic)) {
        return false;
    }
    const struct mqtt_cursor *cursor = mqtt_cursor_find(client, feed);
    bool is_dropped = cursor != NULL && message->offset < cursor->offline_end &&
                      (message->qos == 0 || subscription->offline_qos == 0);
    is_dropped |= message->offset >= feed->head && may_be_truncated(client->hub, message);
    is_dropped |= message->offset >= mqtt_lost_tail(client->hub->shard, feed->topic_id,
                                                    feed->partition, message->tail_epoch)
                                         .end_offset;
    return !is_dropped && message->offset >= mqtt_backlog_position(client, feed) &&
           mqtt_subscription_wants(&subscription->item, client->id, message);
}

int64_t mqtt_backlog_position(const struct mqtt_client *client, const struct mqtt_feed *feed)
{
    const struct mqtt_cursor *cursor = mqtt_cursor_find(client, feed);
    return cursor != NULL ? cursor->offset : feed->head;
}

void mqtt_backlog_restore(struct mqtt_client *client, const struct mqtt_progress *progress)
{
    int32_t count = progress->positions_count;
    int32_t next = 0; /* both lists have the same order, unless the topics have changed */
    int32_t found = 0;
    uint64_t topics = queued_topics(client);
    assert(list_is_empty(&client->out.cursors));
    cut_starts(client);
    for (struct mqtt_feed *feed = NULL;
         (feed = mqtt_feeds_next(&client->hub->feeds, client->own_topics, feed)) != NULL;) {
        int64_t offset = 0; /* of a partition that is newer than the save */
        for (int32_t i = 0; i < count; i++) {
            const struct mqtt_progress_position *position = &progress->positions[next];
            next = (next + 1) % count;
            if (position->partition == feed->partition &&
                uuid_equal(position->topic_id, feed->topic_id)) {
                struct lost_tail tail = mqtt_lost_tail(client->hub->shard, feed->topic_id,
                                                       feed->partition, position->tail_epoch);
                offset = min_i64(position->offset, tail.end_offset);
                found += position->offset <= min_i64(feed->head, tail.end_offset);
                break;
            }
        }
        if (offset >= 0 && offset < feed->head && (topics >> feed->topic & 1)) {
            mqtt_cursor_new(client, feed, offset, feed->head);
        }
    }
    client->session.has_lost = topics != 0 && found < count;
}

void mqtt_backlog_store(const struct mqtt_client *client, struct arena *arena,
                        struct mqtt_progress *progress)
{
    const struct mqtt_feeds *feeds = &client->hub->feeds;
    size_t count = 1;
    for (int i = 0; i < client->hub->rules->topic_count; i++) {
        count += client->own_topics >> i & 1 ? (size_t)feeds->topics[i].count : 0;
    }
    progress->positions = arena_take(arena, count, sizeof *progress->positions);
    for (struct mqtt_feed *feed = NULL;
         (feed = mqtt_feeds_next(feeds, client->own_topics, feed)) != NULL;) {
        assert(feed->head >= 0);
        progress->positions[progress->positions_count++] =
            (struct mqtt_progress_position){.topic_id = feed->topic_id,
                                            .partition = feed->partition,
                                            .tail_epoch = feed->tail_epoch,
                                            .offset = mqtt_backlog_position(client, feed)};
    }
}

bool mqtt_backlog_skip_deleted(struct mqtt_client *client, bool *is_lost)
{
    bool is_known = true;
    LIST_EACH(struct mqtt_cursor, cursor, &client->out.cursors, link) {
        is_known &= !mqtt_cursor_settle(cursor, cursor->feed->log_start) ||
                    mqtt_cursor_next(cursor, &(struct span){0});
    }
    LIST_EACH(struct mqtt_cursor, cursor, &client->out.cursors, link) {
        const struct mqtt_feed *feed = cursor->feed;
        if (is_known && mqtt_cursor_settle(cursor, feed->log_start)) {
            cursor->offset = feed->log_start < feed->head ? feed->log_start : feed->head;
            *is_lost = true;
        }
    }
    return is_known;
}

void mqtt_backlog_report_loss(const struct mqtt_client *client, const char *how)
{
    mqtt_count(client->hub->shard, MQTT_METRIC_LOSSES, 1);
    problem_note(PROBLEM_MQTT_BACKLOG, ABOUT(.subject = client->id),
                 "MQTT client \"%.*s\" may have lost queued messages: records were deleted before "
                 "it read them. %s.",
                 VIEW_PRINT(client->id), how);
}

void mqtt_backlog_fence(struct mqtt_client *client)
{
    LIST_EACH(struct mqtt_cursor, cursor, &client->out.cursors, link) {
        /* A scan that has begun stays ahead of the messages of this connection. */
        int64_t fence = client->out.pending_scans == 0 ? cursor->feed->head : cursor->offline_end;
        cursor->fence = fence > cursor->fence ? fence : cursor->fence;
    }
}

static void close_for_loss(struct mqtt_client *client)
{
    mqtt_backlog_report_loss(client, "Its connection is closed");
    mqtt_client_close(client, MQTT_QUOTA_EXCEEDED);
}

/* Delivers from one chunk, for a settled cursor. False if the client has to wait. */
static bool advance(struct mqtt_client *client, struct mqtt_cursor *cursor, int64_t end,
                    size_t *work)
{
    struct mqtt_range range;
    struct span span;
    assert(cursor->offset < end && end <= cursor->feed->head);
    if (client->out.awaits_window || !mqtt_delivery_is_open(client) ||
        !mqtt_cursor_next(cursor, &span) ||
        !mqtt_feed_read(cursor->feed, span, &client->out.waiter, &range)) {
        return false;
    }
    if (cursor->offset < range.log_start && cursor->offset < cursor->queued_end) {
        close_for_loss(client);
        return false;
    }
    end = span.to < end ? span.to : end;
    for (; range.at != range.end && range.at->offset < end; range.at++) {
        cursor->offset = range.at->offset;
        if (++*work > RECORDS_PER_TURN) {
            mqtt_client_yield(client);
            return false;
        }
        const struct mqtt_subscription *matches = mqtt_subscriptions_match(client, range.at);
        if (matches != NULL &&
            !mqtt_deliver(client, range.at, matches,
                          cursor->offset < cursor->offline_end ? FROM_OFFLINE_LOG : FROM_LOG)) {
            client->out.awaits_window = mqtt_delivery_credit(client) == 0;
            return false;
        }
    }
    cursor->offset = range.to < end ? range.to : end;
    return true;
}

static bool reach_fences(struct mqtt_client *client)
{
    size_t work = 0;
    LIST_EACH(struct mqtt_cursor, cursor, &client->out.cursors, link) {
        while (mqtt_cursor_settle(cursor, cursor->fence)) {
            if (!advance(client, cursor, cursor->fence, &work)) {
                return false;
            }
        }
    }
    return true;
}

bool mqtt_backlog_run(struct mqtt_client *client)
{
    size_t work = 0;
    /* A client that does not acknowledge must not load its chunk again and again. */
    client->out.awaits_window &= mqtt_delivery_credit(client) == 0;
    if (client->out.pending_scans > 0) {
        return reach_fences(client);
    }
    while (!list_is_empty(&client->out.cursors)) {
        struct mqtt_cursor *cursor =
            container_of(client->out.cursors.head.next, struct mqtt_cursor, link);
        if (!mqtt_cursor_settle(cursor, INT64_MAX)) {
            if (cursor->offset < cursor->queued_end && client->state == CLIENT_ACTIVE) {
                close_for_loss(client); /* its topic was deleted */
            }
            mqtt_cursor_free(cursor);
        } else if (cursor->offset >= cursor->turn_end) {
            cursor->turn_end = cursor->feed->head;
            list_push_back(&client->out.cursors, list_pop_front(&client->out.cursors));
        } else if (!advance(client, cursor, cursor->feed->head, &work)) {
            return false;
        }
    }
    mqtt_subscriptions_drop_starts(client);
    return false;
}

void mqtt_backlog_prune(struct mqtt_client *client)
{
    LIST_EACH(struct mqtt_cursor, cursor, &client->out.cursors, link) {
        if (!(client->own_topics >> cursor->feed->topic & 1)) {
            mqtt_cursor_free(cursor);
        }
    }
}
