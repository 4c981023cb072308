/* The consumer group type: its records and its choice of assignor. */
#include "broker/coordinator/group/modern/consumer.h"

#include <assert.h>
#include <string.h>

#include "broker/coordinator/group/modern/assignors.h"
#include "broker/coordinator/group/modern/subscriptions.h"

#define CURRENT_TOPIC consumer_group_current_member_assignment_value_topic_partitions
#define TARGET_TOPIC consumer_group_target_assignment_member_value_topic_partition

static const struct {
    const char *name;
    const char *class_name;
    void (*assign)(struct assignor_input *input);
} assignors[ASSIGNOR_COUNT] = {
    [ASSIGNOR_UNIFORM] = {"uniform", "UniformAssignor", assign_uniform},
    [ASSIGNOR_RANGE] = {"range", "RangeAssignor", assign_range},
};

enum consumer_assignor consumer_assignor_named(struct view name)
{
    enum consumer_assignor found = ASSIGNOR_UNIFORM;
    while (found < ASSIGNOR_COUNT && !view_is(name, assignors[found].name)) {
        found++;
    }
    return found;
}

/* The assignor's place in group.consumer.assignors, or SIZE_MAX. */
static size_t place_of(const struct modern_groups *all, enum consumer_assignor assignor)
{
    assert(assignor < ASSIGNOR_COUNT);
    struct view list = modern_text(all, VIEW_EMPTY, CONFIG_GROUP_CONSUMER_ASSIGNORS);
    const char *names[] = {assignors[assignor].name, assignors[assignor].class_name};
    for (size_t i = 0; i < 2 && list.length > 0; i++) {
        const uint8_t *found = memmem(list.data, list.length, names[i], strlen(names[i]));
        if (found != NULL) {
            return (size_t)(found - list.data);
        }
    }
    return SIZE_MAX;
}

static enum consumer_assignor default_assignor(const struct modern_groups *all)
{
    return place_of(all, ASSIGNOR_RANGE) < place_of(all, ASSIGNOR_UNIFORM) ? ASSIGNOR_RANGE
                                                                           : ASSIGNOR_UNIFORM;
}

bool consumer_assignor_is_enabled(const struct modern_groups *all, struct view name)
{
    enum consumer_assignor assignor = consumer_assignor_named(name);
    return assignor != ASSIGNOR_COUNT &&
           (assignor == default_assignor(all) || place_of(all, assignor) != SIZE_MAX);
}

/* The one that most members ask for. */
static enum consumer_assignor chosen_assignor(const struct modern_group *group)
{
    enum consumer_assignor best = default_assignor(group->all);
    for (enum consumer_assignor other = ASSIGNOR_UNIFORM; other < ASSIGNOR_COUNT; other++) {
        best = group->votes[other] > group->votes[best] ? other : best;
    }
    return best;
}

const char *consumer_assignor_of(const struct modern_group *group)
{
    return assignors[chosen_assignor(group)].name;
}

static uint64_t refresh(struct modern_group *group)
{
    return subscriptions_refresh(group) + chosen_assignor(group);
}

static void assign(struct modern_group *group)
{
    struct assignor_input input;
    assignor_begin(&input, group);
    assignors[chosen_assignor(group)].assign(&input);
    assignor_end(&input);
}

static void save_group(struct modern_group *group)
{
    const struct consumer_group_metadata_value value = {group->epoch, group->metadata_hash};
    modern_save(group, group->type->keys.group, VIEW_NULL, &consumer_group_metadata_value_type,
                &value);
}

static struct CURRENT_TOPIC *current_topics(const struct assignment *set, struct arena *arena,
                                            int32_t *count)
{
    const struct topic_run *runs = assigned_runs(set, arena, count);
    struct CURRENT_TOPIC *topics = arena_take_unbounded(arena, *count, sizeof *topics);
    assert(runs != NULL);
    for (int32_t i = 0; i < *count; i++) {
        topics[i] = (struct CURRENT_TOPIC){runs[i].topic, runs[i].partitions, runs[i].count,
                                           runs[i].epochs, runs[i].count};
    }
    return topics;
}

static void save_current(struct modern_member *member)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    struct consumer_group_current_member_assignment_value value = {.member_epoch = member->epoch,
                                                                   .previous_member_epoch =
                                                                       member->previous_epoch,
                                                                   .state = (int8_t)member->state};
    value.assigned_partitions =
        current_topics(&member->assigned, &arena, &value.assigned_partitions_count);
    value.partitions_pending_revocation =
        current_topics(&member->revoking, &arena, &value.partitions_pending_revocation_count);
    modern_save(member->group, member->group->type->keys.current, member->id,
                &consumer_group_current_member_assignment_value_type, &value);
    arena_free(&arena);
}

