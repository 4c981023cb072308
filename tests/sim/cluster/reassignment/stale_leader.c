/* Three controllers, six brokers and one partition. In each round:
 *
 * 1. The partition is reassigned, and a zone of brokers is cut off, before that or while it moves.
 * 2. The reassignment is cancelled, replaced, requested again or left to end.
 * 3. The controllers stop, and the links return. The zone now has stale metadata.
 * 4. Leaders are paused, or transfer their leadership to the zone, while the producer goes on.
 * 5. Brokers crash or lose a journal, and the controllers return. Followers may hear them late.
 *
 * No acknowledged record may be lost, and the partition must end on the last target alone. One of
 * three clusters starts at format level 8, which has no reassignment epochs. */
#include "tests/sim/cluster/reassignment/stale_leader.h"

#include <inttypes.h>
#include <string.h>

#include "broker/metadata/move_record.h"
#include "broker/peer/liveness.h"
#include "broker/replica/core/shard_replicas.h"
#include "messages/alter_partition_reassignments.h"
#include "messages/errors.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/journals.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

enum { CONTROLLERS = 3, BROKERS = 6, NODES = CONTROLLERS + BROKERS, MAX_REPLICAS = 3 };

static struct {
    struct contents acked;
    struct caller admin;
    bool is_in_zone[NODES + 1];
    bool repeats;         /* a cancelled reassignment is requested again */
    bool lacks_epochs;    /* as reassignments that were stored below format level 9 */
    bool has_old_leaders; /* which promote without a controller, as in logs of release 0.5.0 */
} state;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_move_record_add(struct record_list *records, struct uuid topic_id,
                            const struct partition_group *group);
void __wrap_move_record_add(struct record_list *records, struct uuid topic_id,
                            const struct partition_group *group);

void __wrap_move_record_add(struct record_list *records, struct uuid topic_id,
                            const struct partition_group *group)
{
    struct partition_group stored = *group;
    stored.move_epoch = state.lacks_epochs ? 0 : group->move_epoch;
    __real_move_record_add(records, topic_id, &stored);
}

bool __real_move_epoch_allows_target(const struct group *group);
bool __wrap_move_epoch_allows_target(const struct group *group);

