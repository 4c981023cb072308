/* The invariants of Raft groups, which are seen at the end of each of their steps (the linker wraps
 * group_window_release), and the checks at the end of a run. */
#include "tests/sim/cluster/checks/check.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/cluster_image.h"
#include "broker/metadata/topic_image.h"
#include "broker/peer/directory.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/core/group.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/peer/lag.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/tiering/tier_log.h"
#include "protocol/records.h"
#include "storage/dirs/dir_table.h"
#include "tests/sim/cluster/checks/check_records.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/delay/delay_model.h"
#include "tests/sim/cluster/checks/check_removals.h"
#include "tests/sim/cluster/faults.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/retention/trimmed_topic.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/voters.h"
#include "tests/sim/cluster/world.h"

enum { MEMBERS_MAX = 2 * NODES_MAX, MIN_HIGH_ID = 1 << 16 };

/* Who led a group in a term. */
struct term_leader {
    struct {
        uint64_t group;
        uint64_t term;
        uint64_t unclean_term; /* no message passes between replicas that differ in it */
    } key;
    int32_t node;
    uint64_t life;               /* of that node */
    uint64_t commit;             /* when it was last seen, */
    uint64_t members_index;      /* and who were the members then */
    struct raft_member members[MEMBERS_MAX];
    size_t member_count;
    UT_hash_handle hh;
};

static struct term_leader *leaders;
static struct term_leader **last_seen; /* by check_slot_of */
static size_t last_seen_count;

static struct growing high_ids = {.item_bytes = sizeof(uint64_t)};

size_t check_slot_of(uint64_t group)
{
    if (group < MIN_HIGH_ID) {
        return 2 * group;
    }
    size_t at = 0;
    while (at < high_ids.count && *(uint64_t *)growing_at(&high_ids, at) != group) {
        at++;
    }
    if (at == high_ids.count) {
        *(uint64_t *)growing_add(&high_ids) = group;
    }
    return 2 * at + 1;
}

void check_start(void)
{
    leaders = NULL;
}

void check_end(void)
{
    check_members_forget();
    check_removals_forget();
    check_blocks_forget();
    check_strays_forget();
    check_steps_forget();
    check_losses_forget();
    check_records_forget();
    check_batches_forget();
    copies_forget();
    lost_records_forget();
    struct term_leader *leader;
    struct term_leader *next_leader;
    HASH_ITER(hh, leaders, leader, next_leader) {
        HASH_DEL(leaders, leader);
        free(leader);
    }
    free(last_seen);
    last_seen = NULL;
    last_seen_count = 0;
    growing_forget(&high_ids);
}

static const struct group *group_on(const struct sim_node *node, uint64_t id)
{
    const struct broker *broker = node->broker;
    return broker == NULL ? NULL : replicas_group(broker_shard_of(broker, id)->replicas, id);
}

bool check_may_have(int32_t id, uint64_t group, uint64_t index)
{
    const struct sim_node *node = node_find(id);
    const struct group *here = node == NULL ? NULL : group_on(node, group);
    return here == NULL || !group_is_online(here) || here->recovery.loss != NULL ||
           node->lost_disk || raft_may_lack_tail(here->raft) ||
           raft_durable_index(here->raft) >= index;
}

static bool majority_may_have(const struct term_leader *leader, uint8_t flag, uint64_t index)
{
    size_t voters = 0;
    size_t have = 0;
    for (size_t i = 0; i < leader->member_count; i++) {
        if ((leader->members[i].flags & flag) != 0) {
            voters++;
            have += check_may_have(leader->members[i].id, leader->key.group, index);
        }
    }
    return voters == 0 || have > voters / 2;
}

/* What is committed is on the disks of a majority of the voters; during a change of members, of the
 * old ones and of the new ones. A change ends with the commit of its entry, and then others count
 * for what is behind that. */
