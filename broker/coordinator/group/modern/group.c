/* The life cycle of a group, its epochs and its timers. */
#include "broker/coordinator/group/modern/group.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/log.h"
#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/share/share.h"
#include "broker/coordinator/group/streams/streams.h"

static const struct coordinator_host *host_of(const struct modern_groups *all)
{
    assert(all->coordinator->host.modern != NULL);
    return &all->coordinator->host;
}

int64_t modern_now(const struct modern_group *group)
{
    return group->all->coordinator->now_ms;
}

int64_t modern_number(const struct modern_groups *all, struct view group, enum config_key key)
{
    return host_of(all)->modern->number(host_of(all)->owner, group, key);
}

struct view modern_text(const struct modern_groups *all, struct view group, enum config_key key)
{
    return host_of(all)->modern->text(host_of(all)->owner, group, key);
}

bool modern_topic(const struct modern_groups *all, struct view name,
                  struct coordinator_topic *topic)
{
    assert(name.data != NULL);
    return host_of(all)->modern->topic(host_of(all)->owner, name, (struct uuid){{0}}, topic);
}

bool modern_topic_by_id(const struct modern_groups *all, struct uuid id,
                        struct coordinator_topic *topic)
{
    return host_of(all)->modern->topic(host_of(all)->owner, VIEW_NULL, id, topic);
}

uint64_t modern_topics_version(const struct modern_groups *all)
{
    return host_of(all)->modern->topics_version(host_of(all)->owner);
}

void modern_call_remote(struct modern_group *group, enum api_key api, const void *request,
                        void *token)
{
    assert(group->ticket == 0 && group->type->call_done != NULL);
    /* A random ticket does not match the result of an earlier machine's call. */
    group->ticket = load_be64(host_of(group->all)->new_uuid(host_of(group->all)->owner).bytes) | 1;
    const struct modern_remote_call call = {api, request, group->id, group->ticket, token};
    host_of(group->all)->modern->call(host_of(group->all)->owner, &call);
}

void *coordinator_owner(const struct coordinator *coordinator)
{
    return coordinator->host.owner;
}

void coordinator_call_done(struct coordinator *coordinator, struct view id, uint64_t ticket,
                           const void *response, int64_t now_ms)
{
    assert(!coordinator->in_host && ticket != 0);
    coordinator->now_ms = now_ms > coordinator->now_ms ? now_ms : coordinator->now_ms;
    struct modern_group *group = modern_find(coordinator->modern, id);
    if (group != NULL && group->ticket == ticket) {
        group->ticket = 0;
        group->type->call_done(group, response);
        modern_resume(group);
    }
}

struct modern_groups *modern_groups_new(struct coordinator *coordinator)
{
    struct modern_groups *all = state_new(1, sizeof *all);
    all->coordinator = coordinator;
    list_init(&all->dirty);
    return all;
}

void modern_groups_free(struct modern_groups *groups)
{
    assert(groups->groups == NULL);
    modern_drop_loaded(groups);
    coordinator_timers_free(&groups->timers);
    state_free(groups);
}

struct modern_group *modern_find(const struct modern_groups *groups, struct view id)
{
    assert(id.data != NULL);
    struct modern_group *group;
    HASH_FIND(hh, groups->groups, id.data, id.length, group);
    return group;
}

size_t modern_group_count(const struct modern_groups *groups)
{
    return HASH_COUNT(groups->groups);
}

size_t modern_member_count(const struct modern_group *group)
{
    return HASH_COUNT(group->members);
}

struct modern_group *modern_group_new(struct modern_groups *all, const struct modern_type *type,
                                      struct view id)
{
    assert(modern_find(all, id) == NULL);
    struct modern_group *group = state_new(1, sizeof *group);
    group->all = all;
    group->type = type;
    group->id = coordinator_text_copy(id);
    group->epoch = EPOCH_FIRST;
    group->assignment_epoch = EPOCH_FIRST;
    group->needs_refresh = true;
    group->is_logged_stable = true;
    list_init(&group->waiting);
    list_init(&group->deferred);
    HASH_ADD_KEYPTR(hh, all->groups, group->id.data, group->id.length, group);
    all->coordinator->modern_with_classic += coordinator_group(all->coordinator, id) != NULL;
    if (type->open != NULL) {
        type->open(group);
    }
    return group;
}

void modern_group_free(struct modern_group *group)
{
    assert(list_is_empty(&group->waiting) && list_is_empty(&group->deferred));
    group->is_ending = true;
    while (group->members != NULL) {
        modern_member_free(group->members);
    }
    if (group->type->close != NULL) {
        group->type->close(group);
    }
    assert(group->claims == NULL && group->names == NULL && group->patterns == NULL);
    coordinator_timer_stop(&group->all->timers, &group->retry);
    list_unlink(&group->dirty);
    record_map_free(&group->pending);
    record_map_free(&group->in_flight);
    struct coordinator *coordinator = group->all->coordinator;
    if (coordinator->retention.next_modern == group) {
        coordinator->retention.next_modern = group->hh.next;
    }
    HASH_DEL(group->all->groups, group);
    coordinator->modern_with_classic -= coordinator_group(coordinator, group->id) != NULL;
    coordinator_text_free(&group->id);
    coordinator_text_free(&group->last_rebalance.reason);
    state_free(group);
}

