/* Counts and lists groups for metrics and findings, at a cost that follows the running groups
 * alone.
 *
 * A group enters the list of running ones with each sign of life, and leaves it when a scrape finds
 * it idle. A consumer or streams group is listed as the classic group that has its offsets. */
#include <assert.h>

#include "broker/coordinator/group/machine.h"
#include "broker/coordinator/group/modern/group.h"
#include "broker/coordinator/group/modern/modern.h"
#include "broker/coordinator/group/streams/streams.h"
#include "protocol/steering.h"

enum { COMMITTING_MS = 5 * 60 * 1000, RESTARTING_MS = 10 * 60 * 1000, DEAD_MS = 60 * 60 * 1000 };

static struct consumer_group *group_at(struct list_link *link)
{
    return container_of(link, struct consumer_group, by_use);
}

void coordinator_group_runs(struct coordinator *coordinator, struct consumer_group *group)
{
    if (group != NULL) {
        list_remove(&group->by_use);
        list_push_back(&coordinator->running, &group->by_use);
    }
}

static size_t member_count(const struct coordinator *coordinator, struct view id)
{
    const struct modern_group *modern = modern_find(coordinator->modern, id);
    if (modern != NULL) {
        return modern_member_count(modern);
    }
    const struct consumer_group *classic = coordinator_group(coordinator, id);
    return classic != NULL ? classic->member_count : 0;
}

bool coordinator_has_had_members(const struct coordinator *coordinator, struct view id)
{
    const struct consumer_group *classic = coordinator_group(coordinator, id);
    return modern_find(coordinator->modern, id) != NULL ||
           (classic != NULL && classic->generation > 0);
}

static const struct last_rebalance *last_rebalance_of(const struct coordinator *coordinator,
                                                      const struct consumer_group *group)
{
    const struct modern_group *modern = modern_find(coordinator->modern, group->id);
    return modern != NULL ? &modern->last_rebalance : &group->last_rebalance;
}

static bool restarts(const struct last_rebalance *last, int64_t now_ms)
{
    return last->count >= GROUP_RESTART_REBALANCES && now_ms - last->time_ms < RESTARTING_MS;
}

/* Other groups may be jobs that end on purpose. */
static bool has_died(const struct coordinator *coordinator, const struct consumer_group *group,
                     int64_t now_ms)
{
    return group->is_streams && member_count(coordinator, group->id) == 0 &&
           now_ms - last_rebalance_of(coordinator, group)->time_ms < DEAD_MS;
}

struct group_activity coordinator_group_activity(const struct coordinator *coordinator,
                                                 struct view id, int64_t now_ms)
{
    const struct consumer_group *group = coordinator_group(coordinator, id);
    if (group == NULL) {
        return (struct group_activity){0};
    }
    const struct last_rebalance *last = last_rebalance_of(coordinator, group);
    return (struct group_activity){member_count(coordinator, id),
                                   last->count,
                                   last->reason,
                                   restarts(last, now_ms),
                                   group->state != GROUP_STABLE && group->state != GROUP_EMPTY,
                                   has_died(coordinator, group, now_ms)};
}

/* A member's host begins with a slash. */
static int64_t member_reader(struct view client_id, struct view host)
{
    return reader_id(client_id,
                     host.length > 0 ? (struct view){host.data + 1, host.length - 1} : VIEW_EMPTY);
}

void coordinator_group_readers(const struct coordinator *coordinator, struct view id,
                               int64_t *readers)
{
    const struct modern_group *modern = modern_find(coordinator->modern, id);
    if (modern != NULL) {
        for (const struct modern_member *at = modern->members; at != NULL; at = at->hh.next) {
            *readers++ =
                at->streams != NULL
                    ? member_reader(at->streams->value.client_id, at->streams->value.client_host)
                    : member_reader(at->metadata.client_id, at->metadata.client_host);
        }
        return;
    }
    const struct consumer_group *classic = coordinator_group(coordinator, id);
    for (const struct consumer_member *at = consumer_group_first(classic); at != NULL;
         at = consumer_group_next(classic, at)) {
        *readers++ = member_reader(at->client_id, at->client_host);
    }
}