static void check_majorities(const struct group *group, const struct term_leader *leader)
{
    bool has_changed = raft_members_index(group->raft) != leader->members_index;
    uint64_t index = has_changed ? leader->members_index : raft_commit_index(group->raft);
    world_require(majority_may_have(leader, RAFT_VOTER, index) &&
                      majority_may_have(leader, RAFT_OLD_VOTER, index),
                  "group %" PRIu64 ": the leader of term %" PRIu64 " commits entry %" PRIu64
                  " without a majority", group->id, leader->key.term, index);
}

/* What a leader commits by counting is of its own term; what is before it comes with it. */
static void check_commit(const struct group *group, struct term_leader *leader)
{
    uint64_t commit = raft_commit_index(group->raft);
    if (commit > leader->commit && commit > raft_start_index(group->raft)) {
        world_require(raft_entry_at(group->raft, commit)->term == leader->key.term,
                      "group %" PRIu64 ": the leader of term %" PRIu64 " commits an entry of term "
                      "%" PRIu64, group->id, leader->key.term,
                      raft_entry_at(group->raft, commit)->term);
    }
    if (commit > leader->commit) {
        check_majorities(group, leader);
    }
    leader->commit = commit;
}

static uint8_t flags_in(const struct raft_member *members, size_t count, int32_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (members[i].id == id) {
            return members[i].flags;
        }
    }
    return 0;
}

static bool all_vote_in(const struct raft_member *members, size_t count,
                        const struct raft_member *others, size_t other_count)
{
    bool all = true;
    for (size_t i = 0; i < count; i++) {
        bool votes = (members[i].flags & RAFT_VOTER) != 0;
        all = all && (!votes || (flags_in(others, other_count, members[i].id) & RAFT_VOTER) != 0);
    }
    return all;
}

static bool is_joint(const struct raft_member *members, size_t count)
{
    uint8_t flags = 0;
    for (size_t i = 0; i < count; i++) {
        flags |= members[i].flags;
    }
    return (flags & RAFT_OLD_VOTER) != 0;
}

/* Voters are exchanged by way of a joint configuration (§4.3). */
static void check_exchange(const struct group *group, const struct term_leader *leader)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    bool is_allowed = is_joint(members, count) || is_joint(leader->members, leader->member_count) ||
                      (all_vote_in(members, count, leader->members, leader->member_count) &&
                       all_vote_in(leader->members, leader->member_count, members, count));
    world_require(is_allowed, "group %" PRIu64 ": node %d exchanges voters in one step, at entry %"
                  PRIu64, group->id, leader->node, raft_members_index(group->raft));
    for (size_t i = 0; i < count; i++) {
        uint8_t before = flags_in(leader->members, leader->member_count, members[i].id);
        if ((members[i].flags & RAFT_VOTER) != 0 && (before & RAFT_VOTER) == 0) {
            check_losses_voter(group, members[i].id);
        }
    }
}

static void note_members(const struct group *group, struct term_leader *leader)
{
    const struct raft_member *members = raft_members(group->raft, &leader->member_count);
    assert(leader->member_count <= MEMBERS_MAX);
    memcpy(leader->members, members, leader->member_count * sizeof *members);
    leader->members_index = raft_members_index(group->raft);
}

/* A leader changes the members when the change before is committed, and not earlier. */
static void check_changes(const struct group *group, struct term_leader *leader)
{
    uint64_t latest = raft_members_index(group->raft);
    uint64_t index = raft_commit_index(group->raft) + 1;
    for (; latest > leader->members_index && index < latest; index++) {
        world_require(raft_entry_at(group->raft, index)->kind != RAFT_ENTRY_CONFIGURATION,
                      "group %" PRIu64 ": node %d changes the members at entry %" PRIu64
                      " though entry %" PRIu64 " is not committed", group->id, leader->node, latest,
                      index);
    }
    if (latest != leader->members_index) {
        check_exchange(group, leader);
        note_members(group, leader);
    }
}

