/* Each partition has one producer. That of partition 0 is quiet, and the others flood. */
#include "tests/sim/cluster/links/full_links.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/shard_replicas.h"
#include "messages/errors.h"
#include "messages/produce.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/links/cards.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

enum {
    MAX_PARTITIONS = 10,
    MAX_BATCH_BYTES = 200000,
    QUIET_BYTES = 100,
    QUIET_MAX_MS = 1500,
    TIMEOUT_MS = 120000,
    FRAME_BYTES = 1024 * 1024, /* that a shard collects for a link before it can know its speed */
};

struct writer {
    struct caller caller;
    int partition;
    int16_t acks;
    size_t batch_bytes;
    uint64_t sent;
    uint64_t sent_ns[CALLS_MOST]; /* of the requests in flight, by their number */
    uint64_t responded;
    struct contents acknowledged;
};

static struct {
    struct writer writers[MAX_PARTITIONS];
    uint64_t terms[MAX_PARTITIONS + 1]; /* the last one is the metadata log's */
    uint32_t min_rate;
    uint64_t acknowledged_bytes;
    uint64_t acknowledged_records;
    bool floods;
    bool trickles;
} state;

static struct sim_node *broker_at(int index)
{
    return &cluster.nodes[cluster.controller_count + index];
}

static int broker_count(void)
{
    return cluster.count - cluster.controller_count;
}

static void produced(void *owner, const void *message)
{
    struct writer *writer = owner;
    const struct produce_response *response = message;
    world_require(response != NULL, "partition %d: a write has no response", writer->partition);
    const struct produce_response_partition_produce_response *part =
        response->responses[0].partition_responses;
    world_require(part->error_code == KAFKA_NONE, "partition %d: a write fails with %s",
                  writer->partition, kafka_error_name(part->error_code));
    uint64_t took_ms = (world.now_ns - writer->sent_ns[writer->responded % CALLS_MOST]) / MS_NS;
    world_require(writer->partition != 0 || took_ms <= QUIET_MAX_MS,
                  "a write to the quiet partition takes %" PRIu64 " ms", took_ms);
    writer->acknowledged.serials[part->base_offset] = ++writer->responded;
    state.acknowledged_bytes += writer->batch_bytes;
    state.acknowledged_records++;
}

static void produce(struct writer *writer)
{
    static uint8_t value[MAX_BATCH_BYTES];
    struct batch_builder builder;
    struct buffer bytes = {0};
    writer->sent_ns[writer->sent++ % CALLS_MOST] = world.now_ns;
    memcpy(value, &writer->sent, sizeof writer->sent);
    batch_builder_start(&builder);
    batch_builder_add(&builder, client_time_ms(), VIEW_NULL,
                      (struct view){value, writer->batch_bytes}, NULL, 0);
    batch_builder_finish(&builder, 0, &bytes);
    struct produce_request_partition_produce_data part = {.index = writer->partition,
                                                          .records.bytes = buffer_view(&bytes)};
    struct produce_request_topic_produce_data topic = {
        .name = VIEW_LITERAL(TOPIC), .partition_data = &part, .partition_data_count = 1};
    const struct produce_request request = {.acks = writer->acks,
                                            .timeout_ms = TIMEOUT_MS,
                                            .topic_data = &topic,
                                            .topic_data_count = 1};
    caller_ask(&writer->caller, scenario_leader_of(writer->partition)->id, API_PRODUCE, 9, &request,
               produced);
    buffer_free(&bytes);
}

/* The term of the leader of a partition, or behind the last one of the metadata log; 0: none. */
static uint64_t term_of(int partition)
{
    if (partition < scenario.partition_count) {
        const struct sim_node *leader = scenario_leader_of(partition);
        return leader != NULL ? raft_term(scenario_replica_on(leader, partition)->group->raft) : 0;
    }
    for (int i = 0; i < cluster.count; i++) {
        const struct broker *broker = cluster.nodes[i].broker;
        const struct group *group =
            broker != NULL ? replicas_group(broker->shards[0].replicas, METADATA_GROUP_ID) : NULL;
        if (group != NULL && group->leads) {
            return raft_term(group->raft);
        }
    }
    return 0;
}

static void note_terms(void)
{
    for (int i = 0; i <= scenario.partition_count; i++) {
        state.terms[i] = term_of(i);
    }
}

