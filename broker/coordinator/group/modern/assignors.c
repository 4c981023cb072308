/* The input of the assignors, and the uniform and range assignors. */
#include "broker/coordinator/group/modern/assignors.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/min_max.h"
#include "broker/coordinator/group/modern/subscriptions.h"

/* Only mixed subscriptions need these passes. */
enum { BALANCE_PASSES_MAX = 32 };

static int compare_members(const void *left, const void *right)
{
    const struct modern_member *a = *(struct modern_member *const *)left;
    const struct modern_member *b = *(struct modern_member *const *)right;
    struct view a_instance = a->metadata.instance_id;
    struct view b_instance = b->metadata.instance_id;
    int order = (a_instance.data == NULL) - (b_instance.data == NULL);
    if (order == 0 && a_instance.data != NULL) {
        order = view_compare(a_instance, b_instance);
    }
    return order != 0 ? order : view_compare(a->id, b->id);
}

static int compare_topics(const void *a, const void *b)
{
    return memcmp(((const struct assignor_topic *)a)->id.bytes,
                  ((const struct assignor_topic *)b)->id.bytes, UUID_BYTES);
}

static int compare_indexes(const void *a, const void *b)
{
    return *(const int32_t *)a - *(const int32_t *)b;
}

/* Counts the member as a subscriber, or lists it once the lists exist. */
static void subscribe(struct assignor_input *input, int32_t member, struct view name)
{
    assert(member < input->member_count);
    const struct subscribed_name *entry = subscribed_name(input->members[member]->group, name);
    assert(entry != NULL);
    if (entry->partition_count > 0) {
        struct assignor_topic *topic = &input->topics[entry->index];
        if (topic->subscribers != NULL) {
            topic->subscribers[topic->subscriber_count] = member;
        }
        topic->subscriber_count++;
    }
}

static void subscribe_all(struct assignor_input *input)
{
    for (int32_t m = 0; m < input->member_count; m++) {
        const struct consumer_group_member_metadata_value *own = &input->members[m]->metadata;
        const struct subscribed_pattern *pattern =
            subscribed_pattern(input->members[m]->group, own->subscribed_topic_regex);
        for (int32_t i = 0; i < own->subscribed_topic_names_count; i++) {
            subscribe(input, m, own->subscribed_topic_names[i]);
        }
        for (int32_t i = 0; pattern != NULL && i < pattern->value.topics_count; i++) {
            struct view name = pattern->value.topics[i];
            if (!names_have(own->subscribed_topic_names, own->subscribed_topic_names_count, name)) {
                subscribe(input, m, name);
            }
        }
    }
}

void assignor_begin(struct assignor_input *input, struct modern_group *group)
{
    assert(!group->needs_refresh);
    struct arena *arena = &input->arena;
    int64_t members = (int64_t)modern_member_count(group);
    *input = (struct assignor_input){0};
    arena_init_unbounded(arena);
    input->members = arena_take_unbounded(arena, members, sizeof(struct modern_member *));
    input->targets = arena_take_unbounded(arena, members, sizeof *input->targets);
    input->topics = arena_take_unbounded(arena, HASH_COUNT(group->names), sizeof *input->topics);
    for (struct modern_member *at = group->members; at != NULL; at = at->hh.next) {
        input->members[input->member_count++] = at;
    }
    qsort((void *)input->members, (size_t)members, sizeof(struct modern_member *), compare_members);
    for (struct subscribed_name *at = group->names; at != NULL; at = at->hh.next) {
        if (at->partition_count > 0) {
            at->index = input->topic_count++;
            input->topics[at->index] = (struct assignor_topic){at->id, at->partition_count};
        }
    }
    subscribe_all(input);
    for (int32_t t = 0; t < input->topic_count; t++) {
        struct assignor_topic *topic = &input->topics[t];
        assert(topic->subscriber_count > 0);
        topic->subscribers = arena_take_unbounded(arena, topic->subscriber_count, sizeof(int32_t));
        topic->subscriber_count = 0;
    }
    subscribe_all(input);
    qsort(input->topics, (size_t)input->topic_count, sizeof *input->topics, compare_topics);
}

const struct assignor_topic *assignor_topic(const struct assignor_input *input, struct uuid id)
{
    const struct assignor_topic key = {.id = id};
    return bsearch(&key, input->topics, (size_t)input->topic_count, sizeof key, compare_topics);
}

bool assignor_subscribes(const struct assignor_topic *topic, int32_t member)
{
    return topic != NULL && bsearch(&member, topic->subscribers, (size_t)topic->subscriber_count,
                                    sizeof member, compare_indexes) != NULL;
}

void assignor_end(struct assignor_input *input)
{
    for (int32_t m = 0; m < input->member_count; m++) {
        modern_set_target(input->members[m], &input->targets[m]);
    }
    arena_free(&input->arena);
}