static struct term_leader *new_leader(const struct sim_node *node, const struct group *group)
{
    struct term_leader *leader = memory_new_zero(1, sizeof *leader);
    leader->key.group = group->id;
    leader->key.term = raft_term(group->raft);
    leader->key.unclean_term = raft_unclean_term(group->raft);
    leader->node = node->id;
    leader->life = node->life;
    leader->commit = raft_commit_index(group->raft);
    note_members(group, leader);
    check_members_elected(group);
    faults_note_election(group);
    HASH_ADD(hh, leaders, key, sizeof leader->key, leader);
    world_say("group %" PRIu64 ": node %d leads term %" PRIu64, group->id, node->id,
              leader->key.term);
    world_note(group->id * 64 + leader->key.term);
    return leader;
}

/* Who was seen to lead the group in its term; null: nobody yet. */
static struct term_leader *find_leader(const struct group *group)
{
    uint64_t term = raft_term(group->raft);
    size_t slot = check_slot_of(group->id);
    if (slot >= last_seen_count) {
        size_t count = slot * 2 + 16;
        last_seen = memory_resize(last_seen, count, sizeof *last_seen);
        memset(last_seen + last_seen_count, 0, (count - last_seen_count) * sizeof *last_seen);
        last_seen_count = count;
    }
    struct term_leader *known = last_seen[slot];
    if (known == NULL || known->key.term != term ||
        known->key.unclean_term != raft_unclean_term(group->raft)) {
        struct term_leader probe;
        memset(&probe, 0, sizeof probe);
        probe.key.group = group->id;
        probe.key.term = term;
        probe.key.unclean_term = raft_unclean_term(group->raft);
        HASH_FIND(hh, leaders, &probe.key, sizeof probe.key, known);
    }
    return known;
}

static void note_leader(const struct sim_node *node, const struct group *group)
{
    struct term_leader *known = find_leader(group);
    if (known != NULL && known->life != cluster.nodes[known->node - 1].life &&
        copies_were_destroyed(group->id) && raft_election_may_have_lost(group->raft)) {
        HASH_DEL(leaders, known); /* the votes of its first election in this term are lost */
        free(known);
        known = NULL;
    }
    if (known == NULL) {
        known = new_leader(node, group);
    }
    last_seen[check_slot_of(group->id)] = known;
    world_require(known->node == node->id, "group %" PRIu64 " has two leaders in term %" PRIu64
                  ": nodes %d and %d", group->id, known->key.term, known->node, node->id);
    check_commit(group, known);
    check_changes(group, known);
}

void __real_group_window_release(struct group *group);
void __wrap_group_window_release(struct group *group);

/* The end of each step of a group: nothing but a step changes who leads and what is committed. */
void __wrap_group_window_release(struct group *group)
{
    const struct sim_node *node = node_current();
    if (raft_role(group->raft) == RAFT_LEADER) {
        note_leader(node, group);
    }
    world_require(group->applied_index <= raft_commit_index(group->raft),
                  "node %d applies more of group %" PRIu64 " than is committed", node->id,
                  group->id);
    if (group->topic == NULL || !scenario.logs_may_differ) {
        check_members(group);
    }
    check_voters(group);
    copies_note(group);
    __real_group_window_release(group);
}

/* ---- At the end ---------------------------------------------------------------------------- */

struct roll_call {
    bool tell;
    bool whole;
};

static void miss(struct roll_call *call, const struct group *group, const struct sim_node *node,
                 const char *what)
{
    call->whole = false;
    if (!call->tell) {
        return;
    }
    world_say("group %" PRIu64 " of %s on node %d: %s", group->id, topic_log_name(group),
              node->id, what);
    for (int i = 0; i < cluster.count; i++) {
        const struct group *other = group_on(&cluster.nodes[i], group->id);
        if (other != NULL) {
            char state[200];
            raft_state_text(other->raft, state, sizeof state);
            world_say("  node %d: %s", cluster.nodes[i].id, state);
        }
    }
}

