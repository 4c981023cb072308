/* The streams group type: its state and its records. */
#include <assert.h>
#include <stdlib.h>

#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/modern/subscriptions.h"
#include "broker/coordinator/group/streams/streams.h"

#define CURRENT_TASKS streams_group_current_member_assignment_value_task_ids
#define TARGET_TASKS streams_group_target_assignment_member_value_task_ids

/* A streams member's state in its record is that of a consumer plus this. */
enum { STATE_OFFSET = 1 };

static void open_state(struct modern_group *group)
{
    assert(group->streams == NULL);
    group->streams = state_new(1, sizeof *group->streams);
    group->streams->validated_epoch = -1;
}

static void close_state(struct modern_group *group)
{
    kept_value_free(&group->streams->topology.record);
    coordinator_text_free(&group->streams->shutdown_by);
    coordinator_text_free(&group->streams->creation_error);
    state_free(group->streams);
}

void streams_member_free(struct modern_member *member)
{
    assert(member->streams != NULL);
    state_free(member->streams->offsets.items);
    state_free(member->streams->end_offsets.items);
    state_free(member->streams);
}

void streams_members_left(struct modern_group *group)
{
    if (group->members == NULL) {
        coordinator_text_free(&group->streams->shutdown_by);
    }
}

bool streams_is_ready(const struct modern_group *group)
{
    return group->streams->validated_epoch >= 0;
}

bool streams_reads(const struct modern_group *group, struct view topic, struct uuid *tasks)
{
    const struct streams_group_topology_value *value = &group->streams->topology.value;
    for (int32_t s = 0; s < value->subtopologies_count; s++) {
        for (int32_t i = 0; i < topology_input_count(&value->subtopologies[s]); i++) {
            if (view_equal(topology_input(&value->subtopologies[s], i), topic)) {
                if (tasks != NULL) {
                    *tasks = task_topic(s, ROLE_ACTIVE);
                }
                return true;
            }
        }
    }
    return false;
}

static uint64_t refresh(struct modern_group *group)
{
    struct streams_group *streams = group->streams;
    uint64_t hash = topology_configure(&streams->topology, group->all);
    int32_t epoch = streams->topology.value.epoch;
    streams->validated_epoch = streams->topology.status != STREAMS_READY ? -1
                               : epoch > 0                               ? epoch
                                                                         : 0;
    streams->standby_replicas =
        modern_number(group->all, group->id, GROUP_CONFIG_STREAMS_NUM_STANDBY_REPLICAS);
    return hash + (uint64_t)streams->standby_replicas;
}

static void save_group(struct modern_group *group)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    struct streams_group_metadata_value_last_assignment_config standbys = {
        VIEW_LITERAL("num.standby.replicas"),
        arena_format(&arena, "%d", (int)group->streams->standby_replicas)};
    struct streams_group_metadata_value value = streams_group_metadata_value_default;
    value.epoch = group->epoch;
    value.metadata_hash = group->metadata_hash;
    value.validated_topology_epoch = group->streams->validated_epoch;
    value.last_assignment_configs = &standbys;
    value.last_assignment_configs_count = 1;
    modern_save(group, group->type->keys.group, VIEW_NULL, &streams_group_metadata_value_type,
                &value);
    arena_free(&arena);
}

static struct CURRENT_TASKS *list_tasks(const struct modern_member *member,
                                        const struct assignment *set, enum task_role role,
                                        struct arena *arena, int32_t *count)
{
    assert(role != ROLE_WARMUP);
    const struct SUBTOPOLOGY *subtopologies = member->group->streams->topology.value.subtopologies;
    int32_t all;
    const struct topic_run *runs = assigned_runs(set, arena, &all);
    struct CURRENT_TASKS *list = arena_take_unbounded(arena, all, sizeof *list);
    assert(runs != NULL);
    *count = 0;
    for (int32_t i = 0; i < all; i++) {
        if (task_role(runs[i].topic) == role) {
            list[(*count)++] = (struct CURRENT_TASKS){
                subtopologies[task_subtopology(runs[i].topic)].subtopology_id, runs[i].partitions,
                runs[i].count, runs[i].epochs, role == ROLE_ACTIVE ? runs[i].count : 0};
        }
    }
    return list;
}

