/* A node holds an entry once its leader has committed it and has counted that node. So the model
 * may know fewer copies than exist, but never fewer than the majority that committed. */
#include "tests/sim/cluster/losses/copies.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/min_max.h"
#include "broker/replica/caching/cache_state.h"
#include "broker/replica/core/shard_replicas.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"

/* Raft indexes of one replica. */
struct copy {
    uint64_t held;    /* committed, and on its disk */
    uint64_t durable; /* by its own word, with uncommitted entries */
    uint64_t synced;
    uint64_t empty_since_term;
    uint64_t held_aside; /* on its absent disk */
    uint64_t aside_term;
    uint64_t checkpointed;
    uint64_t away_term; /* the latest, when the operator gave up on its node */
    int dir;
    bool exists;
    bool is_destroyed; /* and has not caught up since */
    bool has_rejoined; /* it has run since, and is not recovering */
    bool is_empty;     /* since it lost its disk, and until it leads or has caught up */
    bool is_away;      /* the next unclean election may pass over it */
    bool is_given_up;  /* one has, and it still has its own history */
};

struct copies {
    struct copies *next;
    struct copy on[NODES_MAX + 1];
    uint64_t destroyed_index; /* the highest one of which a fault has destroyed a copy */
    uint64_t latest_term;     /* with the unclean term in the upper half */
    int32_t latest_leader;
    size_t min_voters; /* since all copies were last whole; 0: unknown */
    bool have_lost_entries;
    bool were_destroyed;
};

static struct growing groups = {.item_bytes = sizeof(struct copies *)}; /* by check_slot_of */
static struct copies *first_copies;

static uint64_t metadata_commit;
static bool has_lost_files;
static bool has_lost_entries;

static struct copies *copies_of(uint64_t id)
{
    size_t at = check_slot_of(id);
    while (groups.count <= at) {
        *(struct copies **)growing_add(&groups) = NULL;
    }
    struct copies **slot = growing_at(&groups, at);
    if (*slot == NULL) {
        *slot = memory_new_zero(1, sizeof **slot);
        (*slot)->next = first_copies;
        first_copies = *slot;
    }
    return *slot;
}

void copies_forget(void)
{
    for (size_t i = 0; i < groups.count; i++) {
        free(*(struct copies **)growing_at(&groups, i));
    }
    growing_forget(&groups);
    first_copies = NULL;
    metadata_commit = 0;
    has_lost_files = has_lost_entries = false;
}

static uint64_t term_of(const struct group *group)
{
    return raft_unclean_term(group->raft) << 32 | raft_term(group->raft);
}

static void note_leader(struct copies *copies, const struct group *group)
{
    size_t count;
    size_t voters[2] = {0};
    bool are_whole = true;
    const struct raft_member *members = raft_members(group->raft, &count);
    uint64_t commit = raft_commit_index(group->raft);
    for (size_t i = 0; i < count; i++) {
        struct copy *copy = &copies->on[members[i].id];
        struct raft_peer_info peer = {.match_index = commit};
        raft_peer_info(group->raft, members[i].id, &peer);
        uint64_t held = min_u64(min_u64(commit, peer.match_index), copy->durable);
        if (group->leads) { /* until then its indexes may be those of lost entries */
            copy->held = max_u64(copy->held, held);
            copy->is_destroyed = copy->is_destroyed && (held < commit || !copy->has_rejoined);
        }
        copy->is_empty = copy->is_empty && copy->is_destroyed;
        are_whole = are_whole && !copy->is_destroyed;
        voters[0] += (members[i].flags & RAFT_VOTER) != 0;
        voters[1] += (members[i].flags & RAFT_OLD_VOTER) != 0;
    }
    size_t fewest = voters[1] > 0 ? min_u64(voters[0], voters[1]) : voters[0];
    bool starts_anew = are_whole && raft_members_index(group->raft) <= commit;
    copies->min_voters = starts_anew ? fewest : min_u64(copies->min_voters, fewest);
    if (term_of(group) >= copies->latest_term) {
        copies->latest_term = term_of(group);
        copies->latest_leader = node_current()->id;
    }
}

