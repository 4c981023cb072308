/* Counts the QoS 1 and 2 messages that wait for a session, with the seeks and reads that its return
 * would make. At a limit or after a failure, the response has hasMore. */
#include <assert.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "features/mqtt/api/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "features/mqtt/filter_tree.h"
#include "features/mqtt/spans.h"
#include "features/mqtt/walk.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "protocol/mqtt/record.h"

enum { MAX_COUNTED = 10000, TIMEOUT_MS = 3000 };

struct count {
    struct request *request;
    struct arena arena;
    struct describe_mqtt_response response;
    struct mqtt_subscriptions subscriptions;
    struct mqtt_progress progress;
    struct filter_tree tree;
    struct filter_entry *entries; /* one for each subscription */
    struct mqtt_read_request seek;
    uint64_t topics; /* that are left; the lowest is being read */
    uint64_t deadline_ms;
    struct node_call call;
    struct shard_timer timer;

    /* Of the current partition. */
    struct mqtt_walk walk;
    int64_t end; /* -1: not known yet */
    struct spans unread;
    struct mqtt_message message;
    struct buffer properties;
    bool is_wanted;
};

static void match(void *context, struct filter_entry *entry)
{
    struct count *count = context;
    count->is_wanted |= mqtt_subscription_wants(&count->subscriptions.items[entry - count->entries],
                                                count->response.rows[0].name, &count->message);
}

static bool add_record(struct mqtt_walk *walk, const struct record *record)
{
    struct count *count = container_of(walk, struct count, walk);
    struct describe_mqtt_response *response = &count->response;
    struct mqtt_message *message = &count->message;
    count->is_wanted = false;
    if (mqtt_record_read(record, &count->properties, message) && message->qos > 0 &&
        mqtt_message_seconds_left(message, clock_wall_ms()) != 0 &&
        mqtt_rules_topic(&walk->shard->broker->mqtt->rules, message->topic) ==
            __builtin_ctzll(count->topics)) {
        message->topic_id = walk->topic_id;
        message->partition = walk->partition;
        filter_tree_match(&count->tree, message->topic, match, count);
    }
    if (count->is_wanted && (response->queued++ == 0 || record->timestamp < response->oldest_ms)) {
        response->oldest_ms = record->timestamp;
    }
    return response->queued < MAX_COUNTED;
}

static void finish(struct count *count)
{
    count->response.has_more |= count->topics != 0;
    count->response.subscriptions = count->response.progress = VIEW_NULL;
    request_answer(count->request, count->request->home, &count->response);
    for (int32_t i = 0; i < count->subscriptions.items_count; i++) {
        if (count->entries[i].node != NULL) {
            filter_tree_remove(&count->tree, &count->entries[i]);
        }
    }
    spans_free(&count->unread);
    buffer_free(&count->properties);
    arena_free(&count->arena);
    memory_free(count);
}

static void next_partition(struct count *count)
{
    struct mqtt_walk *walk = &count->walk;
    for (; count->topics != 0; count->topics &= count->topics - 1, walk->partition = -1) {
        const struct topic_image *topic =
            metadata_topic(walk->shard->metadata,
                           walk->shard->broker->mqtt->rules.topics[__builtin_ctzll(count->topics)]);
        if (topic != NULL && topic_image_has(topic, ++walk->partition)) {
            walk->topic_id = topic->id;
            break;
        }
    }
    spans_free(&count->unread);
    count->end = -1;
    count->seek.offset = 0;
    for (int32_t i = 0; i < count->progress.positions_count; i++) {
        const struct mqtt_progress_position *at = &count->progress.positions[i];
        if (at->partition == walk->partition && uuid_equal(at->topic_id, walk->topic_id)) {
            struct lost_tail tail =
                mqtt_lost_tail(walk->shard, at->topic_id, at->partition, at->tail_epoch);
            count->seek.offset = min_i64(max_i64(at->offset, 0), tail.end_offset);
        }
    }
}

