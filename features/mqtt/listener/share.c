/* A member of a shared subscription. Each save offers the matching offsets after the group's
 * positions, and gets those that the coordinator has assigned to it. Every member's feed sees every
 * message, so no node has to notify another. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "features/mqtt/listener/client.h"
#include "broker/quorum/lag/metadata_barrier.h"
#include "protocol/mqtt/topic.h"

enum { MAX_OFFERED = 256, MAX_SCANNED = 16 * 1024 };

struct mqtt_share {
    struct buffer group; /* the MqttGroup of the latest result */
    int32_t credit;      /* as last reported */
    struct uuid unknown_topic;
    struct metadata_barrier barrier; /* began after an entry had that topic */
    uint32_t round;
    bool has_news;
    bool is_loading;
    bool is_cut_short; /* the last offer ended before the heads */
};

struct budget {
    int64_t *offsets;
    int32_t offered;
    int32_t scanned;
};

struct mqtt_share *mqtt_share_new(void)
{
    return memory_new_zero(1, sizeof(struct mqtt_share));
}

void mqtt_share_free(struct mqtt_share *share)
{
    if (share != NULL) {
        buffer_free(&share->group);
        free(share);
    }
}

void mqtt_share_notify(struct mqtt_subscription *subscription)
{
    assert(subscription->share != NULL);
    subscription->share->has_news = true;
    mqtt_client_wake(subscription->client);
}

/* A member without the right takes nothing, because the group would lose what it skips. */
static int32_t credit_of(const struct mqtt_client *client, const struct mqtt_subscription *member)
{
    return mqtt_delivery_is_open(client) && mqtt_may_read(client, member->pattern, true, NULL)
               ? (int32_t)mqtt_delivery_credit(client)
               : 0;
}

bool mqtt_shares_are_due(struct mqtt_client *client)
{
    if (client->share_count == 0) {
        return false;
    }
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        const struct mqtt_share *share = at->share;
        if (share != NULL &&
            (share->credit == 0 ? credit_of(client, at) > 0
                                : share->has_news || (share->is_loading &&
                                                      !list_contains(&client->out.waiter.link)))) {
            return true;
        }
    }
    return false;
}

/* An empty offer at the group's position. */
static struct mqtt_state_request_offer new_offer(const struct mqtt_group *group,
                                                 const struct mqtt_feed *feed)
{
    struct mqtt_state_request_offer offer = {feed->topic_id, feed->partition};
    for (int32_t i = 0; i < group->positions_count; i++) {
        const struct mqtt_group_position *at = &group->positions[i];
        if (at->partition == feed->partition && uuid_equal(at->topic_id, feed->topic_id)) {
            offer.from = max_i64(at->offset, 0);
            offer.from_epoch = at->tail_epoch;
            break;
        }
    }
    offer.tail_epoch = feed->tail_epoch;
    if (offer.tail_epoch > offer.from_epoch) {
        offer.valid_end =
            mqtt_lost_tail(feed->feeds->shard, feed->topic_id, feed->partition, offer.from_epoch)
                .end_offset;
        offer.from = min_i64(offer.from, offer.valid_end);
    }
    offer.to = offer.from;
    return offer;
}

static void scan(struct mqtt_subscription *member, struct mqtt_feed *feed, struct budget *budget,
                 struct mqtt_state_request_offer *offer)
{
    struct mqtt_range range;
    assert(offer->from == offer->to && budget->offered <= MAX_OFFERED);
    while (offer->to < feed->head) {
        if (!mqtt_feed_read(feed, (struct span){offer->to, INT64_MAX}, &member->client->out.waiter,
                            &range)) {
            member->share->is_loading = true;
            return;
        }
        for (; range.at != range.end; range.at++) {
            if (budget->offered == MAX_OFFERED || budget->scanned++ >= MAX_SCANNED) {
                offer->to = range.at->offset;
                return;
            }
            if (mqtt_filter_covers(member->pattern, range.at->topic)) {
                budget->offsets[budget->offered++] = range.at->offset;
                offer->offsets_count++;
            }
        }
        offer->to = range.to;
    }
}

/* Each round starts at another partition, so that none starves. A feed that has last read from a
 * leader before the position's lost tail offers nothing. */
static void add_offers(struct mqtt_subscription *member, const struct mqtt_group *group,
                       struct arena *arena, struct mqtt_state_request_share *out)
{
    const struct mqtt_feeds *feeds = &member->client->hub->feeds;
    struct budget budget = {arena_take(arena, MAX_OFFERED, sizeof(int64_t))};
    struct buffer behind = {0};
    size_t count = 0;
    for (struct mqtt_feed *feed = NULL;
         (feed = mqtt_feeds_next(feeds, member->topics, feed)) != NULL;) {
        const struct mqtt_state_request_offer offer = new_offer(group, feed);
        if (offer.from < feed->head && offer.from_epoch <= feed->leader_epoch) {
            buffer_append(&behind, &feed, sizeof(struct mqtt_feed *));
            count++;
        }
    }
    out->offers = arena_take(arena, count + 1, sizeof *out->offers);
    assert(out->offers != NULL && budget.offsets != NULL);
    member->share->round++;
    for (size_t i = 0; i < count && budget.offered < MAX_OFFERED; i++) {
        struct mqtt_feed *feed =
            ((struct mqtt_feed **)(void *)behind.data)[(i + member->share->round) % count];
        struct mqtt_state_request_offer *offer = &out->offers[out->offers_count++];
        *offer = new_offer(group, feed);
        offer->offsets = budget.offsets + budget.offered;
        scan(member, feed, &budget, offer);
    }
    member->share->is_cut_short = budget.offered == MAX_OFFERED || budget.scanned >= MAX_SCANNED;
    buffer_free(&behind);
}

