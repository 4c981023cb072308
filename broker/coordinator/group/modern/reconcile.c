/* Reconciliation (KIP-848): a member first revokes the partitions that it must give up, then enters
 * the assignment epoch, and gets each new partition once its last owner has released it. */
#include <assert.h>
#include <stdlib.h>

#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/group/modern/group.h"
#include "broker/coordinator/group/streams/tasks.h"

/* Only one member may hold it: a partition or an active task, or any copy of a task within one
 * process. */
struct claim_key {
    struct uuid topic;
    int64_t partition;
    uint64_t process; /* 0: in the whole group */
};

struct claim {
    UT_hash_handle hh;
    struct claim_key key;
    size_t holders;
};

static int keys_of(const struct modern_member *member, const struct assigned *item,
                   struct claim_key keys[2])
{
    const struct modern_group *group = member->group;
    int count = 0;
    if (group->streams != NULL) {
        struct uuid active = task_with_role(item->topic, ROLE_ACTIVE);
        keys[count++] = (struct claim_key){active, item->partition, member->process | 1};
    }
    if (group->streams != NULL ? task_role(item->topic) == ROLE_ACTIVE
                               : group->type->is_exclusive) {
        keys[count++] = (struct claim_key){item->topic, item->partition, 0};
    }
    return count;
}

static struct claim *find_claim(const struct modern_group *group, const struct claim_key *key)
{
    struct claim *claim;
    /* NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): the key is whole */
    HASH_FIND(hh, group->claims, key, sizeof *key, claim);
    return claim;
}

static void hold(struct modern_group *group, const struct claim_key *key)
{
    struct claim *claim = find_claim(group, key);
    if (claim == NULL) {
        claim = state_new(1, sizeof *claim);
        claim->key = *key;
        HASH_ADD(hh, group->claims, key, sizeof *key, claim);
    }
    claim->holders++;
}

static void release(struct modern_group *group, const struct claim_key *key)
{
    struct claim *claim = find_claim(group, key);
    assert(claim != NULL && claim->holders > 0 && group->claims != NULL);
    if (--claim->holders == 0) {
        HASH_DEL(group->claims, claim);
        state_free(claim);
    }
}

static void each_key(struct modern_member *member,
                     void (*visit)(struct modern_group *group, const struct claim_key *key))
{
    const struct assignment *sets[] = {&member->assigned, &member->revoking};
    for (size_t s = 0; s < 2; s++) {
        for (size_t i = 0; i < sets[s]->count; i++) {
            struct claim_key keys[2];
            for (int k = keys_of(member, &sets[s]->items[i], keys); k > 0; k--) {
                visit(member->group, &keys[k - 1]);
            }
        }
    }
}

bool modern_is_reconciled(const struct modern_member *member)
{
    return member->state == MEMBER_STABLE && member->epoch == member->group->assignment_epoch;
}

void modern_unclaim(struct modern_member *member)
{
    assert(member->group->reconciled_count >= modern_is_reconciled(member));
    member->group->reconciled_count -= modern_is_reconciled(member);
    each_key(member, release);
}

void modern_claim(struct modern_member *member)
{
    member->group->reconciled_count += modern_is_reconciled(member);
    each_key(member, hold);
}

static bool is_claimed(const struct modern_member *member, const struct assigned *item)
{
    struct claim_key keys[2];
    bool is_held = false;
    for (int k = keys_of(member, item, keys); k > 0 && !is_held; k--) {
        is_held = find_claim(member->group, &keys[k - 1]) != NULL;
    }
    return is_held;
}

static bool has(const struct assignment *set, const struct assigned *item)
{
    return assigned_find(set, item->topic, item->partition) != NULL;
}

bool modern_waits_for_release(const struct modern_member *member)
{
    assert(member->state == MEMBER_UNRELEASED);
    bool waits = false;
    for (size_t i = 0; i < member->target.count && !waits; i++) {
        const struct assigned *item = &member->target.items[i];
        waits = !has(&member->assigned, item) && is_claimed(member, item);
    }
    return waits;
}

void modern_set_target(struct modern_member *member, struct assignment *target)
{
    assert(target != &member->target);
    assigned_sort(target);
    bool has_changed = !assigned_equal(&member->target, target);
    assigned_move(&member->target, target);
    if (has_changed) {
        member->group->type->save_target(member);
    }
}

void modern_report_begin(struct modern_member *member, struct ownership *owned)
{
    *owned = (struct ownership){.is_given = true};
    for (size_t i = 0; member != NULL && i < member->assigned.count; i++) {
        member->assigned.items[i].is_reported = false;
    }
    for (size_t i = 0; member != NULL && i < member->revoking.count; i++) {
        member->revoking.items[i].is_reported = false;
    }
}

