/* One look at all brokers each tick while this node leads, and at most one command under way. When
 * leadership is new, everybody counts as heard just now. Cannot fail: a command that does not come
 * through is found missing at the next look. */
#include "broker/quorum/fencing.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/controller/controller.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peers.h"
#include "broker/peer/routes/reach.h"
#include "broker/replica/machine.h"
#include "broker/replica/status.h"
#include "messages/errors.h"

enum { LOOK_EVERY_MS = 100 };

void fencing_init(struct fencing *fencing)
{
    *fencing = (struct fencing){0};
}

void fencing_free(struct fencing *fencing)
{
    free(fencing->heard);
    *fencing = (struct fencing){0};
}

static struct broker_heard *find_heard(struct fencing *fencing, int32_t node, uint64_t now_ms)
{
    for (int i = 0; i < fencing->heard_count; i++) {
        if (fencing->heard[i].node == node) {
            return &fencing->heard[i];
        }
    }
    fencing->heard = memory_resize(fencing->heard, (size_t)fencing->heard_count + 1,
                                   sizeof *fencing->heard);
    fencing->heard[fencing->heard_count] = (struct broker_heard){node, now_ms, now_ms};
    return &fencing->heard[fencing->heard_count++];
}

static void run(struct metadata_command *command, struct image *image,
                struct record_list *records)
{
    struct fencing *fencing = container_of(command, struct fencing, command);
    const struct controller controller = {image};
    controller_fence_broker(&controller, fencing->node, fencing->fence, records);
}

static void ended(struct metadata_command *command, int16_t error)
{
    struct fencing *fencing = container_of(command, struct fencing, command);
    fencing->is_under_way = false;
    if (error == KAFKA_NONE) {
        log_info("cluster", "Broker %d %s.", fencing->node, fencing->outcome);
    }
}

static void change(struct metadata_log *log, int32_t node, bool fence, const char *outcome)
{
    struct fencing *fencing = &log->fencing;
    assert(!fencing->is_under_way);
    fencing->is_under_way = true;
    fencing->node = node;
    fencing->fence = fence;
    fencing->outcome = outcome;
    fencing->command = (struct metadata_command){.run = run, .done = ended};
    metadata_submit(&log->broker->shards[0], &fencing->command);
}

/* A node with both roles dials brokers, and only another broker can relay that. Without a route, it
 * transfers leadership to a controller-only voter, which never does so in turn. */
static void yield_if_cut_off(struct metadata_log *log, int32_t node, uint64_t now_ms)
{
    size_t count;
    const struct raft_member *members = raft_members(group_raft(log->group), &count);
    if (config_is_controller_only(log->broker->config) ||
        liveness_known_ms(liveness_find(log->broker->liveness, node), now_ms) < LIVENESS_GONE_MS) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        int32_t voter = members[i].id;
        if (members[i].flags == RAFT_VOTER &&
            reach_is_only_from(group_status(log->group).shard, voter, node) &&
            group_is_near(log->group, voter)) {
            log_info("cluster", "No route to broker %d; transferring the leadership of the "
                     "metadata log to node %d.", node, voter);
            group_step(log->group,
                       &(struct raft_event){.kind = RAFT_EVENT_TRANSFER, .node = voter});
            return;
        }
    }
}

enum following { FOLLOWING_STUCK, FOLLOWING_ADVANCES, FOLLOWING_CURRENT };

/* Raft knows what a broker has stored. One that does not apply it responds as a withdrawn replica
 * (replica/leadership/metadata_lag.h), and so does one whose catch-up is stuck. An offline replica
 * does not respond. */
static enum following following_of(const struct metadata_log *log, struct broker_heard *heard,
                                   uint64_t now_ms)
{
    struct raft_peer_info peer;
    if (heard->node == log->broker->node_id) {
        bool lags = replicas_metadata_lags(log->broker->shards[0].replicas);
        return lags ? FOLLOWING_STUCK : FOLLOWING_CURRENT;
    }
    if (!raft_peer_info(group_raft(log->group), heard->node, &peer)) {
        return FOLLOWING_CURRENT; /* it is about to become a learner */
    }
    bool is_current = peer.match_index >= heard->commit_index;
    bool advances = peer.match_index > heard->match_index ||
                    (peer.state == RAFT_PEER_SNAPSHOT && peer.recently_active);
    heard->match_index = peer.match_index;
    heard->commit_index = raft_commit_index(group_raft(log->group));
    if (peer.match_index >= heard->goal.index) {
        lag_goal_advance(&heard->goal, log->broker->config, heard->commit_index, now_ms);
    }
    advances = advances && !heard->goal.is_late;
    if (peer.withdrawn || !peer.recently_active || (!is_current && !advances)) {
        return FOLLOWING_STUCK;
    }
    return is_current ? FOLLOWING_CURRENT : FOLLOWING_ADVANCES;
}

static void look_at(struct metadata_log *log, const struct register_broker_record *broker,
                    uint64_t now_ms)
{
    struct fencing *fencing = &log->fencing;
    uint64_t timeout_ms =
        (uint64_t)config_int(log->broker->config, CONFIG_BROKER_SESSION_TIMEOUT_MS);
    struct broker_heard *heard = find_heard(fencing, broker->broker_id, now_ms);
    /* A broker that only sends learns of no leader and no metadata change. */
    bool is_alive = reach_is_mutual(group_status(log->group).shard, broker->broker_id);
    heard->at_ms = is_alive ? now_ms : heard->at_ms;
    enum following following = following_of(log, heard, now_ms);
    if (!is_alive || following != FOLLOWING_STUCK) {
        heard->followed_ms = now_ms;
    }
    if (fencing->is_under_way) {
        return;
    }
    bool is_back =
        is_alive && following == FOLLOWING_CURRENT && !planted(PLANT_UNFENCING_FORGOTTEN);
    if (is_back && broker->fenced && !broker->in_controlled_shutdown) {
        change(log, broker->broker_id, false, "is unfenced: it is reachable and has caught up");
    } else if (!is_alive && !broker->fenced && now_ms - heard->at_ms >= timeout_ms &&
               !planted(PLANT_FENCING_FORGOTTEN)) {
        change(log, broker->broker_id, true,
               peers_is_alive(log->broker, broker->broker_id)
                   ? "is fenced: it accepted no connection for broker.session.timeout.ms"
                   : "is fenced: no heartbeat for broker.session.timeout.ms");
    } else if (!broker->fenced && now_ms - heard->followed_ms >= timeout_ms &&
               now_ms - heard->followed_ms >= METADATA_LAG_MS) {
        change(log, broker->broker_id, true,
               "is fenced: its metadata has lagged for broker.session.timeout.ms");
    }
}

void fencing_tick(struct metadata_log *log, uint64_t now_ms)
{
    struct fencing *fencing = &log->fencing;
    bool leads = log->group != NULL && log->announced && group_error(log->group) == KAFKA_NONE;
    if (!leads || !log->broker->in_cluster) {
        fencing->heard_count = 0;
        return;
    }
    if (now_ms < fencing->next_look_ms) {
        return;
    }
    fencing->next_look_ms = now_ms + LOOK_EVERY_MS;
    for (int i = 0; i < image_broker_count(log->image); i++) {
        look_at(log, image_broker(log->image, i), now_ms);
        yield_if_cut_off(log, image_broker(log->image, i)->broker_id, now_ms);
    }
}
