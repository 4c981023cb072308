/* Rebuilds the groups from the log. The replay keeps the latest value of each key, and the groups
 * are built at its end, so the order that compaction leaves the records in does not matter. */
#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/modern/subscriptions.h"

struct loaded_group {
    UT_hash_handle hh;
    struct view id;
    struct record_map records;
};

/* In the order in which a group is built. */
enum record_role { ROLE_GROUP, ROLE_OF_GROUP, ROLE_MEMBER, ROLE_OF_MEMBER, ROLE_PATTERN, ROLES };

struct record_kind {
    const struct message_type *value;
    const struct modern_type *type;
    enum record_role role;
};

static const struct record_kind kinds[] = {
    {&consumer_group_metadata_value_type, &consumer_group_type, ROLE_GROUP},
    {&consumer_group_target_assignment_metadata_value_type, &consumer_group_type, ROLE_OF_GROUP},
    {&consumer_group_member_metadata_value_type, &consumer_group_type, ROLE_MEMBER},
    {&consumer_group_target_assignment_member_value_type, &consumer_group_type, ROLE_OF_MEMBER},
    {&consumer_group_current_member_assignment_value_type, &consumer_group_type, ROLE_OF_MEMBER},
    {&consumer_group_regular_expression_value_type, &consumer_group_type, ROLE_PATTERN},
    {&share_group_metadata_value_type, &share_group_type, ROLE_GROUP},
    {&share_group_target_assignment_metadata_value_type, &share_group_type, ROLE_OF_GROUP},
    {&share_group_state_partition_metadata_value_type, &share_group_type, ROLE_OF_GROUP},
    {&share_group_member_metadata_value_type, &share_group_type, ROLE_MEMBER},
    {&share_group_target_assignment_member_value_type, &share_group_type, ROLE_OF_MEMBER},
    {&share_group_current_member_assignment_value_type, &share_group_type, ROLE_OF_MEMBER},
    {&streams_group_metadata_value_type, &streams_group_type, ROLE_GROUP},
    {&streams_group_target_assignment_metadata_value_type, &streams_group_type, ROLE_OF_GROUP},
    {&streams_group_topology_value_type, &streams_group_type, ROLE_OF_GROUP},
    {&streams_group_member_metadata_value_type, &streams_group_type, ROLE_MEMBER},
    {&streams_group_target_assignment_member_value_type, &streams_group_type, ROLE_OF_MEMBER},
    {&streams_group_current_member_assignment_value_type, &streams_group_type, ROLE_OF_MEMBER},
};

struct record_key {
    const struct record_kind *kind; /* null: it is no key of these groups */
    struct view group;
    struct view second;
};

static struct view take_string(struct view *input)
{
    size_t length = input->length >= 2 ? load_be16(input->data) : SIZE_MAX;
    if (length > INT16_MAX || length > input->length - 2) {
        return VIEW_NULL;
    }
    struct view text = view_slice(*input, 2, length);
    *input = view_slice(*input, 2 + length, input->length - 2 - length);
    return text;
}

static struct record_key read_key(struct view bytes)
{
    struct record_key key = {0};
    for (size_t i = 0; bytes.length >= 2 && i < sizeof kinds / sizeof *kinds; i++) {
        key.kind = kinds[i].value->id == load_be16(bytes.data) ? &kinds[i] : key.kind;
    }
    if (key.kind == NULL) {
        return key;
    }
    struct view rest = view_slice(bytes, 2, bytes.length - 2);
    key.group = take_string(&rest);
    key.second = key.kind->role >= ROLE_MEMBER ? take_string(&rest) : VIEW_EMPTY;
    if (key.group.data == NULL || key.second.data == NULL || rest.length > 0) {
        key.kind = NULL;
    }
    return key;
}

static void drop(struct modern_groups *all, struct loaded_group *loaded)
{
    assert(all->loading != NULL);
    HASH_DEL(all->loading, loaded);
    record_map_free(&loaded->records);
    coordinator_text_free(&loaded->id);
    state_free(loaded);
}

