/* Node 1 is the controller. One of three other nodes falls behind, and then the other two are
 * killed, paused, cut off or emptied. An operator requests unclean elections until each partition
 * with a survivor has a leader, and may reassign the partitions. Then the lost nodes return.
 * In half of the rounds the clocks are hours apart, and the lost nodes restart with them.
 *
 * An acknowledged record may be missing only if it precedes an unclean election and no survivor had
 * it. Unless a disk was lost, it must then be in the copy of a diverged replica. */
#include "tests/sim/cluster/rollback/two_histories.h"

#include <inttypes.h>
#include <string.h>

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/replica/reassignment/group_move.h"
#include "messages/alter_partition_reassignments.h"
#include "messages/elect_leaders.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

enum { NODES = 4, ELECTION_UNCLEAN = 1 };

struct acknowledgement {
    uint64_t serial;
    uint64_t unclean_term; /* that its leader knew */
    int64_t offset;
    int partition;
    bool has_survived;
};

static struct {
    struct acknowledgement records[MAX_RECORDS];
    int count;
    bool is_away[NODES + 1];
    bool has_lost_disk;
} state;

static struct contents contents[2];

static void acknowledged(int64_t offset)
{
    world_require(state.count < MAX_RECORDS, "too many records for the model");
    state.records[state.count++] = (struct acknowledgement){scenario.serial, scenario.unclean_term,
                                                            offset, scenario.partition};
}

static void ignore(void *owner, const void *response)
{
    (void)owner, (void)response;
}

static void cut(int one, int other)
{
    network.cut[one][other] = network.cut[other][one] = true;
}

static void lose(struct sim_node *node, const struct sim_node *survivor)
{
    uint64_t kind = world_random(6);
    state.is_away[node->id] = kind != 5;
    if (kind == 0) {
        node_pause(node, true);
    } else if (kind <= 2) {
        world_say("node %d is cut off", node->id);
        cut(node->id, 1);
        cut(node->id, survivor->id);
    } else {
        node_kill(node, world_chance(2));
    }
    if (kind == 5) {
        state.has_lost_disk = true;
        node_lose_disk(node);
        node_start(node);
    }
}

static void note_survivors(void)
{
    for (int i = 0; i < NODES * PARTITIONS; i++) {
        const struct sim_node *node = &cluster.nodes[i / PARTITIONS];
        const struct partition *replica = scenario_replica_on(node, i % PARTITIONS);
        if (replica == NULL || state.is_away[node->id]) {
            continue;
        }
        scenario_read_log(node, replica->log, contents);
        for (int k = 0; k < state.count; k++) {
            struct acknowledgement *record = &state.records[k];
            record->has_survived |= contents->serials[record->offset] == record->serial;
        }
    }
}

/* Node 1 may have restarted, and have no metadata yet. */
static const struct partition_group *assignment_of(int partition)
{
    const struct topic_image *topic =
        metadata_topic(cluster.nodes[0].broker->shards[0].metadata, VIEW_LITERAL(TOPIC));
    return topic != NULL ? topic_image_group(topic, partition) : NULL;
}

static bool is_served(int partition)
{
    const struct partition_group *place = assignment_of(partition);
    const struct sim_node *leader = scenario_leader_of(partition);
    bool has_survivor = place == NULL;
    for (int32_t i = 0; place != NULL && i < place->replica_count; i++) {
        has_survivor = has_survivor || !state.is_away[place->replicas[i]];
    }
    return !has_survivor || (leader != NULL && !state.is_away[leader->id]);
}

/* The survivor may crash between the grant and its use. */
static void elect(struct sim_node *survivor)
{
    const struct elect_leaders_request request = {ELECTION_UNCLEAN, NULL, -1, 1000};
    int crash_step = (int)world_random(200);
    for (int steps = 0, calm = 0; calm < 30 || caller_waits(&scenario.caller); steps++) {
        world_require(steps < LIVENESS_STEPS, "an unclean election does not succeed");
        calm = is_served(0) && is_served(1) && is_served(2) ? calm + 1 : 0;
        if (steps == crash_step && steps % 2 == 0) {
            node_kill(survivor, world_chance(2));
            node_start(survivor);
            for (int i = 0; i < state.count; i++) {
                state.records[i].has_survived = false; /* an election may pass it over */
            }
            calm = 0;
        } else if (calm == 0 && !caller_waits(&scenario.caller)) {
            caller_ask(&scenario.caller, world_chance(2) ? 1 : survivor->id, API_ELECT_LEADERS, 2,
                       &request, ignore);
        }
        scenario_step();
    }
}

static void reassign(int32_t replicas[3])
{
    struct alter_partition_reassignments_request_reassignable_partition parts[PARTITIONS];
    for (int i = 0; i < PARTITIONS; i++) {
        parts[i].partition_index = i;
        parts[i].replicas = replicas;
        parts[i].replicas_count = scenario.replication_factor;
    }
    struct alter_partition_reassignments_request_reassignable_topic topic = {
        .name = VIEW_LITERAL(TOPIC), .partitions = parts, .partitions_count = PARTITIONS};
    const struct alter_partition_reassignments_request request = {
        .timeout_ms = 1000, .topics = &topic, .topics_count = 1};
    world_say("the partitions are reassigned");
    caller_ask(&scenario.caller, 1, API_ALTER_PARTITION_REASSIGNMENTS, 1, &request, ignore);
}

