/* The checks use only what a client sees: Metadata responses and acknowledgements. */
#include "tests/sim/cluster/links/broken_link.h"

#include <string.h>

#include "broker/peer/liveness.h"
#include "messages/metadata.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/settings.h"
#include "tests/sim/cluster/world.h"

enum { SETTLE_MS = 15000, OBSERVATIONS = 10 };

struct client_view {
    int32_t broker_count;
    int32_t leaders[PARTITIONS];
    int32_t epochs[PARTITIONS];
};

static struct client_view seen;
static int acknowledged_count;

void broken_link_cut(void)
{
    int from = 1 + (int)world_random((uint64_t)cluster.count);
    int to = 1 + (from + (int)world_random((uint64_t)cluster.count - 1)) % cluster.count;
    network.cut[from][to] = true;
    network.cut[to][from] = world_chance(2);
    world_say("the link from %d to %d breaks for long, both ways: %d", from, to,
              network.cut[to][from]);
}

static bool accept_from_brokers(struct wire *wire, int place, int from, unsigned port,
                                struct wire_end *end)
{
    world_require(from > cluster.controller_count || port == CONTROLLER_PORT,
                  "controller %d connects to broker %d", from, place);
    return node_accept(wire, place, from, port, end);
}

static void acknowledged(int64_t offset)
{
    (void)offset;
    acknowledged_count++;
}

static void pass(int ms)
{
    for (int i = 0; i < ms / STEP_MS || caller_waits(&scenario.caller); i++) {
        scenario_step();
    }
}

static void described(void *owner, const void *message)
{
    const struct metadata_response *response = message;
    (void)owner;
    world_require(response != NULL && response->topics[0].partitions_count == PARTITIONS,
                  "node %d does not describe the topic", scenario.caller.node);
    seen.broker_count = response->brokers_count;
    for (int i = 0; i < PARTITIONS; i++) {
        seen.leaders[i] = response->topics[0].partitions[i].leader_id;
        seen.epochs[i] = response->topics[0].partitions[i].leader_epoch;
    }
}

static struct client_view view_of(int node)
{
    struct metadata_request_metadata_request_topic topic = {.name = VIEW_LITERAL(TOPIC)};
    const struct metadata_request request = {.topics = &topic, .topics_count = 1};
    caller_ask(&scenario.caller, node, API_METADATA, 9, &request, described);
    pass(0);
    return seen;
}

static void observe(const struct client_view *expected)
{
    for (int node = cluster.controller_count + 1; node <= cluster.count; node++) {
        const struct client_view view = view_of(node);
        world_require(view.broker_count == cluster.count - cluster.controller_count,
                      "node %d lists %d brokers", node, view.broker_count);
        world_require(memcmp(&view, expected, sizeof view) == 0,
                      "node %d names other leaders or epochs: %d, %d, %d", node, view.leaders[0],
                      view.leaders[1], view.leaders[2]);
    }
    for (int i = 0; i < PARTITIONS; i++) {
        int before = acknowledged_count;
        world_require(expected->leaders[i] > 0, "partition %d has no leader", i);
        scenario_produce(i, node_find(expected->leaders[i]));
        pass(0);
        world_require(acknowledged_count > before, "partition %d takes no write", i);
    }
}

static void run_round(void)
{
    scenario_work(80, true);
    scenario_settle();
    pass((int)world_random(4000)); /* partition groups may quiesce */
    broken_link_cut();
    scenario_work(world_chance(2) ? 1 : 60, false);
    if (!cluster.has_one_voter && !cluster.changes_voters && world_chance(2)) {
        struct sim_node *node = &cluster.nodes[world_random((uint64_t)cluster.count)];
        pass((int)world_random(8000));
        node_kill(node, world_chance(2));
        node_start(node);
    }
    pass(SETTLE_MS);
    const struct client_view expected = view_of(cluster.count);
    for (int i = 0; i < 2 * OBSERVATIONS; i++) {
        if (i == OBSERVATIONS) {
            world_say("the link is repaired");
            network_heal();
        }
        observe(&expected);
        pass(1500);
    }
    scenario_settle();
    for (int i = 0; i < cluster.count; i++) {
        world_require(cluster.nodes[i].broker->liveness->relayed_links == 0,
                      "node %d does not return to the direct path", i + 1);
    }
}

static void run_cluster(void)
{
    bool has_one_voter = world_chance(3);
    int controllers = world_chance(2) ? 0 : has_one_voter ? 1 : 2 + (int)world_random(2);
    int brokers = (controllers > 0 ? 2 : 3) + (int)world_random(2);
    bool changes_voters = controllers == 0 && !has_one_voter && world_chance(3);
    cluster_start(controllers + brokers, changes_voters, has_one_voter, world.seed);
    cluster.controller_count = controllers;
    network.accept = accept_from_brokers;
    scenario.replication_factor = brokers == 2 || world_chance(2) ? 2 : 3;
    scenario.acknowledged = acknowledged;
    scenario.caller.is_patient = true;
    world_say("%d controllers, %d brokers, %d replicas", controllers, brokers,
              scenario.replication_factor);
    for (int i = 0; i < cluster.count; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    run_round();
}

void broken_link_run(uint64_t seed, bool verbose)
{
    if (chosen(CHOICE_MIN_ISR) == 1 && choices_chance(seed, "broken link", 4)) {
        scenario_run(seed, verbose, run_cluster);
    }
}