/* Every node knows by the leader's word that all replicas keep up. */
static void check_in_sync(struct roll_call *call, const struct group *group,
                          const struct sim_node *node)
{
    const struct partition_group *place = group_place(group);
    for (int n = 0; n < cluster.count && place != NULL; n++) {
        const struct broker *broker = cluster.nodes[n].broker;
        uint64_t lag = broker == NULL ? 0 : directory_lag(broker->directory, group->id);
        for (int32_t i = 0; i < place->replica_count; i++) {
            if (lag_has(lag_of(lag, place), i)) {
                miss(call, group, node, "a replica is told to lag");
            }
        }
    }
}

static void check_group(struct roll_call *call, const struct group *group,
                        const struct sim_node *node)
{
    int32_t leader = raft_leader(group->raft);
    const struct sim_node *leading = node_find(leader);
    if (!group_is_online(group)) {
        miss(call, group, node, "its storage is offline");
        return;
    }
    const struct group *led = leading == NULL ? NULL : group_on(leading, group->id);
    if (led == NULL || !led->leads) {
        miss(call, group, node, "it has no leader");
    } else if (led->applied_index != group->applied_index ||
               raft_last_index(led->raft) != led->applied_index) {
        miss(call, group, node, "it is behind");
    } else if (raft_may_lack_tail(group->raft)) {
        miss(call, group, node, "its vote is still flagged");
    } else if (leading != node) {
        struct raft_peer_info peer;
        bool known = raft_peer_info(led->raft, node->id, &peer);
        if (!known || peer.match_index < led->applied_index) {
            miss(call, group, node, "its leader does not know what it has");
        }
    } else {
        check_in_sync(call, group, node);
    }
}

bool check_all_are_led(void)
{
    bool are_led = true;
    for (int n = 0; n < cluster.count; n++) {
        const struct broker *broker = cluster.nodes[n].broker;
        for (int i = 0; broker != NULL && i < broker->shard_count; i++) {
            const struct group *group = broker->shards[i].replicas->groups;
            for (; group != NULL; group = group->by_id.next) {
                const struct sim_node *leader = node_find(raft_leader(group->raft));
                const struct group *led = leader != NULL ? group_on(leader, group->id) : NULL;
                are_led = are_led && led != NULL && led->leads;
            }
        }
    }
    return are_led;
}

bool check_is_known(int32_t id, bool fenced)
{
    for (int n = 0; n < cluster.count; n++) {
        const struct broker *broker = cluster.nodes[n].broker;
        for (int i = 0; broker != NULL && i < broker->shard_count; i++) {
            const struct cluster_broker *known =
                cluster_image_find(broker->shards[i].metadata->cluster, id);
            if (known == NULL || known->is_fenced != fenced) {
                return false;
            }
        }
    }
    return true;
}

/* Whether the group is where its topic says, all of them voters, and nowhere else. */
static void check_place(struct roll_call *call, const struct partition_group *place)
{
    for (int n = 0; n < cluster.count; n++) {
        const struct sim_node *node = &cluster.nodes[n];
        const struct group *group = group_on(node, place->id);
        bool is_fit = partition_group_has(place, node->id) == (group != NULL);
        size_t members = (size_t)place->replica_count;
        if (group != NULL) {
            const struct raft_member *list = raft_members(group->raft, &members);
            for (size_t i = 0; i < members; i++) {
                is_fit = is_fit && list[i].flags == RAFT_VOTER &&
                         partition_group_has(place, list[i].id);
            }
        }
        if (partition_group_moves(place) || !is_fit || members != (size_t)place->replica_count) {
            call->whole = false;
            char state[200] = "it is not here";
            if (group != NULL) {
                raft_state_text(group->raft, state, sizeof state);
            }
            world_say("group %" PRIu64 " is not where it should be, by node %d: %s%s", place->id,
                      node->id, state, partition_group_moves(place) ? ", and moves" : "");
        }
    }
}

