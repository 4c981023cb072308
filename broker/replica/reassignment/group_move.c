/* One step at a time: the members that Raft has are held against those that the image wants, and
 * the next change of members is asked for. Raft refuses while another one is under way; a leader
 * that is not in the target resigns by itself when it is out, and names a successor. */
#include "broker/replica/reassignment/group_move.h"

#include <assert.h>
#include <inttypes.h>

#include "base/log.h"
#include "base/planted.h"
#include "broker/metadata/cluster_image.h"
#include "broker/metadata/leader_rank.h"
#include "broker/node.h"
#include "broker/replica/grants/voters.h"
#include "broker/peer/peers.h"
#include "io/problems.h"
#include "messages/errors.h"

enum {
    NEAR_ENTRIES = 256,          /* so far behind counts as caught up: the rest is on its way */
    TELL_EVERY_MS = 1000,
    BALANCE_AGAIN_MS = 1000,
    LEAVE_AGAIN_MS = 1000,
};

const struct partition_group *group_place(const struct group *group)
{
    return group->topic != NULL ? topic_image_find_group(group->topic, group->id) : NULL;
}

void group_move_note(struct group *group)
{
    struct replicas *replicas = group->shard->replicas;
    const struct partition_group *place = group_place(group);
    assert(!group_is_closed(group) && replicas != NULL);
    bool moves = place != NULL && partition_group_moves(place);
    /* One that stays is looked at once more: a leader whose image was old may have begun something
     * else with it meanwhile. */
    bool may_differ = place != NULL && group->raft != NULL && group->leads;
    int32_t move = moves ? partition_group_move(place) : 0;
    group->move.told_ms = move == group->move.id ? group->move.told_ms : 0;
    group->move.is_new |= move != group->move.id;
    group->move.id = move;
    if ((moves || may_differ) && !list_contains(&group->move.link)) {
        list_push_back(&replicas->moving, &group->move.link);
    } else if (!moves && !may_differ) {
        group_move_end(group);
    }
    replicas_keep_time(replicas);
}

void group_move_end(struct group *group)
{
    list_unlink(&group->move.link);
}

/* ---- Members ------------------------------------------------------------------------------- */

uint8_t group_member_flags(const struct group *group, int32_t node)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        if (members[i].id == node) {
            return members[i].flags;
        }
    }
    return 0;
}

bool group_is_changing(const struct group *group)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    bool joint = false;
    for (size_t i = 0; i < count; i++) {
        joint = joint || (members[i].flags & RAFT_OLD_VOTER) != 0;
    }
    return joint || raft_members_index(group->raft) > raft_commit_index(group->raft);
}

/* Whether the members are the target, all of them voters, and nobody else. */
static bool is_there(const struct group *group, const struct partition_group *place)
{
    size_t count;
    int32_t target_count;
    const int32_t *target = partition_group_target(place, &target_count);
    raft_members(group->raft, &count);
    assert(count > 0 && target_count > 0);
    bool is_same = count == (size_t)target_count;
    for (int32_t i = 0; i < target_count && is_same; i++) {
        is_same = group_member_flags(group, target[i]) == RAFT_VOTER;
    }
    return is_same && !group_is_changing(group);
}

static void change(struct group *group, const struct raft_member *members, size_t count)
{
    assert(count > 0 && count <= RAFT_MEMBERS_MAX);
    group_step(group,
               &(struct raft_event){.kind = RAFT_EVENT_CHANGE_MEMBERS,
                                    .change = {.members = members, .count = count}});
}

/* The voters there are, and the others of the target as learners. True when that is already so. */
static bool has_learners(struct group *group, const int32_t *target, int32_t target_count)
{
    const struct partition_group *place = group_place(group);
    size_t now_count;
    size_t count = 0;
    struct raft_member wanted[2 * RAFT_MEMBERS_MAX];
    const struct raft_member *now = raft_members(group->raft, &now_count);
    for (size_t i = 0; i < now_count; i++) {
        if ((now[i].flags & RAFT_VOTER) != 0 || partition_group_was_on(place, now[i].id)) {
            wanted[count++] = now[i];
        }
    }
    bool is_same = true;
    for (int32_t i = 0; i < target_count; i++) {
        uint8_t flags = group_member_flags(group, target[i]);
        is_same = is_same && flags != 0;
        if (flags == 0 || (flags == RAFT_LEARNER && !partition_group_was_on(place, target[i]))) {
            wanted[count++] = (struct raft_member){.id = target[i], .flags = RAFT_LEARNER};
        }
    }
    is_same = is_same && count == now_count;
    assert(count >= (size_t)target_count);
    if (!is_same && count <= RAFT_MEMBERS_MAX) {
        change(group, wanted, count);
    }
    return is_same;
}