static void bring_back(struct sim_node *node)
{
    world_say("node %d returns", node->id);
    for (int other = 1; other <= NODES; other++) {
        network.cut[node->id][other] = network.cut[other][node->id] = false;
    }
    network_look_again();
    if (node->broker == NULL) {
        node_start(node);
    } else if (node->is_paused) {
        node_pause(node, false);
    }
}

static void check_partition(int partition)
{
    const struct sim_node *leader = scenario_leader_of(partition);
    const struct partition *led = scenario_replica_on(leader, partition);
    scenario_read_log(leader, led->log, &contents[0]);
    for (int i = 0; i < NODES; i++) {
        const struct partition *replica = scenario_replica_on(&cluster.nodes[i], partition);
        if (replica != NULL) {
            scenario_read_log(&cluster.nodes[i], replica->log, &contents[1]);
            world_require(memcmp(&contents[0], &contents[1], sizeof contents[0]) == 0,
                          TOPIC "-%d differs on node %d", partition, i + 1);
        }
    }
    for (int i = 0; i < state.count; i++) {
        const struct acknowledgement *record = &state.records[i];
        if (record->partition != partition || contents->serials[record->offset] == record->serial) {
            continue;
        }
        bool is_kept = state.has_lost_disk;
        for (int k = 0; k < NODES && !is_kept; k++) {
            is_kept = scenario_is_kept_aside(cluster.nodes[k].disk, record->serial);
        }
        const char *fault = record->unclean_term >= grants_latest(led->group).unclean_term
                                ? "without an unclean election"
                            : record->has_survived ? "although a survivor had it"
                            : !is_kept             ? "and no replica has kept it aside"
                                                   : NULL;
        world_require(fault == NULL, TOPIC "-%d has lost offset %" PRId64 " %s", partition,
                      record->offset, fault);
    }
}

/* A restarted controller has forgotten the leader epochs of the lost replicas too. */
static void restart_survivors(struct sim_node *survivor, struct sim_node *const lost[2])
{
    network.cut[survivor->id][1] = network.cut[1][survivor->id] = false;
    for (int i = 0; i < 2; i++) {
        bool is_away = state.is_away[lost[i]->id];
        network.cut[survivor->id][lost[i]->id] = network.cut[lost[i]->id][survivor->id] = is_away;
    }
    network_look_again();
    if (world_chance(2)) {
        node_kill(&cluster.nodes[0], false);
        node_start(&cluster.nodes[0]);
    }
    node_start(survivor);
}

static void run_round(void)
{
    int first = (int)world_random(NODES - 1);
    struct sim_node *survivor = &cluster.nodes[1 + first];
    struct sim_node *lost[] = {&cluster.nodes[1 + (first + 1) % 3],
                               &cluster.nodes[1 + (first + 2) % 3]};
    memset(&state, 0, sizeof state);
    scenario_work(60, false);
    for (int other = world_chance(4) ? NODES + 1 : 1; other <= NODES; other++) {
        cut(survivor->id, other);
    }
    bool has_wrong_clocks = world_chance(2);
    for (int i = 0; i < NODES && has_wrong_clocks; i++) {
        scenario_set_clock(&cluster.nodes[i]);
    }
    for (int i = 0; i < 2 && has_wrong_clocks; i++) {
        node_kill(lost[i], false);
        node_start(lost[i]);
    }
    scenario_work(100, false);
    if (has_wrong_clocks) { /* the survivor must not hear of their terms */
        node_kill(survivor, false);
    } else {
        bring_back(survivor);
    }
    scenario_work(world_chance(2) ? 1 : 30, false);
    lose(lost[0], survivor);
    scenario_work(world_chance(2) ? 1 : 40, false);
    lose(lost[1], survivor);
    if (!state.is_away[lost[0]->id] || !state.is_away[lost[1]->id]) {
        cut(lost[0]->id, lost[1]->id); /* or one would relay for the other */
    }
    if (has_wrong_clocks) {
        restart_survivors(survivor, lost);
    }
    for (int i = 0; i < 4000 / STEP_MS; i++) { /* the survivor's links return */
        scenario_work(2, false);
        scenario_step();
    }
    note_survivors();
    elect(survivor);
    if (world_chance(2)) {
        reassign((int32_t[]){survivor->id, 1, lost[0]->id});
    }
    for (int i = 0; i < 2; i++) {
        scenario_work(world_chance(3) ? 1 : 100, false);
        bring_back(lost[i]);
    }
    scenario_work(40, world_chance(2));
    scenario_settle();
    for (int i = 0; i < PARTITIONS; i++) {
        check_partition(i);
    }
}

static void run_cluster(void)
{
    cluster_start(NODES, false, true, world.seed);
    scenario.replication_factor = world_chance(2) ? 2 : 3;
    scenario.acknowledged = acknowledged;
    for (int i = 0; i < NODES; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    scenario.logs_may_differ = true;
    for (uint64_t rounds = 1 + world_random(2); rounds > 0; rounds--) {
        run_round();
    }
}

void two_histories_run(uint64_t seed, bool verbose)
{
    if (choices_chance(seed, "two histories", 4)) {
        scenario_run(seed, verbose, run_cluster);
    }
}
