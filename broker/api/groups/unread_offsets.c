/* The ranges serve one round of checks, and are then forgotten. One call is in flight at a time. */
#include "broker/api/groups/unread_offsets.h"

#include <inttypes.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/list_each.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/group/modern/host.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/clients/client_memory.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "messages/steering.h"
#include "protocol/steering.h"

enum { CALL_TIMEOUT_MS = 2000, ROUND_MS = 10000, EVICTION_MS = 5000 };

struct log_range {
    UT_hash_handle hh;
    struct {
        struct uuid topic_id;
        int32_t partition;
    } key;
    struct list_link link; /* until its response */
    int32_t leader;
    int64_t start;
    int64_t end; /* -1: unknown */
};

struct unread_offsets {
    struct shard *shard;
    struct log_range *ranges;
    struct list wanted;
    struct list asked;
    struct node_call call;
    uint64_t round_ms; /* when its latest range became known */
    uint64_t rejections;
    uint64_t evicts_until_ms;
};

/* The share alone is no reason, because it shrinks while leaderships move. */
static bool has_new_rejections(struct unread_offsets *state)
{
    const struct shard *shard = state->shard;
    uint64_t before = state->rejections;
    if (shard->broker->client_memory != NULL) {
        state->rejections =
            client_memory_sample(shard->broker->client_memory, CLIENT_GROUPS).rejections;
    }
    return state->rejections != before;
}

/* The eviction ends somewhat below the share, so that the next client finds room. */
static bool evicts(const struct unread_offsets *state)
{
    return clock_monotonic_ms() < state->evicts_until_ms &&
           client_memory_used(state->shard, CLIENT_GROUPS) >
               client_memory_limit(state->shard, CLIENT_GROUPS) / 8 * 7;
}

static const struct log_range *find_range(struct unread_offsets *state,
                                          const struct topic_image *topic, int32_t partition)
{
    struct log_range probe = {.key = {topic->id, partition}};
    struct log_range *range;
    HASH_FIND(hh, state->ranges, &probe.key, sizeof probe.key, range);
    if (range == NULL) {
        range = memory_new(sizeof *range);
        *range = probe;
        range->leader = node_call_leader(state->shard, topic, partition);
        range->end = -1;
        HASH_ADD(hh, state->ranges, key, sizeof range->key, range);
        list_push_back(&state->wanted, &range->link);
    }
    return range;
}

bool unread_offsets_keep(struct shard *shard, const struct offset_move *place)
{
    const struct topic_image *topic = metadata_topic(shard->metadata, place->topic);
    struct unread_offsets *state = shard->unread_offsets;
    if (topic == NULL || place->offset < 0) {
        return false;
    }
    if (state == NULL) {
        state = shard->unread_offsets = memory_new_zero(1, sizeof *state);
        state->shard = shard;
        list_init(&state->wanted);
        list_init(&state->asked);
        (void)has_new_rejections(state); /* earlier ones do not count */
    }
    if (!topic_image_has(topic, place->partition)) {
        return !evicts(state); /* this node's metadata is late */
    }
    const struct log_range *range = find_range(state, topic, place->partition);
    bool may_be_unread =
        range->end < 0 || (range->start <= place->offset && place->offset < range->end);
    if (may_be_unread && evicts(state)) {
        log_warn("coordinator",
                 "Evicting offset %" PRId64 " of the idle group %.*s in %.*s-%d, because the "
                 "memory for groups is full. Raise ottla.memory.bytes to keep such offsets.",
                 place->offset, VIEW_PRINT(place->group), VIEW_PRINT(place->topic),
                 place->partition);
        return false;
    }
    return may_be_unread;
}

static void check_offsets(struct shard *shard)
{
    const struct topic_image *topic =
        metadata_topic(shard->metadata, view_text(TOPIC_CONSUMER_OFFSETS));
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        struct coordinator *coordinator =
            offsets_group_coordinator(shard, topic_image_group(topic, i)->id, i);
        if (coordinator != NULL) {
            struct hosted *hosted = coordinator_owner(coordinator);
            coordinator_check_offsets(coordinator, hosted_begin_event(hosted));
            hosted_end_event(hosted);
        }
    }
}

static void ask_next_leader(struct unread_offsets *state);

static void responded(struct node_call *call, const void *message)
{
    struct unread_offsets *state = container_of(call, struct unread_offsets, call);
    const struct describe_ages_response *response = message;
    int32_t i = 0;
    LIST_DRAIN(struct log_range, range, &state->asked, link) {
        if (response != NULL && i < response->ages_count) {
            range->start = response->ages[i].log_start_offset;
            range->end = response->ages[i++].log_end_offset;
        }
    }
    state->round_ms = clock_monotonic_ms();
    if (atomic_load(&state->shard->broker->stopping)) {
        return;
    }
    if (list_is_empty(&state->wanted)) {
        check_offsets(state->shard);
    } else {
        ask_next_leader(state);
    }
}

static void ask_next_leader(struct unread_offsets *state)
{
    struct describe_ages_request_offset places[AGES_MAX_OFFSETS];
    struct list_link *next = list_first(&state->wanted);
    int32_t leader = container_of(next, struct log_range, link)->leader;
    int32_t count = 0;
    while (next != NULL && count < AGES_MAX_OFFSETS) {
        struct log_range *range = container_of(next, struct log_range, link);
        next = list_next(&state->wanted, next);
        if (range->leader == leader) {
            const struct topic_image *topic =
                metadata_topic_by_id(state->shard->metadata, range->key.topic_id);
            places[count++] = (struct describe_ages_request_offset){
                topic != NULL ? topic->name : VIEW_EMPTY, range->key.partition, .skips_age = true};
            list_remove(&range->link);
            list_push_back(&state->asked, &range->link);
        }
    }
    state->call = (struct node_call){leader, API_DESCRIBE_AGES, 0, CALL_TIMEOUT_MS, responded};
    node_call(state->shard, &state->call,
              &(struct describe_ages_request){places, count, .include_readers = true});
}

static void forget_ranges(struct unread_offsets *state)
{
    struct log_range *next = state->ranges;
    HASH_CLEAR(hh, state->ranges);
    while (next != NULL) {
        struct log_range *range = next;
        next = range->hh.next;
        free(range);
    }
}

void unread_offsets_tick(struct shard *shard, uint64_t now_ms)
{
    struct unread_offsets *state = shard->unread_offsets;
    if (state == NULL || atomic_load(&shard->broker->stopping)) {
        return;
    }
    if (has_new_rejections(state) && now_ms >= state->evicts_until_ms) {
        state->evicts_until_ms = now_ms + EVICTION_MS;
        check_offsets(shard);
    }
    if (!list_is_empty(&state->asked)) {
        return;
    }
    if (!list_is_empty(&state->wanted)) {
        ask_next_leader(state);
    } else if (now_ms > state->round_ms + ROUND_MS) {
        forget_ranges(state);
    }
}

void unread_offsets_close(struct shard *shard)
{
    if (shard->unread_offsets != NULL) {
        forget_ranges(shard->unread_offsets);
        free(shard->unread_offsets);
    }
}