void assign_range(struct assignor_input *input)
{
    for (int32_t t = 0; t < input->topic_count; t++) {
        const struct assignor_topic *topic = &input->topics[t];
        int32_t each = topic->partition_count / topic->subscriber_count;
        int32_t extra = topic->partition_count % topic->subscriber_count;
        int32_t next = 0;
        for (int32_t s = 0; s < topic->subscriber_count; s++) {
            for (int32_t end = next + each + (s < extra); next < end; next++) {
                assigned_add(&input->targets[topic->subscribers[s]], topic->id, next, 0);
            }
        }
        assert(next == topic->partition_count);
    }
}

struct balancer {
    const struct assignor_input *input;
    const struct assignor_topic **order; /* those with the fewest subscribers first */
    int32_t **owners;                    /* by topic and partition; -1: none */
    int64_t *loads;                      /* by member */
    int32_t *heap;                       /* the subscribers of one topic, the least loaded first */
    int32_t *places;                     /* of each member in the heap */
    int32_t count;
};

static bool is_lighter(const struct balancer *balancer, int32_t a_place, int32_t b_place)
{
    int32_t a = balancer->heap[a_place];
    int32_t b = balancer->heap[b_place];
    return balancer->loads[a] != balancer->loads[b] ? balancer->loads[a] < balancer->loads[b]
                                                    : a < b;
}

static void swap(struct balancer *balancer, int32_t a_place, int32_t b_place)
{
    assert(a_place < balancer->count && b_place < balancer->count);
    int32_t a = balancer->heap[a_place];
    int32_t b = balancer->heap[b_place];
    balancer->heap[a_place] = b;
    balancer->heap[b_place] = a;
    balancer->places[b] = a_place;
    balancer->places[a] = b_place;
}

static void sift_down(struct balancer *balancer, int32_t at)
{
    for (int32_t child = 2 * at + 1; child < balancer->count; at = child, child = 2 * at + 1) {
        child += child + 1 < balancer->count && is_lighter(balancer, child + 1, child);
        if (!is_lighter(balancer, child, at)) {
            break;
        }
        swap(balancer, at, child);
    }
}

static void sift_up(struct balancer *balancer, int32_t at)
{
    assert(at >= 0 && at < balancer->count);
    for (; at > 0 && is_lighter(balancer, at, (at - 1) / 2); at = (at - 1) / 2) {
        swap(balancer, at, (at - 1) / 2);
    }
}

/* Gives the least loaded subscriber each partition that has no owner, or whose owner has more than
 * `limit` partitions and at least two more than that subscriber. Returns whether any moved. */
static bool balance_topic(struct balancer *balancer, int32_t t, int64_t limit)
{
    assert(balancer->input->topics[t].subscriber_count > 0);
    const struct assignor_topic *topic = &balancer->input->topics[t];
    bool has_moved = false;
    balancer->count = topic->subscriber_count;
    for (int32_t s = 0; s < balancer->count; s++) {
        balancer->heap[s] = topic->subscribers[s];
        balancer->places[topic->subscribers[s]] = s;
    }
    for (int32_t s = balancer->count / 2; s > 0; s--) {
        sift_down(balancer, s - 1);
    }
    for (int32_t p = 0; p < topic->partition_count; p++) {
        int32_t from = balancer->owners[t][p];
        int32_t to = balancer->heap[0];
        if (from >= 0 &&
            (balancer->loads[from] <= limit || balancer->loads[from] < balancer->loads[to] + 2)) {
            continue;
        }
        balancer->owners[t][p] = to;
        balancer->loads[to]++;
        sift_down(balancer, 0);
        if (from >= 0) {
            balancer->loads[from]--;
            sift_up(balancer, balancer->places[from]);
        }
        has_moved = true;
    }
    return has_moved;
}

static bool balance(struct balancer *balancer, int64_t limit)
{
    bool has_moved = false;
    for (int32_t t = 0; t < balancer->input->topic_count; t++) {
        int32_t index = (int32_t)(balancer->order[t] - balancer->input->topics);
        has_moved = balance_topic(balancer, index, limit) || has_moved;
    }
    return has_moved;
}

/* The partition that a member would take in a chain, and its present owner. */
struct link {
    int32_t from; /* -1: the search has not reached the member; itself: the chain starts here */
    int32_t topic;
    int32_t partition;
};

/* Reaches the topic's subscribers through that partition. Completes the chain if one of them has
 * at most `max_load` partitions. */
static bool extend_chain(struct balancer *balancer, struct link *links, struct link link,
                         int64_t max_load)
{
    const struct assignor_topic *topic = &balancer->input->topics[link.topic];
    for (int32_t s = 0; s < topic->subscriber_count; s++) {
        int32_t to = topic->subscribers[s];
        links[to] = links[to].from < 0 ? link : links[to];
        if (balancer->loads[to] <= max_load) {
            for (balancer->loads[to]++; links[to].from != to; to = links[to].from) {
                balancer->owners[links[to].topic][links[to].partition] = to;
            }
            balancer->loads[to]--;
            return true;
        }
    }
    return false;
}

