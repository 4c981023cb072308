/* An array beside the group while it is led here. What a replica has is held against a goal: what
 * the leader had when the replica was last seen to have everything, or for one that lags what was
 * committed a tick ago. Nothing can fail. */
#include "broker/replica/core/in_sync.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/metadata/cluster_image.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/peer/lag.h"
#include "broker/peer/peers.h"
#include "broker/peer/routes/reach.h"
#include "io/clock.h"

struct replica_sync {
    int32_t node;
    bool lags;
    bool is_awaited;             /* keeps up by the word of the leader before, not shown yet */
    bool is_absent;              /* it has sent PeerConfirm, and no Raft response since */
    uint64_t goal;               /* index that it has to reach */
    uint64_t had_ms;             /* when it had everything, or if it lags, when the goal was set */
};

struct in_sync {
    uint64_t lag;                /* as told */
    uint64_t began_ms;
    int32_t count;
    struct replica_sync replicas[];
};

static bool is_voter(const struct group *group, int32_t node)
{
    struct raft_peer_info peer;
    return raft_peer_info(group->raft, node, &peer) && (peer.flags & RAFT_VOTER) != 0;
}

static uint64_t lag_now(const struct group *group, const struct partition_group *place)
{
    const struct in_sync *in_sync = group->in_sync;
    uint64_t lag = lag_untold(place);
    assert(in_sync->count == place->replica_count);
    for (int32_t i = 0; i < in_sync->count; i++) {
        lag = lag_with(lag, i, in_sync->replicas[i].lags);
    }
    return lag;
}

static void take_over(const struct group *group, const struct in_sync *before,
                      struct replica_sync *replica)
{
    for (int32_t i = 0; i < before->count; i++) {
        if (before->replicas[i].node == replica->node) {
            *replica = before->replicas[i];
            return;
        }
    }
    assert(group->in_sync == before);
}

/* A deposed leader may have heard of its successor's ISR before it steps down. */
static void cache_lag(const struct group *group, uint64_t lag)
{
    struct directory *directory = group->shard->broker->directory;
    if (directory_get(directory, group->id).epoch <= (int64_t)raft_term(group->raft)) {
        directory_set_lag(directory, group->id, lag);
    }
}

/* For the replicas that the image names; what is known of those that stay is kept. */
static void make(struct group *group, const struct partition_group *place)
{
    struct broker *broker = group->shard->broker;
    struct in_sync *before = group->in_sync;
    size_t count = (size_t)place->replica_count;
    struct in_sync *made =
        memory_new_zero(1, sizeof *made + count * sizeof made->replicas[0]);
    uint64_t told = lag_of(directory_lag(broker->directory, group->id), place);
    uint64_t now_ms = clock_monotonic_ms();
    made->count = place->replica_count;
    made->began_ms = before != NULL ? before->began_ms : now_ms;
    for (int32_t i = 0; i < made->count; i++) {
        struct replica_sync *replica = &made->replicas[i];
        int32_t node = place->replicas[i];
        bool is_self = node == broker->node_id;
        bool lags = !is_self && (lag_has(told, i) || !peers_is_alive(broker, node) ||
                                 !is_voter(group, node));
        *replica = (struct replica_sync){.node = node,
                                         .lags = lags,
                                         .is_awaited = !lags && !is_self,
                                         .goal = raft_commit_index(group->raft),
                                         .had_ms = now_ms};
        if (before != NULL) {
            take_over(group, before, replica);
        }
    }
    free(before);
    group->in_sync = made;
    made->lag = lag_now(group, place);
    cache_lag(group, made->lag);
}

/* The replicas that `lag` does not mark. */
static struct in_sync_text text_of(const struct group *group, uint64_t lag)
{
    const struct partition_group *place = group_place(group);
    struct in_sync_text isr = {""};
    size_t length = 0;
    int32_t count = place != NULL ? place->replica_count : 0;
    for (int32_t i = 0; i < count && length < sizeof isr.text; i++) {
        if (!lag_has(lag, i)) {
            length += (size_t)snprintf(isr.text + length, sizeof isr.text - length, "%s%d",
                                       length > 0 ? "," : "", place->replicas[i]);
        }
    }
    return isr;
}

struct in_sync_text in_sync_text(const struct group *group)
{
    return text_of(group, in_sync_lag(group));
}

static void tell(const struct group *group)
{
    peers_tell_leader(group->shard, group->id, (int32_t)raft_term(group->raft),
                      in_sync_lag(group));
}