static void save_current(struct modern_member *member)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    struct streams_group_current_member_assignment_value value = {
        member->epoch, member->previous_epoch, (int8_t)(member->state + STATE_OFFSET)};
    value.active_tasks =
        list_tasks(member, &member->assigned, ROLE_ACTIVE, &arena, &value.active_tasks_count);
    value.standby_tasks =
        list_tasks(member, &member->assigned, ROLE_STANDBY, &arena, &value.standby_tasks_count);
    value.active_tasks_pending_revocation =
        list_tasks(member, &member->revoking, ROLE_ACTIVE, &arena,
                   &value.active_tasks_pending_revocation_count);
    value.standby_tasks_pending_revocation =
        list_tasks(member, &member->revoking, ROLE_STANDBY, &arena,
                   &value.standby_tasks_pending_revocation_count);
    modern_save(member->group, member->group->type->keys.current, member->id,
                &streams_group_current_member_assignment_value_type, &value);
    arena_free(&arena);
}

static struct TARGET_TASKS *list_targets(const struct modern_member *member, enum task_role role,
                                         struct arena *arena, int32_t *count)
{
    const struct CURRENT_TASKS *tasks = list_tasks(member, &member->target, role, arena, count);
    struct TARGET_TASKS *list = arena_take_unbounded(arena, *count, sizeof *list);
    for (int32_t i = 0; i < *count; i++) {
        list[i] = (struct TARGET_TASKS){tasks[i].subtopology_id, tasks[i].partitions,
                                        tasks[i].partitions_count};
    }
    return list;
}

static void save_target(struct modern_member *member)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    struct streams_group_target_assignment_member_value value = {0};
    value.active_tasks = list_targets(member, ROLE_ACTIVE, &arena, &value.active_tasks_count);
    value.standby_tasks = list_targets(member, ROLE_STANDBY, &arena, &value.standby_tasks_count);
    modern_save(member->group, member->group->type->keys.target, member->id,
                &streams_group_target_assignment_member_value_type, &value);
    arena_free(&arena);
}

static void load_tasks(const struct modern_member *member, struct assignment *set,
                       enum task_role role, const struct CURRENT_TASKS *list, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        int32_t s = topology_find(&member->group->streams->topology, list[i].subtopology_id);
        bool has_epochs = list[i].assignment_epochs_count == list[i].partitions_count;
        if (s >= 0) {
            const struct topic_run run = {task_topic(s, role), list[i].partitions,
                                          has_epochs ? list[i].assignment_epochs : NULL,
                                          list[i].partitions_count};
            assigned_add_run(set, &run, member->epoch);
        }
    }
}

static void load_current(struct modern_member *member, struct view record, struct arena *arena)
{
    assert(member != NULL && member->assigned.count == 0);
    struct streams_group_current_member_assignment_value value;
    record_value_decode(&streams_group_current_member_assignment_value_type, record, arena, &value);
    member->epoch = value.member_epoch;
    member->previous_epoch = value.previous_member_epoch;
    load_tasks(member, &member->assigned, ROLE_ACTIVE, value.active_tasks,
               value.active_tasks_count);
    load_tasks(member, &member->assigned, ROLE_STANDBY, value.standby_tasks,
               value.standby_tasks_count);
    load_tasks(member, &member->revoking, ROLE_ACTIVE, value.active_tasks_pending_revocation,
               value.active_tasks_pending_revocation_count);
    load_tasks(member, &member->revoking, ROLE_STANDBY, value.standby_tasks_pending_revocation,
               value.standby_tasks_pending_revocation_count);
    member->state = member->revoking.count > 0                    ? MEMBER_UNREVOKED
                    : value.state == MEMBER_STABLE + STATE_OFFSET ? MEMBER_STABLE
                                                                  : MEMBER_UNRELEASED;
}

static void load_targets(struct modern_member *member, enum task_role role,
                         const struct TARGET_TASKS *list, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        const struct CURRENT_TASKS tasks = {list[i].subtopology_id, list[i].partitions,
                                            list[i].partitions_count, NULL, -1};
        load_tasks(member, &member->target, role, &tasks, 1);
    }
}

