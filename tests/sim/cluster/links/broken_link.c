/* The checks use what a client sees: Metadata responses, and the leaders' acknowledgements. */
#include "tests/sim/cluster/links/broken_link.h"

#include "broker/peer/liveness.h"
#include "messages/errors.h"
#include "messages/metadata.h"
#include "messages/produce.h"
#include "protocol/records.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/waits.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_file.h"

enum { PLACE = LEDGER_FIRST_PLACE - 10, SETTLE_MS = 15000, OBSERVATIONS = 10, PACE_MS = 1500 };

struct client_view {
    int32_t broker_count;
    int32_t leaders[MODEL_PARTITIONS];
    int32_t epochs[MODEL_PARTITIONS];
};

static struct caller caller;
static struct client_view seen;

void broken_link_cut(void)
{
    int from = 1 + (int)world_random((uint64_t)cluster.count);
    int to = 1 + (from + (int)world_random((uint64_t)cluster.count - 1)) % cluster.count;
    network.cut[from][to] = true;
    network.cut[to][from] = world_chance(2);
    world_say("the link from %d to %d breaks for long, both ways: %d", from, to,
              network.cut[to][from]);
}

static void call(int node, enum api_key api, const void *request, answered *done)
{
    caller_ask(&caller, node, api, 9, request, done);
    while (caller_waits(&caller)) {
        run_for(1);
    }
}

static void described(void *, const void *message)
{
    const struct metadata_response *response = message;
    world_require(response != NULL && response->topics[0].partitions_count >= MODEL_PARTITIONS,
                  "node %d does not describe the topic", caller.node);
    seen.broker_count = response->brokers_count;
    for (int i = 0; i < MODEL_PARTITIONS; i++) {
        seen.leaders[i] = response->topics[0].partitions[i].leader_id;
        seen.epochs[i] = response->topics[0].partitions[i].leader_epoch;
    }
}

static struct client_view view_of(int node)
{
    struct metadata_request_metadata_request_topic topic = {.name = VIEW_LITERAL(WORK_TOPIC)};
    const struct metadata_request request = {.topics = &topic, .topics_count = 1};
    call(node, API_METADATA, &request, described);
    return seen;
}

static void produced(void *, const void *message)
{
    const struct produce_response *response = message;
    world_require(response != NULL &&
                      response->responses[0].partition_responses[0].error_code == KAFKA_NONE,
                  "node %d takes no write", caller.node);
}

static void produce(int partition, int leader)
{
    struct batch_builder builder;
    struct buffer bytes = {0};
    const uint64_t serial = client_new_serial();
    batch_builder_start(&builder);
    batch_builder_add(&builder, client_time_ms(), VIEW_NULL,
                      (struct view){(const uint8_t *)&serial, sizeof serial}, NULL, 0);
    batch_builder_finish(&builder, 0, &bytes);
    struct produce_request_partition_produce_data part = {.index = partition,
                                                          .records.bytes = buffer_view(&bytes)};
    struct produce_request_topic_produce_data topic = {
        .name = VIEW_LITERAL(WORK_TOPIC), .partition_data = &part, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = 500, .topic_data = &topic, .topic_data_count = 1};
    call(leader, API_PRODUCE, &request, produced);
    buffer_free(&bytes);
}

static void observe(const struct client_view *expected)
{
    for (int node = cluster.controller_count + 1; node <= cluster.count; node++) {
        const struct client_view view = view_of(node);
        world_require(view.broker_count == cluster_broker_count(), "node %d lists %d brokers", node,
                      view.broker_count);
        for (int i = 0; i < MODEL_PARTITIONS; i++) {
            world_require(
                view.leaders[i] == expected->leaders[i] && view.epochs[i] == expected->epochs[i],
                "node %d names leader %d in epoch %d for partition %d, not %d in %d", node,
                view.leaders[i], view.epochs[i], i, expected->leaders[i], expected->epochs[i]);
        }
    }
    for (int i = 0; i < MODEL_PARTITIONS; i++) {
        world_require(expected->leaders[i] > 0, "partition %d has no leader", i);
        produce(i, expected->leaders[i]);
    }
}

static bool are_links_direct(void)
{
    bool are_direct = true;
    for (int i = 0; i < cluster.count; i++) {
        are_direct = are_direct && cluster.nodes[i].broker->liveness->relayed_links == 0;
    }
    return are_direct;
}

void broken_link_check(void)
{
    caller_start(&caller, PLACE, NULL);
    caller.is_patient = true;
    for (int id = 1; id <= cluster.count; id++) { /* a power cut may still wait for a write */
        node_enter_place(id);
        sim_disk_crash_after(-1);
        node_leave_place(id);
    }
    run_for(world_random(4000)); /* partition groups may quiesce */
    broken_link_cut();
    run_for(SETTLE_MS);
    const struct client_view expected = view_of(cluster.count);
    for (int i = 0; i < 2 * OBSERVATIONS; i++) {
        if (i == OBSERVATIONS) {
            world_say("the link is repaired");
            network_heal();
        }
        observe(&expected);
        run_for(PACE_MS);
    }
    require_soon(are_links_direct, tell_whole, "a node does not return to the direct path");
}