bool coordinator_is_subscribed(const struct coordinator *coordinator, struct view id,
                               struct view topic)
{
    const struct modern_group *modern = modern_find(coordinator->modern, id);
    if (modern != NULL) {
        return modern_is_subscribed(modern, topic);
    }
    const struct consumer_group *classic = coordinator_group(coordinator, id);
    return classic != NULL && consumer_group_is_subscribed(classic, topic);
}

const struct stored_group *coordinator_first_stored_group(const struct coordinator *coordinator)
{
    return coordinator->is_unavailable ? NULL : coordinator->store.groups;
}

size_t coordinator_stored_count(const struct coordinator *coordinator)
{
    return HASH_COUNT(coordinator->store.groups);
}

size_t coordinator_pick_groups(struct coordinator *coordinator, size_t max_idle, int64_t now_ms,
                               void (*visit)(void *context, struct view id, bool is_running),
                               void *context)
{
    size_t left = HASH_COUNT(coordinator->groups);
    struct list_link *next;
    assert(!coordinator->in_host);
    for (struct list_link *at = list_first(&coordinator->running); at != NULL; at = next) {
        struct consumer_group *group = group_at(at);
        const struct modern_group *modern = modern_find(coordinator->modern, group->id);
        next = list_next(&coordinator->running, at);
        if (modern != NULL || group->state == GROUP_STABLE) {
            group->is_streams =
                modern != NULL ? modern->streams != NULL : view_is(group->protocol_name, "stream");
        }
        if (group->state != GROUP_EMPTY || now_ms - group->recommitted_ms < COMMITTING_MS ||
            member_count(coordinator, group->id) > 0 || has_died(coordinator, group, now_ms) ||
            restarts(last_rebalance_of(coordinator, group), now_ms)) {
            visit(context, group->id, true);
            left--;
        } else {
            list_remove(at);
            list_push_back(&coordinator->idle, at);
        }
    }
    struct list_link *at = coordinator->idle.head.previous;
    for (size_t i = 0; i < max_idle && at != &coordinator->idle.head; i++, at = at->previous) {
        visit(context, group_at(at)->id, false);
        left--;
    }
    return left;
}

const struct stored_group *coordinator_stored_group(const struct coordinator *coordinator,
                                                    struct view id, size_t *members)
{
    *members = member_count(coordinator, id);
    return offset_store_group(&coordinator->store, id);
}

static void count_group(struct coordinator_counts *counts, const struct consumer_group *group)
{
    size_t *const by_state[GROUP_STATE_COUNT] = {
        [GROUP_EMPTY] = &counts->empty,
        [GROUP_PREPARING_REBALANCE] = &counts->preparing_rebalance,
        [GROUP_COMPLETING_REBALANCE] = &counts->completing_rebalance,
        [GROUP_STABLE] = &counts->stable,
    };
    assert(group->state < GROUP_STATE_COUNT);
    (*by_state[group->state])++;
    counts->members += group->member_count;
}

void coordinator_count(const struct coordinator *coordinator, struct coordinator_counts *counts)
{
    *counts = (struct coordinator_counts){
        .groups = HASH_COUNT(coordinator->store.groups) + modern_group_count(coordinator->modern) -
                  coordinator->modern_with_classic,
        .members = coordinator->modern_members,
        .offsets = coordinator->store.offset_count,
        .rebalances = coordinator->rebalances,
        .expired_offsets = coordinator->expired_offsets,
    };
    size_t idle = HASH_COUNT(coordinator->groups);
    for (struct list_link *at = list_first(&coordinator->running); at != NULL;
         at = list_next(&coordinator->running, at)) {
        count_group(counts, group_at(at));
        idle--;
    }
    counts->empty += idle;
}
