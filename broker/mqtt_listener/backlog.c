/* A client that keeps up gets each message as its feed dispatches it. One that cannot take it
 * gets a cursor at that offset, and reads on from there by itself until it reaches the head. */
#include <assert.h>

#include "base/memory.h"
#include "broker/mqtt_listener/client.h"

enum { WORK_PER_TURN = 16 * 1024 }; /* comparisons of a topic with a filter */

struct cursor {
    struct list_link link;
    struct mqtt_feed *feed;
    struct uuid topic_id;
    int64_t offset;
    int64_t turn_end;    /* at this offset the next cursor gets its turn */
    int64_t offline_end; /* the head when the session resumed */
};

struct dispatch {
    const struct mqtt_message *message;
    struct mqtt_client *clients;
};

static bool is_current(const struct cursor *cursor)
{
    return uuid_equal(cursor->topic_id, cursor->feed->topic_id);
}

static struct cursor *find(const struct mqtt_client *client, const struct mqtt_feed *feed)
{
    LIST_EACH(struct cursor, cursor, &client->out.cursors, link) {
        if (cursor->feed == feed && is_current(cursor)) {
            return cursor;
        }
    }
    return NULL;
}

static void add(struct mqtt_client *client, struct mqtt_feed *feed, int64_t offset,
                int64_t offline_end)
{
    assert(offset >= 0);
    struct cursor *cursor = memory_new(sizeof *cursor);
    *cursor = (struct cursor){.feed = feed,
                              .topic_id = feed->topic_id,
                              .offset = offset,
                              .turn_end = feed->head,
                              .offline_end = offline_end};
    list_push_back(&client->out.cursors, &cursor->link);
}

static void drop(struct cursor *cursor)
{
    list_remove(&cursor->link);
    memory_free(cursor);
}

static void collect(void *context, struct filter_entry *entry)
{
    struct dispatch *dispatch = context;
    struct mqtt_subscription *subscription = container_of(entry, struct mqtt_subscription, entry);
    struct mqtt_client *client = subscription->client;
    if (subscription->share != NULL) {
        mqtt_share_notify(subscription);
    } else if (client->session.is_resumed &&
               mqtt_subscription_wants(subscription, dispatch->message)) {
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
        if (is_live ? !mqtt_deliver(client, message, client->matches, FROM_LOG)
                    : find(client, feed) == NULL) {
            add(client, feed, message->offset, 0);
        }
        client->matches = NULL;
    }
}

int64_t mqtt_backlog_position(const struct mqtt_client *client, const struct mqtt_feed *feed)
{
    const struct cursor *cursor = find(client, feed);
    return cursor != NULL ? cursor->offset : feed->head;
}

void mqtt_backlog_restore(struct mqtt_client *client, const struct mqtt_progress *progress)
{
    int32_t count = progress->positions_count;
    int32_t next = 0; /* both lists have the same order, unless the topics have changed */
    assert(list_is_empty(&client->out.cursors));
    for (struct mqtt_feed *feed = NULL;
         (feed = mqtt_feeds_next(&client->hub->feeds, client->own_topics, feed)) != NULL;) {
        int64_t offset = 0; /* of a partition that is newer than the save */
        for (int32_t i = 0; i < count; i++) {
            const struct mqtt_progress_position *position = &progress->positions[next];
            next = (next + 1) % count;
            if (position->partition == feed->partition &&
                uuid_equal(position->topic_id, feed->topic_id)) {
                offset = position->offset;
                break;
            }
        }
        if (offset >= 0 && offset < feed->head) {
            add(client, feed, offset, feed->head);
        }
    }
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
                                            .offset = mqtt_backlog_position(client, feed)};
    }
}

/* Delivers from one chunk. False if the client has to wait. */
static bool advance(struct mqtt_client *client, struct cursor *cursor, size_t *work)
{
    int64_t head = cursor->feed->head;
    struct mqtt_range range;
    assert(cursor->offset < head);
    if (!mqtt_feed_read(cursor->feed, cursor->offset, &client->out.waiter, &range)) {
        return false;
    }
    for (; range.at != range.end && range.at->offset < head; range.at++) {
        cursor->offset = range.at->offset;
        if (*work >= WORK_PER_TURN) {
            mqtt_client_yield(client);
            return false;
        }
        *work += client->subscription_count;
        const struct mqtt_subscription *matches = mqtt_subscriptions_match(client, range.at);
        if (matches != NULL &&
            !mqtt_deliver(client, range.at, matches,
                          cursor->offset < cursor->offline_end ? FROM_OFFLINE_LOG : FROM_LOG)) {
            client->out.awaits_window = mqtt_delivery_credit(client) == 0;
            return false;
        }
    }
    cursor->offset = range.to < head ? range.to : head;
    return true;
}

void mqtt_backlog_run(struct mqtt_client *client)
{
    size_t work = 0;
    assert(client->out.pending_scans == 0);
    /* A client that does not acknowledge must not load its chunk again and again. */
    client->out.awaits_window &= mqtt_delivery_credit(client) == 0;
    while (!list_is_empty(&client->out.cursors) && !client->out.awaits_window &&
           mqtt_delivery_is_open(client)) {
        struct cursor *cursor = container_of(client->out.cursors.head.next, struct cursor, link);
        if (!is_current(cursor) || cursor->offset >= cursor->feed->head) {
            drop(cursor);
        } else if (cursor->offset >= cursor->turn_end) {
            cursor->turn_end = cursor->feed->head;
            list_push_back(&client->out.cursors, list_pop_front(&client->out.cursors));
        } else if (!advance(client, cursor, &work)) {
            return;
        }
    }
}

void mqtt_backlog_prune(struct mqtt_client *client)
{
    LIST_EACH(struct cursor, cursor, &client->out.cursors, link) {
        if (!(client->own_topics >> cursor->feed->topic & 1)) {
            drop(cursor);
        }
    }
}