static void check_places(struct roll_call *call, const struct sim_node *node)
{
    const struct topic_image *topic =
        metadata_topic(node->broker->shards[0].metadata, VIEW_LITERAL(WORK_TOPIC));
    for (uint32_t i = 0; topic != NULL && i < topic->group_count; i++) {
        check_place(call, &topic->groups[i]);
    }
}

struct inventory {
    struct roll_call *call;
    const struct sim_node *node;
    int dir;
};

static void check_directory(void *context, const struct log_dir_partition *found)
{
    const struct inventory *inventory = context;
    const struct sim_node *node = inventory->node;
    struct view name = view_text(found->topic);
    const struct topic_image *topic = metadata_topic(node->broker->shards[0].metadata, name);
    bool is_wanted = view_is(name, TOPIC_CLUSTER_METADATA) ||
                     (topic != NULL && topic_image_has(topic, found->partition) &&
                      partition_group_has(topic_image_group(topic, found->partition), node->id));
    struct dir_entry entry = {.dir = METADATA_DIR};
    if (is_wanted && topic != NULL) {
        dir_table_get(node->broker->dir_table, topic_image_group(topic, found->partition)->id,
                      &entry);
    }
    if ((!is_wanted || entry.dir != inventory->dir) && node->strays_life != node->life) {
        inventory->call->whole = false;
        world_say("node %d still has a directory of %s-%d", node->id, found->topic,
                  found->partition);
    }
}

/* Whether the node's disk holds nothing of partitions that it has not. */
static void check_inventory(struct roll_call *call, const struct sim_node *node)
{
    struct inventory inventory = {call, node, METADATA_DIR};
    node_enter_place(node->id);
    enum status status = STATUS_OK;
    for (; inventory.dir < node->broker->dir_count && status == STATUS_OK; inventory.dir++) {
        const struct data_dir *dir = &node->broker->dirs[inventory.dir];
        if (dir->index != METADATA_DIR && data_dir_is_offline(dir)) {
            call->whole = false;
        } else {
            status = log_dir_each_partition(dir->log_dir, check_directory, &inventory);
        }
    }
    node_leave_place(node->id);
    world_require(status == STATUS_OK, "node %d: %s", node->id, status_text(status));
}

bool check_is_whole(bool tell)
{
    struct roll_call call = {.tell = tell, .whole = true};
    for (int n = 0; n < cluster.count; n++) {
        const struct sim_node *node = &cluster.nodes[n];
        if (node->broker == NULL) {
            return false;
        }
        for (int i = 0; i < node->broker->shard_count; i++) {
            const struct group *group = node->broker->shards[i].replicas->groups;
            for (; group != NULL; group = group->by_id.next) {
                check_group(&call, group, node);
            }
        }
        check_places(&call, node);
    }
    for (int n = 0; n < cluster.count && call.whole; n++) {
        check_inventory(&call, &cluster.nodes[n]);
    }
    return call.whole;
}

struct epoch_list {
    const struct log_epoch *epochs;
    size_t count;
};

/* Without the epochs whose batches are all deleted, which a replica may or may not know. */
static struct epoch_list epochs_of(const struct partition *partition)
{
    const struct partition_log *log = partition->log;
    struct view history =
        buffer_view(&committed_log(topic_log_id(partition->group), partition->number)->batches);
    struct batch_header first;
    int64_t start = partition_log_start(log);
    if (batch_read_header(take_batch_from(&history, start), &first) == STATUS_OK) {
        start = first.base_offset > start ? first.base_offset : start;
    }
    struct epoch_list list;
    list.epochs = partition_log_epochs(log, &list.count);
    list.count = start < partition_log_end(log) ? list.count : 0;
    while (list.count > 1 && list.epochs[1].start_offset <= start) {
        list.epochs++;
        list.count--;
    }
    return list;
}