/* With mixed subscriptions, a member may reach one with two partitions fewer only through others.
 * Moves a partition along each link of one such chain, which starts at a member with that load. */
static bool balance_chain(struct balancer *balancer, struct link *links, bool *is_tried,
                          int64_t load)
{
    const struct assignor_input *input = balancer->input;
    for (int32_t m = 0; m < input->member_count; m++) {
        links[m].from = balancer->loads[m] == load ? m : -1;
    }
    memset(is_tried, 0, (size_t)input->topic_count * sizeof *is_tried);
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (int32_t t = 0; t < input->topic_count; t++) {
            for (int32_t p = 0; !is_tried[t] && p < input->topics[t].partition_count; p++) {
                const struct link link = {balancer->owners[t][p], t, p};
                is_tried[t] = links[link.from].from >= 0;
                has_grown |= is_tried[t];
                if (is_tried[t] && extend_chain(balancer, links, link, load - 2)) {
                    return true;
                }
            }
        }
    }
    return false;
}

static void balance_chains(struct balancer *balancer, struct arena *arena)
{
    const struct assignor_input *input = balancer->input;
    struct link *links = arena_take_unbounded(arena, input->member_count, sizeof *links);
    bool *is_tried = arena_take_unbounded(arena, input->topic_count, sizeof *is_tried);
    int64_t done = INT64_MAX; /* no chain starts at this load or above */
    for (int passes = 0; passes < BALANCE_PASSES_MAX && done > 0; passes++) {
        int64_t load = 0;
        for (int32_t m = 0; m < input->member_count; m++) {
            load = balancer->loads[m] < done ? max_i64(load, balancer->loads[m]) : load;
        }
        done = balance_chain(balancer, links, is_tried, load) ? done : load;
    }
}

static void keep_targets(struct balancer *balancer)
{
    const struct assignor_input *input = balancer->input;
    for (int32_t m = 0; m < input->member_count; m++) {
        const struct assignment *last = &input->members[m]->target;
        for (size_t i = 0; i < last->count; i++) {
            const struct assignor_topic *topic = assignor_topic(input, last->items[i].topic);
            int32_t p = last->items[i].partition;
            if (assignor_subscribes(topic, m) && p >= 0 && p < topic->partition_count &&
                balancer->owners[topic - input->topics][p] < 0) {
                balancer->owners[topic - input->topics][p] = m;
                balancer->loads[m]++;
            }
        }
    }
}

static int compare_choices(const void *left, const void *right)
{
    const struct assignor_topic *a = *(const struct assignor_topic *const *)left;
    const struct assignor_topic *b = *(const struct assignor_topic *const *)right;
    return a->subscriber_count != b->subscriber_count ? a->subscriber_count - b->subscriber_count
                                                      : (int)(a - b);
}

void assign_uniform(struct assignor_input *input)
{
    struct arena *arena = &input->arena;
    struct balancer balancer = {
        .input = input,
        .order = arena_take_unbounded(arena, input->topic_count, sizeof(struct assignor_topic *)),
        .owners = arena_take_unbounded(arena, input->topic_count, sizeof(int32_t *)),
        .loads = arena_take_unbounded(arena, input->member_count, sizeof(int64_t)),
        .heap = arena_take_unbounded(arena, input->member_count, sizeof(int32_t)),
        .places = arena_take_unbounded(arena, input->member_count, sizeof(int32_t)),
    };
    int64_t total = 0;
    assert(input->member_count > 0);
    for (int32_t t = 0; t < input->topic_count; t++) {
        int32_t count = input->topics[t].partition_count;
        balancer.owners[t] = arena_take_unbounded(arena, count, sizeof(int32_t));
        memset(balancer.owners[t], 0xff, (size_t)count * sizeof(int32_t));
        total += count;
        balancer.order[t] = &input->topics[t];
    }
    qsort((void *)balancer.order, (size_t)input->topic_count, sizeof(struct assignor_topic *),
          compare_choices);
    keep_targets(&balancer);
    /* New partitions first, then those of members above the average: that moves the fewest. */
    (void)balance(&balancer, INT64_MAX);
    (void)balance(&balancer, (total + input->member_count - 1) / input->member_count);
    (void)balance(&balancer, total / input->member_count);
    int passes = 0;
    while (passes < BALANCE_PASSES_MAX && balance(&balancer, 0)) {
        passes++;
    }
    balance_chains(&balancer, arena);
    for (int32_t t = 0; t < input->topic_count; t++) {
        for (int32_t p = 0; p < input->topics[t].partition_count; p++) {
            assert(balancer.owners[t][p] >= 0);
            assigned_add(&input->targets[balancer.owners[t][p]], input->topics[t].id, p, 0);
        }
    }
}