bool __wrap_move_epoch_allows_target(const struct group *group)
{
    return state.has_old_leaders || __real_move_epoch_allows_target(group);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void acknowledged(int64_t offset)
{
    world_require(offset < MAX_RECORDS && state.acked.serials[offset] == 0,
                  "offset %" PRId64 " is acknowledged twice", offset);
    state.acked.serials[offset] = scenario.serial;
}

static struct sim_node *any_broker(void)
{
    return &cluster.nodes[CONTROLLERS + world_random(BROKERS)];
}

/* Null while the node is down or starting. */
static const struct partition_group *assignment_on(const struct sim_node *node)
{
    if (node->broker == NULL) {
        return NULL;
    }
    const struct topic_image *topic =
        metadata_topic(node->broker->shards[0].metadata, VIEW_LITERAL(TOPIC));
    return topic != NULL ? topic_image_group(topic, 0) : NULL;
}

static void run_for_ms(uint64_t ms)
{
    uint64_t until_ns = world.now_ns + ms * MS_NS;
    while (world_next(until_ns)) {
    }
}

/* Unlike scenario_work, it moves no leadership. */
static void produce_for(uint64_t steps)
{
    for (; steps > 0; steps--) {
        const struct sim_node *leader = scenario_leader_of(0);
        if (leader != NULL && !caller_waits(&scenario.caller)) {
            scenario_produce(0, leader);
        }
        scenario_step();
    }
}

/* The operator ------------------------------------------------------------------------------ */

static void ignore(void *owner, const void *response)
{
    (void)owner, (void)response;
}

/* A null target cancels. The request goes to a broker outside the zone. */
static void reassign(int32_t *target)
{
    struct alter_partition_reassignments_request_reassignable_partition part = {
        .replicas = target, .replicas_count = target != NULL ? scenario.replication_factor : -1};
    struct alter_partition_reassignments_request_reassignable_topic topic = {
        .name = VIEW_LITERAL(TOPIC), .partitions = &part, .partitions_count = 1};
    const struct alter_partition_reassignments_request request = {.timeout_ms = 1000,
                                                                  .allow_replication_factor_change =
                                                                      true,
                                                                  .topics = &topic,
                                                                  .topics_count = 1};
    const struct sim_node *node = any_broker();
    while (state.is_in_zone[node->id]) {
        node = any_broker();
    }
    world_say("the reassignment is %s", target != NULL ? "requested" : "cancelled");
    caller_ask(&state.admin, node->id, API_ALTER_PARTITION_REASSIGNMENTS, 0, &request, ignore);
}

/* All brokers in a random order, with `avoids` the present replicas last. */
static void draw_target(int32_t target[BROKERS], bool avoids)
{
    const struct partition_group *place = assignment_on(&cluster.nodes[0]);
    for (int count = 0; count < BROKERS;) {
        int32_t id = any_broker()->id;
        bool is_fit =
            !avoids || count >= BROKERS - place->replica_count || !partition_group_has(place, id);
        for (int i = 0; i < count; i++) {
            is_fit = is_fit && target[i] != id;
        }
        target[count] = id;
        count += is_fit ? 1 : 0;
    }
}

/* The faults -------------------------------------------------------------------------------- */

/* The zone has one of the replicas, in some rounds two, and with `has_target` the new ones. */
static void cut_off_zone(const int32_t replicas[MAX_REPLICAS], const int32_t *target,
                         bool has_target)
{
    for (int i = 0; i < scenario.replication_factor; i++) {
        state.is_in_zone[target[i]] = has_target;
    }
    for (int i = 0; i < scenario.replication_factor; i++) {
        state.is_in_zone[replicas[i]] = false;
    }
    uint64_t first = world_random((uint64_t)scenario.replication_factor);
    state.is_in_zone[replicas[first]] = true;
    if (world_chance(4)) {
        state.is_in_zone[replicas[(first + 1) % (uint64_t)scenario.replication_factor]] = true;
    }
    for (int one = 1; one <= NODES; one++) {
        if (state.is_in_zone[one]) {
            world_say("node %d is in the zone that is cut off", one);
        }
        for (int other = 1; other <= NODES; other++) {
            network.cut[one][other] = state.is_in_zone[one] != state.is_in_zone[other];
        }
    }
}

static void await_reassignment(void)
{
    for (int ms = 0, informed = 0; informed < BROKERS && ms < 1000; ms += 2) {
        run_for_ms(2);
        informed = 0;
        for (int i = CONTROLLERS; i < NODES; i++) {
            const struct partition_group *place = assignment_on(&cluster.nodes[i]);
            informed += place != NULL && partition_group_moves(place);
        }
    }
    run_for_ms(world_chance(2) ? 0 : world_random(300));
}

static void reassign_behind_zone(void)
{
    int32_t replicas[MAX_REPLICAS];
    int32_t target[BROKERS];
    memcpy(replicas, assignment_on(&cluster.nodes[0])->replicas,
           (size_t)scenario.replication_factor * sizeof *replicas);
    draw_target(target, world_chance(2));
    if (world_chance(4)) {
        cut_off_zone(replicas, target, false);
        produce_for(world_random(30));
        reassign(target);
    } else {
        reassign(target);
        await_reassignment();
        cut_off_zone(replicas, target, true);
        produce_for(world_random(30));
        if (state.repeats) {
            reassign(NULL);
            while (caller_waits(&state.admin)) {
                produce_for(1);
            }
            reassign(target);
        } else {
            draw_target(target, false);
            reassign(world_chance(4) ? target : NULL);
        }
    }
    produce_for(world_chance(4) ? 2 : 50 + world_random(100));
}

/* They lose power, or the zone would get the metadata that is still in their links. */
static void stop_controllers(void)
{
    for (int i = 0; i < CONTROLLERS; i++) {
        node_kill(&cluster.nodes[i], true);
    }
    network_heal();
}

static void favour_zone(void)
{
    struct sim_node *leader = scenario_leader_of(0);
    struct sim_node *heir = any_broker();
    if (leader == NULL || state.is_in_zone[leader->id]) {
        return;
    }
    if (world_chance(3)) {
        node_pause(leader, true);
        produce_for(10 + world_random(40));
        node_pause(leader, false);
        return;
    }
    struct group *group = scenario_replica_on(leader, 0)->group;
    for (int i = 0; i < BROKERS * 4; i++) {
        if (!state.is_in_zone[heir->id] || group_member_flags(group, heir->id) != RAFT_VOTER) {
            heir = any_broker();
        }
    }
    node_enter_place(leader->id);
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_TRANSFER, .node = heir->id});
    node_leave_place(leader->id);
}