static void check_leaders(void)
{
    for (int i = 0; i <= scenario.partition_count; i++) {
        world_require(term_of(i) == state.terms[i], "load deposes the leader of %s %d",
                      i < scenario.partition_count ? "partition" : "the metadata, not of", i);
    }
}

/* A leader may be ahead of its majority by the queues of one link, and a batch or two. */
static void check_backpressure(const struct writer *writer)
{
    const struct sim_node *leader = scenario_leader_of(writer->partition);
    const struct raft *raft = scenario_replica_on(leader, writer->partition)->group->raft;
    uint64_t bytes = raft_bytes_behind(raft, raft_commit_index(raft));
    world_require(bytes <= network_buffer_bytes() + FRAME_BYTES + 4 * writer->batch_bytes + 65536,
                  "partition %d has %" PRIu64 " uncommitted bytes", writer->partition, bytes);
}

static void step(void)
{
    for (int i = 0; i < scenario.partition_count; i++) {
        struct writer *writer = &state.writers[i];
        int max_calls = i > 0 && state.floods ? CALLS_MOST : 0;
        if (i == 0 && state.trickles && writer->caller.call_count < CALLS_MOST) {
            max_calls = writer->caller.call_count + 1;
        }
        while (writer->caller.call_count < max_calls && writer->sent < MAX_RECORDS) {
            produce(writer);
        }
    }
    scenario_step();
    check_leaders();
}

static bool is_any_write_pending(void)
{
    for (int i = 0; i < scenario.partition_count; i++) {
        if (caller_waits(&state.writers[i].caller)) {
            return true;
        }
    }
    return false;
}

static void pass(uint64_t ms)
{
    for (uint64_t i = 0; i < ms / STEP_MS; i++) {
        step();
    }
}

static void shape_network(void)
{
    uint32_t rate = (uint32_t)(300000 + world_random(900000));
    state.min_rate = rate;
    for (int id = 1; id <= cluster.count; id++) {
        cards_limit(id, world_chance(4) ? 3 * rate : rate);
    }
    if (world_chance(4)) {
        state.min_rate = rate / 2;
        cards_limit_link(broker_at(0)->id, broker_at(1)->id, state.min_rate);
    }
    uint32_t delay_us = world_chance(2) ? (uint32_t)world_random(40000) : 0;
    for (int one = 1; one <= cluster.count; one++) {
        for (int other = 1; other <= cluster.count; other++) {
            network.delay_us[one][other] = delay_us;
        }
    }
    cards_set_queue((uint32_t)world_random(30), world_chance(2) ? 200 : 0);
    network.socket_bytes = (size_t)32768 << world_random(5);
    world_say("cards of %u bytes a second, a delay of %u us, and send buffers of %zu bytes", rate,
              delay_us, network.socket_bytes);
}

static void start_writers(void)
{
    size_t batch_bytes = 8000 + world_random(MAX_BATCH_BYTES - 8000);
    for (int i = 0; i < scenario.partition_count; i++) {
        struct writer *writer = &state.writers[i];
        caller_start(&writer->caller, CLIENT_PLACE + i, writer);
        writer->caller.timeout_ms = TIMEOUT_MS;
        writer->partition = i;
        writer->acks = i > 0 && world_chance(2) ? 1 : -1;
        writer->batch_bytes = i > 0 ? batch_bytes : QUIET_BYTES;
    }
}

/* Steps until all replicas are equal, for at most the time that `bytes` take on the narrowest path
 * and some seconds. */
static void await_replicas(uint64_t bytes, const char *failure)
{
    uint64_t max_steps = (10000 + bytes * 1000 / state.min_rate) / STEP_MS;
    for (uint64_t i = 0; is_any_write_pending() || !check_is_whole(false); i++) {
        if (i == max_steps) {
            world.verbose = true;
            check_is_whole(true);
            world_fail("%s", failure);
        }
        step();
    }
}

/* Heartbeats and headers add to the copies of the records. */
static void check_traffic(uint64_t sent_bytes, uint64_t copied_bytes, uint64_t start_ns)
{
    uint64_t seconds = 1 + (world.now_ns - start_ns) / MS_NS / 1000;
    world_say("%" PRIu64 " bytes between nodes for %" PRIu64 " bytes of copies in %" PRIu64 " s",
              sent_bytes, copied_bytes, seconds);
    world_require(sent_bytes <= copied_bytes * 11 / 10 + seconds * 60000,
                  "the nodes have sent %" PRIu64 " bytes to copy %" PRIu64, sent_bytes,
                  copied_bytes);
}