void in_sync_begin(struct group *group)
{
    const struct partition_group *place = group_place(group);
    assert(group->leads && group->in_sync == NULL);
    if (place != NULL && place->replica_count > 1) {
        make(group, place);
    }
}

void in_sync_end(struct group *group)
{
    free(group->in_sync);
    group->in_sync = NULL;
}

/* One that keeps up has, within the time, all that the leader had. */
static void look_at_good(const struct group *group, struct replica_sync *replica,
                         const struct raft_peer_info *peer, uint64_t now_ms)
{
    if (peer->match_index >= replica->goal) {
        replica->goal = raft_last_index(group->raft);
        replica->had_ms = now_ms;
    } else if (now_ms - replica->had_ms > group->shard->replicas->lag_ms) {
        replica->lags = true;
    }
}

/* The word of the leader before counts until the replica has shown itself, or was to have. */
static void look_at_awaited(const struct group *group, struct replica_sync *replica,
                            const struct raft_peer_info *peer, uint64_t now_ms)
{
    if (peer->state == RAFT_PEER_REPLICATE && peer->match_index >= replica->goal) {
        replica->is_awaited = false;
        look_at_good(group, replica, peer, now_ms);
    } else if (now_ms - group->in_sync->began_ms >= IN_SYNC_AWAIT_MS) {
        replica->is_awaited = false;
        replica->lags = true;
    }
}

static void look_at_lagging(const struct group *group, struct replica_sync *replica,
                            const struct raft_peer_info *peer, uint64_t now_ms)
{
    bool is_back = !replica->is_absent && peer->state == RAFT_PEER_REPLICATE &&
                   peer->match_index >= replica->goal &&
                   peers_is_alive(group->shard->broker, replica->node) && !group_is_changing(group);
    if (is_back && !planted(PLANT_LAG_KEPT)) {
        replica->lags = false;
        replica->goal = raft_last_index(group->raft);
        replica->had_ms = now_ms;
    } else if (now_ms - replica->had_ms >=
               2 * (uint64_t)peers_round_trip_ms(group->shard, replica->node)) {
        /* A distant follower of a busy leader never has what was committed only a tick ago. */
        replica->goal = raft_commit_index(group->raft);
        replica->had_ms = now_ms;
    }
}

static void look_at(const struct group *group, struct replica_sync *replica, uint64_t now_ms)
{
    struct raft_peer_info peer;
    if (replica->node == raft_id(group->raft)) {
        return;
    }
    bool is_here = raft_peer_info(group->raft, replica->node, &peer) &&
                   (peer.flags & RAFT_VOTER) != 0 && peer.state != RAFT_PEER_SNAPSHOT;
    if (!is_here) {
        replica->lags = true;
        replica->is_awaited = false;
        replica->goal = raft_commit_index(group->raft);
    } else if (replica->lags) {
        look_at_lagging(group, replica, &peer, now_ms);
    } else if (replica->is_awaited) {
        look_at_awaited(group, replica, &peer, now_ms);
    } else {
        look_at_good(group, replica, &peer, now_ms);
    }
}

static void changed(struct group *group, const char *reason)
{
    struct in_sync *in_sync = group->in_sync;
    uint64_t lag = lag_now(group, group_place(group));
    if (lag != in_sync->lag) {
        log_event(LOG_EVENT_ISR, "replica", "The ISR of %s changed from %s to %s: %s.",
                  GROUP_LABEL(group), in_sync_text(group).text, text_of(group, lag).text, reason);
        struct shard_counters *counters = &group->shard->counters;
        counters->isr_shrinks += (lag & ~in_sync->lag) != 0 ? (uint64_t)group->partition_count : 0;
        counters->isr_expands += (in_sync->lag & ~lag) != 0 ? (uint64_t)group->partition_count : 0;
        in_sync->lag = lag;
        cache_lag(group, lag);
        tell(group);
    }
}

void in_sync_tick(struct group *group, uint64_t now_ms)
{
    struct in_sync *in_sync = group->in_sync;
    bool any = false;
    bool shrank = false;
    for (int32_t i = 0; in_sync != NULL && i < in_sync->count; i++) {
        bool lagged = in_sync->replicas[i].lags;
        look_at(group, &in_sync->replicas[i], now_ms);
        any = any || in_sync->replicas[i].lags != lagged;
        shrank = shrank || (in_sync->replicas[i].lags && !lagged);
    }
    if (any) {
        changed(group, shrank ? "a follower fell behind" : "a follower caught up");
    }
}