void modern_report(struct modern_member *member, struct ownership *owned, struct uuid topic,
                   const int32_t *partitions, int32_t count)
{
    assert(owned->is_given);
    for (int32_t i = 0; member != NULL && i < count; i++) {
        struct assigned *item = assigned_find(&member->assigned, topic, partitions[i]);
        if (item == NULL) {
            owned->has_others = true;
            item = assigned_find(&member->revoking, topic, partitions[i]);
        }
        if (item != NULL) {
            item->is_reported = true;
        }
    }
}

static bool may_own_any(const struct assignment *set, const struct ownership *owned)
{
    bool may_own = set->count > 0 && !owned->is_given;
    for (size_t i = 0; i < set->count && !may_own; i++) {
        may_own = set->items[i].is_reported;
    }
    return may_own;
}

/* The active task that a standby task of the member is to become, or null. */
static const struct assigned *promotion_of(const struct modern_member *member,
                                           const struct assigned *item)
{
    if (member->group->streams == NULL || task_role(item->topic) == ROLE_ACTIVE) {
        return NULL;
    }
    return assigned_find(&member->target, task_with_role(item->topic, ROLE_ACTIVE),
                         item->partition);
}

/* A member's next state. */
struct step {
    struct assignment assigned;
    struct assignment revoking;
    enum member_state state;
    int32_t epoch;
};

static void put(struct assignment *set, const struct assigned *item)
{
    assigned_add(set, item->topic, item->partition, item->epoch);
    set->items[set->count - 1].is_reported = item->is_reported;
}

/* Enters the assignment epoch. A standby task runs until it can become active. */
static void advance(const struct modern_member *member, struct step *next)
{
    assert(next->epoch == member->epoch);
    struct assignment kept = {0};
    assigned_move(&kept, &next->assigned);
    assigned_free(&next->revoking);
    next->epoch = member->group->assignment_epoch;
    next->state = MEMBER_STABLE;
    for (size_t i = 0; i < kept.count; i++) {
        const struct assigned *active = promotion_of(member, &kept.items[i]);
        if (active == NULL || is_claimed(member, active)) {
            put(&next->assigned, &kept.items[i]);
        }
    }
    for (size_t i = 0; i < member->target.count; i++) {
        const struct assigned *item = &member->target.items[i];
        if (has(&kept, item)) {
            continue;
        }
        if (is_claimed(member, item)) {
            next->state = MEMBER_UNRELEASED;
        } else {
            assigned_add(&next->assigned, item->topic, item->partition, next->epoch);
        }
    }
    assigned_sort(&next->assigned);
    assigned_free(&kept);
}

/* The member's own claims are released meanwhile. */
static struct step next_step(const struct modern_member *member, const struct ownership *owned)
{
    struct step next = {.state = MEMBER_UNREVOKED, .epoch = member->epoch};
    for (size_t i = 0; i < member->assigned.count; i++) {
        const struct assigned *item = &member->assigned.items[i];
        bool stays = has(&member->target, item) || promotion_of(member, item) != NULL;
        put(stays ? &next.assigned : &next.revoking, item);
    }
    if (may_own_any(&member->revoking, owned)) {
        for (size_t i = 0; i < member->revoking.count; i++) {
            put(&next.revoking, &member->revoking.items[i]);
        }
        assigned_sort(&next.revoking);
    }
    if (!member->group->type->is_exclusive || !may_own_any(&next.revoking, owned)) {
        advance(member, &next);
    }
    return next;
}

bool modern_reconcile(struct modern_member *member, const struct ownership *owned,
                      bool has_new_subscription)
{
    assert((member->state == MEMBER_UNREVOKED) == (member->revoking.count > 0));
    bool is_revoking = may_own_any(&member->revoking, owned);
    if (!has_new_subscription && (is_revoking || modern_is_reconciled(member))) {
        return false;
    }
    modern_unclaim(member);
    struct step next = next_step(member, owned);
    bool has_changed = !assigned_equal(&next.assigned, &member->assigned);
    bool needs_record = has_changed || next.state != member->state || next.epoch != member->epoch ||
                        !assigned_equal(&next.revoking, &member->revoking);
    assigned_move(&member->assigned, &next.assigned);
    assigned_move(&member->revoking, &next.revoking);
    member->state = next.state;
    if (needs_record) {
        member->previous_epoch = member->epoch;
        member->epoch = next.epoch;
        member->group->type->save_current(member);
    }
    modern_claim(member);
    assert((member->state == MEMBER_UNREVOKED) == (member->revoking.count > 0));
    if (needs_record && !modern_is_classic(member)) {
        coordinator_timer_stop(&member->group->all->timers, &member->revocation);
        if (member->state == MEMBER_UNREVOKED) {
            modern_await(member);
        }
    }
    return has_changed;
}