void copies_note(const struct group *group)
{
    if (group->topic == NULL) {
        metadata_commit = max_u64(metadata_commit, raft_commit_index(group->raft));
    }
    if (group->topic == NULL || !group_is_online(group)) {
        return;
    }
    struct copies *copies = copies_of(group->id);
    const struct sim_node *node = node_current();
    struct copy *copy = &copies->on[node->id];
    /* It keeps the logs of its checkpoint, but an election cannot weigh those of several. */
    const struct partition_group *place = group_place(group);
    bool has_others = group_is_replicated(group) || (place != NULL && partition_group_moves(place));
    bool is_recovering = group->recovery.loss != NULL && has_others;
    copy->is_given_up = copies_is_given_up(group);
    copy->has_rejoined = group->recovery.loss == NULL;
    if (!copy->has_rejoined && raft_last_index(group->raft) == 0 &&
        (node->lost_disk || node->has_had_loss || node->broker->has_older_disk)) {
        copy->is_destroyed = true; /* it cannot know that it has never had this replica */
    }
    if (copies->min_voters == 0) {
        copies->min_voters = max_u64(group->members.count, 1);
    }
    copy->exists = true;
    copy->dir = group->dir->data->index;
    copy->durable = is_recovering ? 0 : raft_durable_index(group->raft);
    copy->checkpointed = group->checkpoint.marked_index;
    if (is_recovering) {
        copy->held = group->partition_count == 1 ? min_u64(copy->held, copy->checkpointed) : 0;
    }
    copy->synced = group->cache != NULL ? max_u64(group->cache->durable_index, copy->checkpointed)
                                        : copy->durable;
    if (raft_role(group->raft) == RAFT_LEADER) {
        note_leader(copies, group);
    }
}

void copies_remove(uint64_t group, bool has_moved)
{
    struct copy *copy = &copies_of(group)->on[node_current()->id];
    copy->held = 0;
    copy->durable = has_moved ? copy->durable : 0;
    copy->dir = ALL_DIRS;
}

void copies_destroy(const struct sim_node *node, int dir, enum destroyed what)
{
    for (struct copies *copies = first_copies; copies != NULL; copies = copies->next) {
        struct copy *copy = &copies->on[node->id];
        if (!copy->exists || (dir != ALL_DIRS && copy->dir != ALL_DIRS && copy->dir != dir)) {
            continue;
        }
        uint64_t kept = what == DESTROYED_DISK         ? 0
                        : what == DESTROYED_JOURNAL    ? copy->checkpointed
                        : what == DESTROYED_PAGE_CACHE ? copy->synced
                                                       : copy->durable;
        if (what == DESTROYED_PAGE_CACHE && kept >= copy->durable) {
            continue;
        }
        has_lost_files = has_lost_files || what != DESTROYED_PAGE_CACHE;
        copies->were_destroyed = true;
        copies->destroyed_index = max_u64(copies->destroyed_index, copy->durable);
        copy->is_destroyed = true;
        copy->has_rejoined = false;
        copy->is_empty = copy->is_empty && what != DESTROYED_JOURNAL; /* that loss is declared */
        if (what == DESTROYED_DISK && !copy->is_empty) {
            copy->is_empty = true;
            copy->empty_since_term = copies->latest_term;
        }
        copy->held = min_u64(copy->held, kept);
        copy->durable = min_u64(copy->durable, kept);
    }
}

void copies_put_aside(const struct sim_node *node)
{
    for (struct copies *copies = first_copies; copies != NULL; copies = copies->next) {
        struct copy *copy = &copies->on[node->id];
        copy->held_aside = copy->held;
        copy->aside_term = copies->latest_term;
    }
}

/* No entry was replaced only if no other replica has led meanwhile. */
void copies_bring_back(const struct sim_node *node)
{
    copies_destroy(node, ALL_DIRS, DESTROYED_DISK);
    for (struct copies *copies = first_copies; copies != NULL; copies = copies->next) {
        struct copy *copy = &copies->on[node->id];
        bool is_untouched =
            copies->latest_leader == node->id && copies->latest_term == copy->aside_term;
        copy->held = is_untouched ? copy->held_aside : 0;
        copy->is_empty = false;
    }
}

void copies_give_up(const struct sim_node *node)
{
    for (struct copies *copies = first_copies; copies != NULL; copies = copies->next) {
        struct copy *copy = &copies->on[node->id];
        copy->is_away = copy->exists;
        copy->away_term = copies->latest_term;
        copies->were_destroyed = copies->were_destroyed || copy->exists;
    }
}