bool group_is_near(const struct group *group, int32_t node)
{
    struct raft_peer_info peer;
    return node == raft_id(group->raft) ||
           (raft_peer_info(group->raft, node, &peer) && peer.state == RAFT_PEER_REPLICATE &&
            (peer.recently_active || !raft_needs_ticks(group->raft)) &&
            (!peer.withdrawn || planted(PLANT_VOTER_HELD_BACK)) &&
            peers_is_alive(group->shard->broker, node) &&
            peer.match_index + NEAR_ENTRIES >= raft_commit_index(group->raft));
}

bool group_move_is_unknown(const struct group *group, const struct raft_message *message)
{
    bool is_answer = message->kind == RAFT_APPEND_REPLY || message->kind == RAFT_HEARTBEAT_REPLY;
    return is_answer && message->note != group->move.id &&
           (group_member_flags(group, message->from) & RAFT_VOTER) == 0 &&
           !planted(PLANT_EARLIER_STAY_COUNTS);
}

/* A learner whose image was as old as this leader's has responded without knowing this move. */
static void probe_newcomers(struct group *group, const int32_t *target, int32_t target_count)
{
    for (int32_t i = 0; i < target_count && group->leads; i++) {
        if (group_member_flags(group, target[i]) == RAFT_LEARNER &&
            !partition_group_was_on(group_place(group), target[i])) {
            group_step(group,
                       &(struct raft_event){.kind = RAFT_EVENT_PEER_LOST, .node = target[i]});
        }
    }
    group->move.is_new = false;
}

static void take_step(struct group *group)
{
    const struct partition_group *place = group_place(group);
    struct raft_member voters[RAFT_MEMBERS_MAX];
    int32_t target_count;
    assert(place != NULL);
    const int32_t *target = partition_group_target(place, &target_count);
    if (group->move.is_new) {
        probe_newcomers(group, target, target_count);
    }
    if (group->leads && !move_epoch_is_current(group)) {
        move_epoch_propose(group);
        return;
    }
    if (group->leads && !group_is_changing(group) && voters_adjust(group, place)) {
        return;
    }
    if (!partition_group_moves(place) && (!group->leads || is_there(group, place))) {
        group_move_end(group);
        return;
    }
    if (!group->leads || !group_is_online(group) || group_is_changing(group) ||
        target_count > RAFT_MEMBERS_MAX || is_there(group, place) ||
        !has_learners(group, target, target_count)) {
        return;
    }
    bool all_near = true;
    bool stays = false;
    for (int32_t i = 0; i < target_count; i++) {
        voters[i] = (struct raft_member){.id = target[i], .flags = RAFT_VOTER};
        all_near = all_near && voters_admit(group, target[i]);
        stays |= target[i] == raft_id(group->raft);
    }
    if (all_near && move_epoch_allows_target(group) && (stays || planned_transfer_prepare(group))) {
        change(group, voters, (size_t)target_count);
    }
}

void group_moves_tick(struct replicas *replicas, uint64_t now_ms)
{
    struct list_link *link = list_first(&replicas->moving);
    move_epoch_tick(replicas, now_ms);
    while (link != NULL) {
        struct list_link *next = list_next(&replicas->moving, link);
        take_step(container_of(link, struct group, move.link));
        link = next;
    }
}

void replicas_completed_moves(struct replicas *replicas, uint64_t now_ms, struct buffer *moves)
{
    struct list_link *link = list_first(&replicas->moving);
    for (; link != NULL; link = list_next(&replicas->moving, link)) {
        struct group *group = container_of(link, struct group, move.link);
        const struct partition_group *place = group_place(group);
        assert(place != NULL);
        if (!group->leads || now_ms - group->move.told_ms < TELL_EVERY_MS) {
            continue;
        }
        if (group->move_epoch.applied > place->move_epoch) {
            group->move.told_ms = now_ms;
            const struct peer_moved_request_move ahead = {.topic_id = group->topic->id,
                                                          .group = (int64_t)group->id,
                                                          .log_epoch = group->move_epoch.applied};
            buffer_append(moves, &ahead, sizeof ahead);
        } else if (partition_group_moves(place) && move_epoch_is_current(group) &&
                   (is_there(group, place) || planted(PLANT_MOVE_ENDED_EARLY))) {
            group->move.told_ms = now_ms;
            const struct peer_moved_request_move done = {.topic_id = group->topic->id,
                                                         .group = (int64_t)group->id,
                                                         .move_id = partition_group_move(place)};
            log_debug("replica", "The reassignment of %s is complete; notifying the active "
                      "controller.", GROUP_LABEL(group));
            buffer_append(moves, &done, sizeof done);
        }
    }
}