bool modern_is_stable(const struct modern_group *group)
{
    assert(group->reconciled_count <= modern_member_count(group));
    return group->assignment_epoch >= group->epoch &&
           group->reconciled_count == modern_member_count(group);
}

const char *modern_state_name(const struct modern_group *group)
{
    if (group->members == NULL) {
        return "Empty";
    }
    if (group->streams != NULL && !streams_is_ready(group)) {
        return "NotReady";
    }
    if (!group->type->is_exclusive || modern_is_stable(group)) {
        return "Stable";
    }
    return group->assignment_epoch < group->epoch ? "Assigning" : "Reconciling";
}

void modern_bump_epoch(struct modern_group *group, const char *reason, struct view member)
{
    assert(!group->is_ending && reason != NULL);
    last_rebalance_set(&group->last_rebalance, modern_now(group), member, reason);
    if (group->is_logged_stable) {
        log_event(LOG_EVENT_REBALANCE, "coordinator",
                  "Rebalancing %s group %.*s from epoch %d: %.*s.", group->type->name,
                  VIEW_PRINT(group->id), group->epoch, VIEW_PRINT(group->last_rebalance.reason));
    }
    group->is_logged_stable = false;
    group->epoch += group->epoch < INT32_MAX;
    group->changed_ms = modern_now(group);
    group->type->save_group(group);
}

void modern_set_assignment_epoch(struct modern_group *group, int32_t epoch, int64_t time_ms)
{
    assert(epoch == group->epoch);
    const struct consumer_group_target_assignment_metadata_value value = {epoch, time_ms};
    group->assignment_epoch = epoch;
    group->assignment_ms = time_ms;
    group->changed_ms = modern_now(group);
    group->reconciled_count = 0;
    for (const struct modern_member *at = group->members; at != NULL; at = at->hh.next) {
        group->reconciled_count += modern_is_reconciled(at);
    }
    modern_save(group, group->type->keys.target_epoch, VIEW_NULL,
                &consumer_group_target_assignment_metadata_value_type, &value);
}

void modern_end(struct modern_group *group)
{
    assert(!group->is_ending);
    while (group->members != NULL) {
        modern_remove(group->members);
    }
    group->is_ending = true;
    modern_save(group, group->type->keys.target_epoch, VIEW_NULL, NULL, NULL);
    if (group->share != NULL) {
        modern_save(group, share_group_state_partition_metadata_key_type.id, VIEW_NULL, NULL, NULL);
    } else if (group->streams != NULL) {
        modern_save(group, streams_group_topology_key_type.id, VIEW_NULL, NULL, NULL);
    }
    modern_save(group, group->type->keys.group, VIEW_NULL, NULL, NULL);
}

void modern_loaded(struct modern_groups *groups)
{
    assert(groups->groups == NULL);
    modern_build_loaded(groups);
}

void modern_resign(struct modern_groups *groups)
{
    while (groups->groups != NULL) {
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): freeing a group unlinks it */
        modern_fail_waiting(groups->groups, KAFKA_NOT_COORDINATOR);
        modern_group_free(groups->groups);
    }
    assert(groups->timers.count == 0);
}

static void fence(struct modern_member *member, const char *reason)
{
    assert(!member->group->is_ending);
    struct modern_group *group = member->group;
    struct view id = coordinator_text_copy(member->id);
    modern_remove(member);
    modern_members_left(group, reason, id);
    coordinator_text_free(&id);
}

void modern_tick(struct modern_groups *groups)
{
    uint64_t sequence = groups->timers.sequence;
    struct coordinator_timer *timer;
    while ((timer = coordinator_timers_pop(&groups->timers, groups->coordinator->now_ms,
                                           sequence)) != NULL) {
        if (timer->kind == TIMER_SESSION) {
            fence(container_of(timer, struct modern_member, session), "missed its session timeout");
        } else if (timer->kind == TIMER_REVOCATION) {
            fence(container_of(timer, struct modern_member, revocation),
                  "missed its rebalance timeout");
        } else {
            assert(timer->kind == TIMER_APPEND_RETRY);
            modern_mark_dirty(container_of(timer, struct modern_group, retry));
        }
    }
}

void modern_clock_set(struct modern_groups *groups, int64_t by_ms)
{
    coordinator_timers_move(&groups->timers, by_ms);
}

int64_t modern_next_deadline_ms(const struct modern_groups *groups)
{
    return coordinator_timers_next_ms(&groups->timers);
}