static bool passes_over(const struct group *group, const struct copy *copy)
{
    return copy->is_away && term_of(group) >> 32 > copy->away_term >> 32;
}

bool copies_is_given_up(const struct group *group)
{
    const struct copy *copy = &copies_of(group->id)->on[node_current()->id];
    return copy->is_given_up && (group->raft == NULL || raft_is_superseded(group->raft));
}

bool copies_may_diverge(void)
{
    return has_lost_files && (has_lost_entries || lost_records_count() > 0);
}

bool copies_have_lost_entries(uint64_t group)
{
    return copies_of(group)->have_lost_entries;
}

uint64_t copies_metadata_commit(void)
{
    return metadata_commit;
}

/* Such a replica keeps its data, but an unclean election cannot choose it. */
static bool is_corrupt_on(const struct sim_node *node, const struct group *elected)
{
    const struct group *group =
        node->broker != NULL
            ? replicas_group(broker_shard_of(node->broker, elected->id)->replicas, elected->id)
            : NULL;
    return group != NULL && group_is_offline_for(group, OFFLINE_CORRUPT) &&
           raft_unclean_term(elected->raft) == raft_term(elected->raft);
}

/* Only an unclean election asks a reassignment's target that does not vote yet. */
static bool is_asked(const struct group *group, int32_t id)
{
    const struct partition_group *place = group_place(group);
    bool is_newcomer = place != NULL && !partition_group_was_on(place, id) &&
                       (group_member_flags(group, id) & (RAFT_VOTER | RAFT_OLD_VOTER)) == 0;
    bool is_assigned = place != NULL && partition_group_has(place, id);
    if (is_newcomer) {
        return is_assigned && raft_unclean_term(group->raft) == raft_term(group->raft);
    }
    return is_assigned || group_has_member(group, id) || id == node_current()->id;
}

const char *copies_forbid_loss(const struct group *group, uint64_t first, uint64_t last)
{
    static char reason[80];
    const struct copies *copies = copies_of(group->id);
    bool is_destroyed = last <= copies->destroyed_index;
    for (int32_t id = 1; id <= cluster.count; id++) {
        is_destroyed = is_destroyed || passes_over(group, &copies->on[id]);
    }
    if (!is_destroyed) {
        return "no fault has destroyed a copy";
    }
    const struct copy *own = &copies->on[node_current()->id];
    if (own->is_empty && !cluster.is_ephemeral &&
        term_of(group) >> 32 <= own->empty_since_term >> 32) {
        return "it has lost its disk, and no operator has accepted that";
    }
    for (int32_t id = 1; id <= cluster.count; id++) {
        if (is_asked(group, id) && copies->on[id].held >= first &&
            !passes_over(group, &copies->on[id]) && !is_corrupt_on(node_find(id), group)) {
            snprintf(reason, sizeof reason, "node %d has the entries up to %" PRIu64, id,
                     copies->on[id].held);
            return reason;
        }
    }
    return NULL;
}

void copies_lead(const struct group *group)
{
    struct copies *copies = copies_of(group->id);
    for (int32_t id = 1; id <= cluster.count; id++) {
        struct copy *copy = &copies->on[id];
        if (copies->were_destroyed && id != node_current()->id &&
            copy->held >= group->applied_index) {
            has_lost_entries = copies->have_lost_entries = true;
        }
        copy->held = min_u64(copy->held, group->applied_index - (id != node_current()->id));
        if (passes_over(group, copy) && id != node_current()->id) {
            copy->is_given_up = copy->is_destroyed = true;
            copy->is_away = copy->has_rejoined = false;
            copy->held = copy->durable = 0;
        }
    }
    copies->on[node_current()->id].is_empty = false;
}

bool copies_leader_is_stale(const struct group *group)
{
    const struct copies *copies = copies_of(group->id);
    return term_of(group) < copies->latest_term && copies->latest_leader != node_current()->id;
}

bool copies_were_destroyed(uint64_t group)
{
    return copies_of(group)->were_destroyed;
}

bool copies_need_operator(uint64_t group, size_t corrupt_count)
{
    const struct copies *copies = copies_of(group);
    size_t destroyed = 0;
    for (int32_t id = 1; id <= cluster.count; id++) {
        destroyed += copies->on[id].is_destroyed;
    }
    return destroyed > 0 && 2 * (destroyed + corrupt_count) >= copies->min_voters;
}