void consumer_save_target(struct modern_member *member)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    int32_t count;
    const struct topic_run *runs = assigned_runs(&member->target, &arena, &count);
    struct TARGET_TOPIC *topics = arena_take_unbounded(&arena, count, sizeof *topics);
    assert(runs != NULL);
    for (int32_t i = 0; i < count; i++) {
        topics[i] = (struct TARGET_TOPIC){runs[i].topic, runs[i].partitions, runs[i].count};
    }
    const struct consumer_group_target_assignment_member_value value = {topics, count};
    modern_save(member->group, member->group->type->keys.target, member->id,
                &consumer_group_target_assignment_member_value_type, &value);
    arena_free(&arena);
}

void consumer_load_target(struct modern_member *member, struct view record)
{
    assert(member != NULL && member->target.count == 0);
    struct arena arena;
    arena_init_unbounded(&arena);
    struct consumer_group_target_assignment_member_value value;
    record_value_decode(&consumer_group_target_assignment_member_value_type, record, &arena,
                        &value);
    for (int32_t i = 0; i < value.topic_partitions_count; i++) {
        const struct TARGET_TOPIC *in = &value.topic_partitions[i];
        const struct topic_run run = {in->topic_id, in->partitions, NULL, in->partitions_count};
        assigned_add_run(&member->target, &run, 0);
    }
    arena_free(&arena);
}

static void load_topics(struct assignment *set, const struct CURRENT_TOPIC *topics, int32_t count,
                        int32_t epoch)
{
    for (int32_t i = 0; i < count; i++) {
        const struct CURRENT_TOPIC *in = &topics[i];
        bool has_epochs = in->assignment_epochs_count == in->partitions_count;
        const struct topic_run run = {in->topic_id, in->partitions,
                                      has_epochs ? in->assignment_epochs : NULL,
                                      in->partitions_count};
        assigned_add_run(set, &run, epoch);
    }
}

static void load(struct modern_group *group, struct modern_member *member, int16_t key_type,
                 struct view record)
{
    assert((member == NULL) == (key_type == group->type->keys.group));
    struct arena arena;
    arena_init_unbounded(&arena);
    if (key_type == group->type->keys.group) {
        struct consumer_group_metadata_value value;
        record_value_decode(&consumer_group_metadata_value_type, record, &arena, &value);
        group->epoch = value.epoch;
        group->metadata_hash = value.metadata_hash;
    } else if (key_type == group->type->keys.target) {
        consumer_load_target(member, record);
    } else {
        struct consumer_group_current_member_assignment_value value;
        assert(key_type == group->type->keys.current);
        record_value_decode(&consumer_group_current_member_assignment_value_type, record, &arena,
                            &value);
        member->epoch = value.member_epoch;
        member->previous_epoch = value.previous_member_epoch;
        load_topics(&member->assigned, value.assigned_partitions, value.assigned_partitions_count,
                    member->epoch);
        load_topics(&member->revoking, value.partitions_pending_revocation,
                    value.partitions_pending_revocation_count, member->epoch);
        member->state = member->revoking.count > 0     ? MEMBER_UNREVOKED
                        : value.state == MEMBER_STABLE ? MEMBER_STABLE
                                                       : MEMBER_UNRELEASED;
    }
    arena_free(&arena);
}

static void read_member(struct modern_member *member)
{
    record_value_decode(&consumer_group_member_metadata_value_type, member->record.bytes,
                        &member->record.arena, &member->metadata);
}

const struct modern_type consumer_group_type = {
    .name = "consumer",
    .title = "Consumer",
    .keys = {.group = 3, .member = 5, .target_epoch = 6, .target = 7, .current = 8},
    .session_timeout = GROUP_CONFIG_CONSUMER_SESSION_TIMEOUT_MS,
    .heartbeat_interval = GROUP_CONFIG_CONSUMER_HEARTBEAT_INTERVAL_MS,
    .assignment_interval = GROUP_CONFIG_CONSUMER_ASSIGNMENT_INTERVAL_MS,
    .max_size = CONFIG_GROUP_CONSUMER_MAX_SIZE,
    .is_exclusive = true,
    .save_group = save_group,
    .save_current = save_current,
    .save_target = consumer_save_target,
    .read_member = read_member,
    .load = load,
    .refresh = refresh,
    .assign = assign,
};
