/* The share group type: its records, and the input of its assignor. */
#include <assert.h>

#include "broker/coordinator/group/modern/assignors.h"
#include "broker/coordinator/group/modern/consumer.h"
#include "broker/coordinator/group/modern/subscriptions.h"
#include "broker/coordinator/group/share/state.h"

#define CURRENT_TOPIC share_group_current_member_assignment_value_topic_partitions

/* Only initialized partitions are assigned, so a new one raises the epoch once, when it is. */
static uint64_t refresh(struct modern_group *group)
{
    uint64_t hash = 0;
    (void)subscriptions_refresh(group);
    for (const struct subscribed_name *at = group->names; at != NULL; at = at->hh.next) {
        int32_t ready = share_topic_ready_count(share_topic(group, at->id));
        ready = ready < at->partition_count ? ready : at->partition_count; /* the image may lag */
        struct view id = {at->id.bytes, UUID_BYTES};
        hash += ready > 0 ? subscriptions_hash(id, (uint64_t)ready) : 0;
    }
    group->share->needs_scan = true;
    return hash;
}

static void assign(struct modern_group *group)
{
    struct assignor_input input;
    assignor_begin(&input, group);
    for (int32_t t = 0; t < input.topic_count; t++) {
        int32_t ready = share_topic_ready_count(share_topic(group, input.topics[t].id));
        if (ready < input.topics[t].partition_count) {
            input.topics[t].partition_count = ready;
        }
    }
    assign_simple(&input);
    assignor_end(&input);
}

static void save_group(struct modern_group *group)
{
    const struct share_group_metadata_value value = {group->epoch, group->metadata_hash};
    modern_save(group, group->type->keys.group, VIEW_NULL, &share_group_metadata_value_type,
                &value);
}

static void save_current(struct modern_member *member)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    int32_t count;
    const struct topic_run *runs = assigned_runs(&member->assigned, &arena, &count);
    struct CURRENT_TOPIC *topics = arena_take_unbounded(&arena, count, sizeof *topics);
    assert(runs != NULL && member->state == MEMBER_STABLE);
    for (int32_t i = 0; i < count; i++) {
        topics[i] = (struct CURRENT_TOPIC){runs[i].topic, runs[i].partitions, runs[i].count};
    }
    const struct share_group_current_member_assignment_value value = {
        member->epoch, member->previous_epoch, MEMBER_STABLE, topics, count};
    modern_save(member->group, member->group->type->keys.current, member->id,
                &share_group_current_member_assignment_value_type, &value);
    arena_free(&arena);
}

static void load_current(struct modern_member *member, struct view record, struct arena *arena)
{
    assert(member != NULL && member->assigned.count == 0);
    struct share_group_current_member_assignment_value value;
    record_value_decode(&share_group_current_member_assignment_value_type, record, arena, &value);
    member->epoch = value.member_epoch;
    member->previous_epoch = value.previous_member_epoch;
    for (int32_t i = 0; i < value.assigned_partitions_count; i++) {
        const struct CURRENT_TOPIC *in = &value.assigned_partitions[i];
        const struct topic_run run = {in->topic_id, in->partitions, NULL, in->partitions_count};
        assigned_add_run(&member->assigned, &run, member->epoch);
    }
}

static void load(struct modern_group *group, struct modern_member *member, int16_t key_type,
                 struct view record)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    if (key_type == group->type->keys.group) {
        struct share_group_metadata_value value;
        record_value_decode(&share_group_metadata_value_type, record, &arena, &value);
        group->epoch = value.epoch;
        group->metadata_hash = value.metadata_hash;
    } else if (key_type == group->type->keys.target) {
        consumer_load_target(member, record);
    } else if (key_type == group->type->keys.current) {
        load_current(member, record, &arena);
    } else {
        assert(key_type == share_group_state_partition_metadata_key_type.id);
        share_state_load(group, record);
    }
    arena_free(&arena);
}

static void read_member(struct modern_member *member)
{
    struct share_group_member_metadata_value value;
    record_value_decode(&share_group_member_metadata_value_type, member->record.bytes,
                        &member->record.arena, &value);
    member->metadata = (struct consumer_group_member_metadata_value){
        .rack_id = value.rack_id,
        .client_id = value.client_id,
        .client_host = value.client_host,
        .subscribed_topic_names = value.subscribed_topic_names,
        .subscribed_topic_names_count = value.subscribed_topic_names_count};
}

const struct modern_type share_group_type = {
    .name = "share",
    .title = "Share",
    .keys = {.group = 11, .member = 10, .target_epoch = 12, .target = 13, .current = 14},
    .session_timeout = GROUP_CONFIG_SHARE_SESSION_TIMEOUT_MS,
    .heartbeat_interval = GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL_MS,
    .assignment_interval = GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL_MS,
    .max_size = CONFIG_GROUP_SHARE_MAX_SIZE,
    .open = share_state_open,
    .close = share_state_close,
    .save_group = save_group,
    .save_current = save_current,
    .save_target = consumer_save_target,
    .read_member = read_member,
    .load = load,
    .refresh = refresh,
    .assign = assign,
    .call_done = share_state_call_done,
};