/* Only three voters outlive the loss of one copy. A grant may have left a single one. */
static void crash_brokers(void)
{
    struct sim_node *unlucky = any_broker();
    if (scenario.replication_factor == MAX_REPLICAS && world_chance(2) && unlucky->broker != NULL) {
        if (!journals_lose(unlucky, false)) {
            node_kill(unlucky, false);
            node_lose_disk(unlucky);
        }
        node_start(unlucky);
    }
    for (int i = CONTROLLERS; i < NODES; i++) {
        if (&cluster.nodes[i] != unlucky && !world_chance(3) && cluster.nodes[i].broker != NULL) {
            scenario_checkpoint(&cluster.nodes[i]);
            run_for_ms(world_random(20));
            node_kill(&cluster.nodes[i], world_chance(2));
            node_start(&cluster.nodes[i]);
        }
    }
}

/* The leader then learns of the second reassignment before its learners know of the first's end. */
static void delay_followers(void)
{
    for (int i = CONTROLLERS; i < NODES; i++) {
        if (state.is_in_zone[cluster.nodes[i].id] && &cluster.nodes[i] != scenario_leader_of(0)) {
            lateness_begin(&cluster.nodes[i], LATE_ROUNDS, world_chance(2), world_random(5000));
        }
    }
}

/* The end of a round ------------------------------------------------------------------------ */

static bool is_settled(void)
{
    bool is_settled = !caller_waits(&state.admin);
    for (int i = 0; i < NODES; i++) {
        const struct partition_group *place = assignment_on(&cluster.nodes[i]);
        is_settled = is_settled && place != NULL && !partition_group_moves(place);
    }
    return is_settled;
}

static void check_replicas_have_all(void)
{
    static struct contents own;
    for (int i = CONTROLLERS; i < NODES; i++) {
        const struct sim_node *node = &cluster.nodes[i];
        const struct partition *replica = scenario_replica_on(node, 0);
        const struct partition_group *place = assignment_on(node);
        world_require((replica != NULL) == partition_group_has(place, node->id),
                      "node %d differs from the assignment", node->id);
        if (replica == NULL) {
            continue;
        }
        world_require(group_member_flags(replica->group, node->id) == RAFT_VOTER &&
                          replica->group->move_epoch.applied == place->move_epoch,
                      "node %d is no voter, or has the reassignment epoch %d instead of %d",
                      node->id, replica->group->move_epoch.applied, place->move_epoch);
        scenario_read_log(node, replica->log, &own);
        for (int at = 0; at < MAX_RECORDS; at++) {
            uint64_t serial = state.acked.serials[at];
            world_require(serial == 0 || own.serials[at] == serial,
                          TOPIC "-0 has lost offset %d on node %d", at, node->id);
        }
    }
}

static void run_round(void)
{
    scenario_work(40, false);
    reassign_behind_zone();
    stop_controllers();
    for (uint64_t turns = 3 + world_random(5); turns > 0; turns--) {
        produce_for(10 + world_random(20));
        favour_zone();
    }
    produce_for(world_random(40));
    if (world_chance(3)) {
        crash_brokers();
    }
    if (state.repeats) {
        delay_followers();
    }
    memset(state.is_in_zone, 0, sizeof state.is_in_zone);
    state.lacks_epochs = state.lacks_epochs && !world_chance(4);
    for (int i = 0; i < CONTROLLERS; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_work(60, world_chance(2));
    for (int turns = 0; turns == 0 || !is_settled(); turns++) {
        world_require(turns < LIVENESS_STEPS / 10, "the reassignment does not end");
        scenario_settle();
    }
    scenario_settle();
    check_replicas_have_all();
}

static void run_cluster(void)
{
    state.repeats = choices_chance(world.seed, "repeated reassignment", 4);
    state.lacks_epochs = world_chance(3);
    state.has_old_leaders = state.lacks_epochs && !world_chance(4);
    caller_start(&state.admin, NODES_MAX + 2, NULL);
    cluster_start(NODES, false, false, world.seed);
    cluster.controller_count = CONTROLLERS;
    scenario.partition_count = 1;
    scenario.replication_factor = world_chance(4) ? 2 : MAX_REPLICAS;
    scenario.acknowledged = acknowledged;
    for (int i = 0; i < NODES; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    world_say("%s reassignment epochs, %d replicas", state.lacks_epochs ? "no" : "with",
              scenario.replication_factor);
    for (uint64_t rounds = 1 + world_random(2); rounds > 0; rounds--) {
        run_round();
    }
}

void stale_leader_run(uint64_t seed, bool is_forced, bool verbose)
{
    if (is_forced || choices_chance(seed, "stale leader", 4)) {
        scenario_run(seed, verbose, run_cluster);
        memset(&state, 0, sizeof state);
    }
}