/* ---- Who leads ----------------------------------------------------------------------------- */

int16_t group_hand_to(struct group *group, int32_t node)
{
    int16_t error = group_error(group);
    if (error != KAFKA_NONE || node == raft_id(group->raft)) {
        return error;
    }
    if (group_member_flags(group, node) != RAFT_VOTER || !group_is_near(group, node)) {
        return KAFKA_PREFERRED_LEADER_NOT_AVAILABLE;
    }
    log_debug("replica", "Transferring the leadership of %s to node %d.", GROUP_LABEL(group), node);
    planned_transfer_start(group, node);
    return KAFKA_NONE;
}

/* The replica that should lead the group and is there; RAFT_NO_NODE when that is this one, or there
 * is none. */
static int32_t heir_of(const struct group *group)
{
    const struct partition_group *place = group_place(group);
    if (!group->leads || place == NULL || partition_group_moves(place)) {
        return RAFT_NO_NODE;
    }
    int32_t node = leader_preferred(group->shard->metadata->cluster, group->topic, place);
    return node != raft_id(group->raft) && leadership_may_return(group, node) ? node : RAFT_NO_NODE;
}

void group_balance_tick(struct replicas *replicas, uint64_t now_ms)
{
    const struct broker *broker = replicas->shard->broker;
    const struct config *config = broker->config;
    if (!broker->in_cluster || now_ms < replicas->next_balance_ms) {
        return;
    }
    int64_t every_s = config_long(config, CONFIG_LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS);
    bool is_first = replicas->next_balance_ms == 0;
    bool is_on = config_bool(config, CONFIG_AUTO_LEADER_REBALANCE_ENABLE);
    int handed = 0;
    assert(every_s >= 1);
    replicas->next_balance_ms = now_ms + (uint64_t)every_s * 1000;
    if (is_first || !is_on || atomic_load(&broker->stopping)) {
        return;
    }
    struct group *group = replicas->groups;
    for (; group != NULL && handed < LEADERSHIP_MAX_TRANSFERS; group = group->by_id.next) {
        int32_t heir = heir_of(group);
        if (heir != RAFT_NO_NODE && group_hand_to(group, heir) == KAFKA_NONE) {
            handed++;
        }
    }
    if (handed == LEADERSHIP_MAX_TRANSFERS) {
        replicas->next_balance_ms = now_ms + BALANCE_AGAIN_MS;
    }
    if (handed > 0) {
        log_info("replica", "Transferring the leadership of %d partition groups to their preferred "
                 "leaders.", handed);
    }
}

void group_leave_tick(struct replicas *replicas, uint64_t now_ms)
{
    const struct broker *broker = replicas->shard->broker;
    if (!replicas->is_struck_off || now_ms < replicas->next_leave_ms ||
        atomic_load(&broker->stopping)) {
        return;
    }
    if (replicas->shard->number == 0) {
        problem_note(
            PROBLEM_BROKER_UNREGISTERED, ABOUT(.subject = VIEW_LITERAL("registration")),
            "Broker %d was unregistered, and transfers all its leaderships to other brokers.",
            broker->node_id);
    }
    replicas->next_leave_ms = now_ms + LEAVE_AGAIN_MS;
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        if (group->leads && group_place(group) != NULL && group_is_replicated(group)) {
            planned_transfer_start(group, RAFT_NO_NODE);
        }
    }
}

/* A new voter is reported once the configuration after the joint one is committed. Until then an
 * election may need a majority of the old voters, so the quorum tolerates no additional failure. */
bool group_is_promoting(const struct group *group, int32_t node)
{
    if (!group_is_changing(group) || node == raft_id(group->raft)) {
        return false;
    }
    uint8_t voter = RAFT_VOTER;
    uint8_t applied = 0;
    for (uint32_t i = 0; i < group->members.count; i++) {
        voter = (group->members.items[i].flags & RAFT_OLD_VOTER) != 0 ? RAFT_OLD_VOTER : voter;
        applied = group->members.items[i].id == node ? group->members.items[i].flags : applied;
    }
    return (applied & voter) == 0;
}