enum modern_replay modern_replay(struct modern_groups *groups, struct view key, struct view value)
{
    assert(groups->groups == NULL);
    struct record_key name = read_key(key);
    if (name.kind == NULL || groups->coordinator->host.modern == NULL) {
        return REPLAY_FOREIGN;
    }
    if (value.data != NULL && !record_value_is_readable(name.kind->value, value)) {
        return REPLAY_UNREADABLE;
    }
    struct loaded_group *loaded;
    HASH_FIND(hh, groups->loading, name.group.data, name.group.length, loaded);
    if (loaded == NULL) {
        loaded = state_new(1, sizeof *loaded);
        loaded->id = coordinator_text_copy(name.group);
        HASH_ADD_KEYPTR(hh, groups->loading, loaded->id.data, loaded->id.length, loaded);
    }
    struct mapped_record *old = record_map_find(&loaded->records, key);
    if (value.data != NULL) {
        record_map_put(&loaded->records, key, value);
    } else if (old != NULL) {
        record_map_remove(&loaded->records, old);
    }
    if (loaded->records.records == NULL) {
        drop(groups, loaded);
    }
    return REPLAY_TAKEN;
}

static void load_assignment_epoch(struct modern_group *group, struct view record)
{
    struct consumer_group_target_assignment_metadata_value value;
    struct arena arena;
    arena_init_unbounded(&arena);
    record_value_decode(&consumer_group_target_assignment_metadata_value_type, record, &arena,
                        &value);
    assert(group->members == NULL);
    group->assignment_epoch = value.assignment_epoch;
    group->assignment_ms = value.assignment_timestamp;
    arena_free(&arena);
}

static void load_record(struct modern_group *group, const struct record_key *key, struct view value)
{
    assert(key->kind->type == group->type && value.data != NULL);
    enum record_role role = key->kind->role;
    int16_t key_type = key->kind->value->id;
    struct modern_member *member =
        role == ROLE_OF_MEMBER ? modern_member(group, key->second) : NULL;
    if (key_type == group->type->keys.target_epoch) {
        load_assignment_epoch(group, value);
    } else if (role <= ROLE_OF_GROUP) {
        group->type->load(group, NULL, key_type, value);
    } else if (role == ROLE_MEMBER) {
        (void)modern_member_take(modern_member_new(group, key->second), value);
    } else if (role == ROLE_PATTERN) {
        pattern_take(group, key->second, value);
    } else if (member != NULL) {
        modern_unclaim(member);
        group->type->load(group, member, key_type, value);
        assigned_sort(&member->assigned);
        assigned_sort(&member->revoking);
        assigned_sort(&member->target);
        modern_claim(member);
    }
}

static void build(struct modern_groups *all, const struct loaded_group *loaded)
{
    assert(loaded->records.records != NULL);
    struct modern_group *group = NULL;
    for (enum record_role role = ROLE_GROUP; role < ROLES; role++) {
        const struct mapped_record *at;
        for (at = loaded->records.records; at != NULL; at = at->hh.next) {
            struct record_key key = read_key(at->key);
            assert(key.kind != NULL);
            if (group == NULL) {
                group = modern_group_new(all, key.kind->type, loaded->id);
            }
            if (key.kind->role == role && key.kind->type == group->type) {
                load_record(group, &key, at->value);
            }
        }
    }
    assert(group != NULL);
    group->changed_ms = modern_now(group);
    if (group->members == NULL && group->assignment_ms > INT64_MIN) {
        group->emptied_ms = llabs(group->assignment_ms);
    }
    for (struct modern_member *member = group->members; member != NULL; member = member->hh.next) {
        modern_touch(member);
        if (member->state == MEMBER_UNREVOKED && !modern_is_classic(member)) {
            modern_await(member);
        }
    }
}

void modern_build_loaded(struct modern_groups *all)
{
    while (all->loading != NULL) {
        build(all, all->loading);
        drop(all, all->loading);
    }
}

void modern_drop_loaded(struct modern_groups *all)
{
    while (all->loading != NULL) {
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): drop unlinks the group */
        drop(all, all->loading);
    }
}