static void load(struct modern_group *group, struct modern_member *member, int16_t key_type,
                 struct view record)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    if (key_type == group->type->keys.group) {
        struct streams_group_metadata_value value;
        record_value_decode(&streams_group_metadata_value_type, record, &arena, &value);
        group->epoch = value.epoch;
        group->metadata_hash = value.metadata_hash;
        group->streams->validated_epoch = value.validated_topology_epoch;
        /* This epoch is not stored; one that the members cannot have makes them read the map. */
        group->streams->endpoints_epoch = (int32_t)(modern_now(group) % (INT32_MAX / 2));
    } else if (key_type == group->type->keys.target) {
        struct streams_group_target_assignment_member_value value;
        record_value_decode(&streams_group_target_assignment_member_value_type, record, &arena,
                            &value);
        load_targets(member, ROLE_ACTIVE, value.active_tasks, value.active_tasks_count);
        load_targets(member, ROLE_STANDBY, value.standby_tasks, value.standby_tasks_count);
    } else if (key_type == group->type->keys.current) {
        load_current(member, record, &arena);
    } else {
        assert(key_type == streams_group_topology_key_type.id);
        topology_take(&group->streams->topology, record);
        if (topology_problem(&group->streams->topology) != NULL) {
            kept_value_free(&group->streams->topology.record); /* the next member brings its own */
            group->streams->topology = (struct topology){0};
        }
    }
    arena_free(&arena);
}

static void read_member(struct modern_member *member)
{
    if (member->streams == NULL) {
        member->streams = state_new(1, sizeof *member->streams);
    }
    struct streams_group_member_metadata_value *value = &member->streams->value;
    record_value_decode(&streams_group_member_metadata_value_type, member->record.bytes,
                        &member->record.arena, value);
    member->metadata = (struct consumer_group_member_metadata_value){
        .instance_id = value->instance_id, .rebalance_timeout_ms = value->rebalance_timeout_ms};
    member->process = subscriptions_hash(value->process_id, 0);
}

/* Members have no tasks until all topics of the topology are right. */
static void assign(struct modern_group *group)
{
    const struct topology *topology = &group->streams->topology;
    struct arena arena;
    assert(topology->is_configured);
    arena_init_unbounded(&arena);
    int32_t count = topology->status == STREAMS_READY ? topology->value.subtopologies_count : 0;
    struct task_stage *stages = arena_take_unbounded(&arena, count, sizeof *stages);
    struct task_input input = {
        stages, count,
        arena_take_unbounded(&arena, (int64_t)modern_member_count(group), sizeof *input.threads),
        .standby_replicas = group->streams->standby_replicas};
    for (int32_t s = 0; s < count; s++) {
        stages[s] =
            (struct task_stage){topology->task_counts[s],
                                topology->value.subtopologies[s].state_changelog_topics_count > 0};
    }
    for (const struct modern_member *at = group->members; at != NULL; at = at->hh.next) {
        input.threads[input.thread_count++] = (struct stream_thread){
            at->process, &at->target,
            at->streams != NULL ? at->streams->offsets : (struct task_offsets){0}};
    }
    assign_tasks(&input);
    for (struct modern_member *at = group->members; at != NULL; at = at->hh.next) {
        modern_set_target(at, &input.threads++->target);
    }
    arena_free(&arena);
}

const struct modern_type streams_group_type = {
    .name = "streams",
    .title = "Streams",
    .keys = {.group = 17, .member = 19, .target_epoch = 20, .target = 21, .current = 22},
    .session_timeout = GROUP_CONFIG_STREAMS_SESSION_TIMEOUT_MS,
    .heartbeat_interval = GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL_MS,
    .assignment_interval = GROUP_CONFIG_STREAMS_ASSIGNMENT_INTERVAL_MS,
    .max_size = CONFIG_GROUP_STREAMS_MAX_SIZE,
    .is_exclusive = true,
    .open = open_state,
    .close = close_state,
    .save_group = save_group,
    .save_current = save_current,
    .save_target = save_target,
    .read_member = read_member,
    .load = load,
    .refresh = refresh,
    .assign = assign,
    .call_done = streams_topics_created,
};