void mqtt_shares_offer(struct mqtt_client *client, struct arena *arena,
                       struct mqtt_state_request_operation *save)
{
    if (client->share_count == 0) {
        return;
    }
    save->shares = arena_take(arena, client->share_count, sizeof *save->shares);
    LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
        struct mqtt_share *share = at->share;
        struct mqtt_group group;
        if (share == NULL) {
            continue;
        }
        struct mqtt_state_request_share *out = &save->shares[save->shares_count++];
        share->credit = credit_of(client, at);
        share->has_news = share->is_loading = false;
        share->is_cut_short = true;
        *out = (struct mqtt_state_request_share){.serial = at->item.serial,
                                                 .credit = share->credit,
                                                 .taken =
                                                     arena_copy(arena, buffer_view(&share->group))};
        if (share->credit > 0 && mqtt_data_decode(&mqtt_group_type, out->taken, arena, &group)) {
            add_offers(at, &group, arena, out);
        }
    }
    assert((uint32_t)save->shares_count == client->share_count);
}

/* The delivery of an entry is dropped if its topic is unknown. */
static bool is_known_or_deleted(struct shard *shard, struct mqtt_share *share,
                                const struct mqtt_group_entry *entry)
{
    const struct topic_image *topic = metadata_topic_by_id(shard->metadata, entry->topic_id);
    if (topic != NULL) {
        return topic_image_has(topic, entry->partition);
    }
    if (!uuid_equal(entry->topic_id, share->unknown_topic)) {
        share->unknown_topic = entry->topic_id;
        share->barrier = (struct metadata_barrier){0};
    }
    return metadata_barrier_pass(shard, &share->barrier);
}

static void take(struct mqtt_client *client, struct mqtt_subscription *member, struct view result)
{
    struct mqtt_share *share = member->share;
    struct mqtt_group group;
    struct arena arena;
    int32_t taken = 0;
    arena_init(&arena, SIZE_MAX);
    mqtt_data_decode(&mqtt_group_type, result, &arena, &group);
    share->has_news |= share->is_cut_short && !view_equal(result, buffer_view(&share->group));
    /* Entries that are not taken stay assigned, and come again with the next result. */
    for (; taken < group.entries_count && !client->session.is_awaited &&
           credit_of(client, member) > 0;
         taken++) {
        const struct mqtt_group_entry *entry = &group.entries[taken];
        const struct mqtt_feed *feed =
            mqtt_feeds_find(&client->hub->feeds, entry->topic_id, entry->partition);
        if (!is_known_or_deleted(client->hub->shard, share, entry) ||
            (feed != NULL && feed->head >= 0 && feed->leader_epoch < entry->tail_epoch)) {
            break;
        }
        const struct mqtt_progress_delivery delivery = {
            .topic_id = entry->topic_id,
            .partition = entry->partition,
            .offset = entry->offset,
            .tail_epoch = entry->tail_epoch,
            .subscription = member->item.serial,
            .qos = (int8_t)(member->item.options & MQTT_QOS_MASK),
            .state = MQTT_QUEUED,
            .retain = member->item.options & MQTT_RETAIN_AS_PUBLISHED};
        buffer_append(&client->out.deliveries, &delivery, sizeof delivery);
        mqtt_session_changed(client);
    }
    if (taken < group.entries_count) {
        share->has_news = false;
        share->credit =
            client->session.is_awaited || credit_of(client, member) == 0 ? 0 : share->credit;
    }
    group.entries_count = taken;
    mqtt_data_encode(&mqtt_group_type, &group, &share->group);
    arena_free(&arena);
}

void mqtt_shares_take(struct mqtt_client *client, const struct mqtt_state_response_result *result)
{
    assert(client->state == CLIENT_ACTIVE);
    /* The groups of a client take turns at its window. */
    int32_t first = result->items_count > 0
                        ? (int32_t)(client->hub->sessions.sequence / 2 % result->items_count)
                        : 0;
    for (int32_t i = 0; i < result->items_count; i++) {
        const struct mqtt_state_response_item *item =
            &result->items[(first + i) % result->items_count];
        LIST_EACH(struct mqtt_subscription, at, &client->subscriptions, link) {
            if (at->share != NULL && at->item.serial == item->serial) {
                take(client, at, item->value);
            }
        }
    }
}