static void tell_epochs(const struct partition *partition, const struct epoch_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        world_say("%s-%d, from %" PRId64 " to %" PRId64 ": epoch %d begins at %" PRId64,
                  topic_log_name(partition->group), partition->number,
                  partition_log_start(partition->log), partition_log_end(partition->log),
                  list->epochs[i].epoch, list->epochs[i].start_offset);
    }
}

static void compare_logs(const struct partition *a, const struct partition *b)
{
    int64_t end = partition_log_end(a->log);
    world_require(end == partition_log_end(b->log), "%s-%d ends at %" PRId64 " and %" PRId64,
                  topic_log_name(a->group), a->number, end, partition_log_end(b->log));
    if (a->next_log != NULL && b->next_log != NULL && a->next_log->number == b->next_log->number) {
        compare_logs(a->next_log, b->next_log);
    }
    if (a->tiers != NULL && b->tiers != NULL) {
        world_require(a->tiers->list.start_offset == b->tiers->list.start_offset &&
                          a->tiers->list.size_bytes == b->tiers->list.size_bytes,
                      "%s-%d: the remote segments differ", topic_log_name(a->group), a->number);
        return; /* each replica applies the local retention by itself */
    }
    if (strcmp(topic_log_name(a->group), DELAY_TOPIC) == 0 && delay_model_trims() &&
        log_role_of(a->number) == LOG_RECORDS) {
        return; /* each replica applies retention by itself */
    }
    if (strcmp(topic_log_name(a->group), TRIMMED_TOPIC) == 0) {
        return; /* likewise */
    }
    if (partition_log_start(a->log) != partition_log_start(b->log) &&
        copies_have_lost_entries(a->group->id)) {
        return; /* one of them may have been a DeleteRecords request that a replica had applied */
    }
    world_require(partition_log_start(a->log) == partition_log_start(b->log),
                  "%s-%d begins at %" PRId64 " and %" PRId64, topic_log_name(a->group), a->number,
                  partition_log_start(a->log), partition_log_start(b->log));
    if (log_role_of(a->number) != LOG_RECORDS) {
        return; /* clients do not query its leader epochs */
    }
    if (a->group->log_settings.compact) {
        return; /* a copy of a compacted log lacks the batches with which some epochs began */
    }
    struct epoch_list lists[2] = {epochs_of(a), epochs_of(b)};
    bool same = lists[0].count == lists[1].count;
    for (size_t i = 0; same && i < lists[0].count; i++) {
        same = lists[0].epochs[i].epoch == lists[1].epochs[i].epoch &&
               (i == 0 || lists[0].epochs[i].start_offset == lists[1].epochs[i].start_offset);
    }
    if (!same) {
        tell_epochs(a, &lists[0]);
        tell_epochs(b, &lists[1]);
    }
    world_require(same, "%s-%d: the leader epochs differ", topic_log_name(a->group), a->number);
}

/* Another node that has it, of those before this one; or null. */
static const struct group *group_before(int node, uint64_t id)
{
    const struct group *group = NULL;
    for (int n = 0; n < node && group == NULL; n++) {
        group = group_on(&cluster.nodes[n], id);
    }
    return group;
}

void check_replicas(void)
{
    check_segment_files();
    check_compaction();
    for (int n = 1; n < cluster.count; n++) {
        const struct sim_node *node = &cluster.nodes[n];
        for (int i = 0; i < node->broker->shard_count; i++) {
            const struct group *group = node->broker->shards[i].replicas->groups;
            for (; group != NULL; group = group->by_id.next) {
                const struct group *first = group_before(n, group->id);
                for (int32_t k = 0; first != NULL && k < group->partition_count; k++) {
                    compare_logs(first->partitions[k], group->partitions[k]);
                }
            }
        }
    }
}