static void step(struct count *count)
{
    struct shard *shard = count->walk.shard;
    const struct topic_image *topic = metadata_topic_by_id(shard->metadata, count->walk.topic_id);
    struct mqtt_read_request read = {.offset = -1};
    if (count->topics == 0 || topic == NULL || count->response.queued >= MAX_COUNTED ||
        clock_monotonic_ms() >= count->deadline_ms) {
        finish(count);
        return;
    }
    if (count->unread.count > 0) {
        read.offset = count->unread.items[0].from;
        read.below = count->unread.items[0].to;
    } else if (count->end >= 0) {
        read = count->seek;
        read.below = count->end;
    }
    read.topic_id = topic->id;
    read.partition = count->walk.partition;
    count->call.node = node_call_leader(shard, topic, read.partition);
    node_call(shard, &count->call, &read);
}

/* False without progress. */
static bool take(struct count *count, const struct mqtt_read_response *response)
{
    if (count->end < 0) {
        count->end = response->next_offset;
        return count->end >= 0;
    }
    if (count->unread.count == 0) {
        bool has_advanced = response->next_offset > count->seek.offset;
        mqtt_seek_result(response, count->seek.offset, &count->unread, UINT32_MAX);
        count->seek.offset = response->next_offset;
        return has_advanced;
    }
    struct span *span = &count->unread.items[0];
    int64_t to = response->next_offset < span->to ? response->next_offset : span->to;
    if (to <= span->from) {
        return false;
    }
    count->response.may_have_lost |= span->from < response->start_offset;
    span->from = span->from < response->start_offset
                     ? response->start_offset
                     : mqtt_walk(&count->walk, response->batches, span->from, to);
    if (span->from >= span->to) {
        spans_drop_below(&count->unread, span->to);
    }
    return true;
}

static void responded(struct node_call *call, const void *message)
{
    struct count *count = container_of(call, struct count, call);
    const struct mqtt_read_response *response = message;
    bool has_failed =
        response == NULL || response->error_code != KAFKA_NONE || !take(count, response);
    count->response.has_more |= has_failed;
    if (has_failed || (count->unread.count == 0 && count->seek.offset >= count->end)) {
        next_partition(count);
    }
    if (mqtt_local(call->shard)->is_stopped) {
        finish(count);
    } else {
        shard_timer_set(call->shard, &count->timer, 0); /* local calls would not leave this turn */
    }
}

static void step_due(struct shard_timer *timer)
{
    step(container_of(timer, struct count, timer));
}

static void add_filters(struct count *count)
{
    size_t size = (size_t)count->subscriptions.items_count + 1;
    count->entries = arena_take(&count->arena, size, sizeof *count->entries);
    count->seek.filters = arena_take(&count->arena, size, sizeof *count->seek.filters);
    for (int32_t i = 0; i < count->subscriptions.items_count; i++) {
        const struct mqtt_subscriptions_item *item = &count->subscriptions.items[i];
        if ((item->options & MQTT_QOS_MASK) && mqtt_rule_is_filter(item->filter)) {
            filter_tree_add(&count->tree, item->filter, &count->entries[i]);
            count->seek.filters[count->seek.filters_count++].text = item->filter;
            count->topics |=
                mqtt_rules_topics(&count->walk.shard->broker->mqtt->rules, item->filter);
        }
    }
}

void mqtt_backlog_respond(struct request *request, const struct describe_mqtt_response *stored)
{
    struct count *count = memory_new(sizeof *count);
    struct describe_mqtt_response *response = &count->response;
    struct arena *arena = &count->arena;
    struct buffer copy = {0};
    assert(request->api_key == API_DESCRIBE_MQTT);
    *count = (struct count){
        .request = request,
        .deadline_ms = clock_monotonic_ms() + TIMEOUT_MS,
        .call = {.api_key = API_MQTT_READ, .timeout_ms = TIMEOUT_MS, .done = responded},
        .timer.run = step_due,
        .walk = {.shard = request->home, .partition = -1, .visit = add_record}};
    arena_init(arena, SIZE_MAX);
    mqtt_data_encode(&describe_mqtt_response_type, stored, &copy);
    mqtt_data_decode(&describe_mqtt_response_type, arena_copy(arena, buffer_view(&copy)), arena,
                     response);
    buffer_free(&copy);
    /* A clean session has progress only while it is behind. */
    if (response->rows_count == 1 &&
        mqtt_data_decode(&mqtt_progress_type, response->progress, arena, &count->progress)) {
        mqtt_data_decode(&mqtt_subscriptions_type, response->subscriptions, arena,
                         &count->subscriptions);
        response->in_flight = count->progress.deliveries_count;
        add_filters(count);
    }
    next_partition(count);
    step(count);
}