void in_sync_replicas_changed(struct group *group)
{
    const struct partition_group *place = group_place(group);
    if (!group->leads || place == NULL) {
        return;
    }
    uint64_t before = in_sync_lag(group);
    if (place->replica_count > 1) {
        make(group, place);
        in_sync_tick(group, clock_monotonic_ms()); /* a group at rest has none */
    } else {
        in_sync_end(group);
    }
    if (in_sync_lag(group) != before) {
        log_event(LOG_EVENT_ISR, "replica", "The ISR of %s is now %s: its replicas were "
                  "reassigned.", GROUP_LABEL(group), in_sync_text(group).text);
        tell(group);
    }
}

void in_sync_remove(struct group *group, int32_t node, const char *reason)
{
    struct in_sync *in_sync = group->in_sync;
    assert(node != raft_id(group->raft));
    for (int32_t i = 0; in_sync != NULL && i < in_sync->count; i++) {
        struct replica_sync *replica = &in_sync->replicas[i];
        if (replica->node == node && !replica->lags) {
            replica->lags = true;
            replica->is_awaited = false;
            replica->goal = raft_commit_index(group->raft);
            changed(group, reason);
        }
    }
}

static struct replica_sync *find_follower(const struct group *group, int32_t node)
{
    struct in_sync *in_sync = node != raft_id(group->raft) ? group->in_sync : NULL;
    for (int32_t i = 0; in_sync != NULL && i < in_sync->count; i++) {
        if (in_sync->replicas[i].node == node) {
            return &in_sync->replicas[i];
        }
    }
    return NULL;
}

void in_sync_note_absent(struct group *group, int32_t node)
{
    struct replica_sync *replica = find_follower(group, node);
    if (replica != NULL) {
        replica->is_absent = true;
        in_sync_remove(group, node, "a follower is offline or recovering");
    }
}

/* The response may have let the group quiesce, and then no tick follows. */
void in_sync_note_response(struct group *group, const struct raft_message *message)
{
    bool is_response = message->kind == RAFT_APPEND_REPLY || message->kind == RAFT_HEARTBEAT_REPLY;
    struct replica_sync *replica = is_response ? find_follower(group, message->from) : NULL;
    if (replica != NULL && replica->is_absent) {
        replica->is_absent = false;
        in_sync_tick(group, clock_monotonic_ms());
    }
}

uint64_t in_sync_lag(const struct group *group)
{
    return group->in_sync != NULL ? group->in_sync->lag : 0;
}

bool in_sync_is_online(const struct shard *shard, int32_t node)
{
    if (node == shard->broker->node_id) {
        return true;
    }
    const struct cluster_broker *found = cluster_image_find(shard->metadata->cluster, node);
    return found != NULL && !found->is_fenced && reach_is_serving(shard->broker, node);
}

static int32_t voter_count(const struct group *group)
{
    size_t count;
    int32_t voters = 0;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        voters += (members[i].flags & RAFT_VOTER) != 0 ? 1 : 0;
    }
    return voters;
}

int32_t in_sync_copies(const struct group *group, int32_t least)
{
    int32_t voters = least > 1 ? voter_count(group) : 0;
    int32_t copies = least < voters ? least : voters;
    assert(least <= 1 || voters > 0);
    return copies > voters / 2 + 1 && !planted(PLANT_COPIES_NOT_AWAITED) ? copies : 0;
}

/* During a reassignment, the lower one. */
static int32_t replication_factor(const struct group *group)
{
    int32_t original = 1;
    int32_t target = 1;
    const struct partition_group *place = group_place(group);
    if (place != NULL) {
        partition_group_original(place, &original);
        partition_group_target(place, &target);
    }
    return original < target ? original : target;
}

bool in_sync_has(const struct group *group, int32_t least)
{
    const struct in_sync *in_sync = group->in_sync;
    int32_t found = in_sync == NULL ? 1 : 0; /* alone */
    assert(group->leads && least > 0);
    for (int32_t i = 0; in_sync != NULL && i < in_sync->count && found < least; i++) {
        const struct replica_sync *replica = &in_sync->replicas[i];
        found += !replica->lags && in_sync_is_online(group->shard, replica->node) ? 1 : 0;
    }
    return found >= least || (found >= voter_count(group) && found >= replication_factor(group));
}