static void flood(void)
{
    uint64_t start_ns = world.now_ns;
    uint64_t sent_before = cards_sent_bytes();
    state.floods = state.trickles = true;
    for (uint64_t left = (3000 + world_random(5000)) / STEP_MS; left > 0; left--) {
        step();
        for (int i = 0; i < scenario.partition_count; i++) {
            check_backpressure(&state.writers[i]);
        }
        for (int i = 0; i < broker_count(); i++) {
            world_require(check_is_known(broker_at(i)->id, false), "load fences node %d",
                          broker_at(i)->id);
        }
    }
    state.floods = state.trickles = false;
    uint64_t bytes = 0;
    for (int i = 0; i < scenario.partition_count; i++) {
        bytes += state.writers[i].sent * state.writers[i].batch_bytes;
    }
    bytes *= (uint64_t)scenario.replication_factor - 1;
    await_replicas(bytes, "the replicas do not become equal after the flood");
    check_traffic(cards_sent_bytes() - sent_before, bytes, start_ns);
}

/* The leaders release their entries while the broker is down, so it needs catch-ups. */
static void return_late(struct sim_node *node)
{
    scenario_checkpoint(node); /* so that it lacks only what it misses from now on */
    pass(500);
    node->is_away = true;
    node_kill(node, false);
    network_heal();
    for (int i = 0; i < 3000 / STEP_MS; i++) {
        scenario_step();
    }
    note_terms();
    uint64_t acknowledged_before = state.acknowledged_bytes;
    while (state.acknowledged_bytes - acknowledged_before < 2000000) {
        state.floods = true;
        step();
        state.floods = false;
        pass(200);
    }
    pass(9000);
    uint64_t missed_bytes = state.acknowledged_bytes - acknowledged_before;
    shape_network();
    uint64_t start_ns = world.now_ns;
    uint64_t sent_before = cards_sent_bytes();
    node->is_away = false;
    node_start(node);
    state.trickles = true;
    pass(4000);
    state.trickles = false;
    await_replicas(missed_bytes * 3 / 2, "a broker does not catch up");
    check_traffic(cards_sent_bytes() - sent_before, missed_bytes, start_ns);
}

static void check_records(void)
{
    struct contents *stored = memory_new(sizeof *stored);
    for (int i = 0; i < scenario.partition_count * cluster.count; i++) {
        const struct sim_node *node = &cluster.nodes[i % cluster.count];
        const struct writer *writer = &state.writers[i / cluster.count];
        const struct partition *replica = scenario_replica_on(node, writer->partition);
        if (replica != NULL) {
            scenario_read_log(node, replica->log, stored);
            world_require(memcmp(stored, &writer->acknowledged, sizeof *stored) == 0,
                          "node %d lacks acknowledged records of partition %d, or has others",
                          node->id, writer->partition);
        }
    }
    free(stored);
}

static void run_cluster(void)
{
    int controllers = world_chance(4) ? 1 : 0;
    int brokers = 3 + (int)world_random(2);
    int shards = world_chance(8) ? 16 : 1 + (int)world_random(3);
    cluster_start(controllers + brokers, false, controllers > 0, world.seed);
    cluster.controller_count = controllers;
    cluster.replica_lag_ms = TIMEOUT_MS;
    bool needs_all = chosen(CHOICE_MIN_ISR) == 3;
    scenario.replication_factor = !needs_all && world_chance(4) ? 2 : 3;
    scenario.partition_count = 2 + (int)world_random(MAX_PARTITIONS - 1);
    scenario.caller.is_patient = true;
    world_say("%d controllers, %d brokers with %d shards, %d partitions of %d replicas",
              controllers, brokers, shards, scenario.partition_count, scenario.replication_factor);
    for (int i = 0; i < cluster.count; i++) {
        cluster.nodes[i].shard_count = shards;
        cluster.nodes[i].admitted_bytes = 0;
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    start_writers();
    note_terms();
    pass(world_random(4000)); /* partition groups may quiesce */
    shape_network();
    flood();
    if (!needs_all && scenario.replication_factor == 3 && world_chance(2)) {
        return_late(broker_at((int)world_random((uint64_t)brokers)));
    }
    pass(3000); /* late copies of heartbeats must depose no quiesced leader */
    check_records();
}

uint64_t full_links_run(uint64_t seed, bool verbose)
{
    memset(&state, 0, sizeof state);
    scenario_run(seed, verbose, run_cluster);
    return state.acknowledged_records;
}
