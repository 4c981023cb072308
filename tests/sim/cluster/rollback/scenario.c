/* The producer writes a serial number into each record. */
#include "tests/sim/cluster/rollback/scenario.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/log_reader.h"
#include "broker/replica/core/partition.h"
#include "messages/create_topics.h"
#include "messages/errors.h"
#include "messages/produce.h"
#include "tests/sim/cluster/balance/operator.h"
#include "tests/sim/cluster/caller.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"

#define FIRST_SERIAL 0x5e71a15e71a10000u /* occurs in no file by chance */

struct scenario scenario;

struct partition *scenario_replica_on(const struct sim_node *node, int partition)
{
    return node_replica(node, TOPIC, partition);
}

struct sim_node *scenario_leader_of(int partition)
{
    struct sim_node *leader = NULL;
    uint64_t term = 0;
    for (int i = 0; i < cluster.count; i++) {
        const struct partition *replica = scenario_replica_on(&cluster.nodes[i], partition);
        if (replica == NULL || !replica->group->leads || cluster.nodes[i].is_paused) {
            continue;
        }
        const struct raft *raft = replica->group->raft;
        uint64_t own = raft_unclean_term(raft) << 32 | raft_term(raft);
        if (own > term) {
            leader = &cluster.nodes[i];
            term = own;
        }
    }
    return leader;
}

static void note_record(void *context, const struct batch_header *header,
                        const struct record *record)
{
    struct contents *contents = context;
    (void)header;
    world_require(record->offset < MAX_RECORDS, "the log is too long for the model");
    memcpy(&contents->serials[record->offset], record->value.data, sizeof(uint64_t));
}

void scenario_read_log(const struct sim_node *node, struct partition_log *log, struct contents *out)
{
    struct log_reader reader;
    enum status status;
    memset(out, 0, sizeof *out);
    node_enter_place(node->id);
    log_reader_start(&reader, log, note_record, out);
    while ((status = log_reader_step(&reader, 1 << 20)) == STATUS_OK) {
    }
    log_reader_free(&reader);
    node_leave_place(node->id);
    world_require(status == STATUS_NOT_FOUND, "node %d cannot read its log", node->id);
}

/* The client and the operator --------------------------------------------------------------- */

static void created(void *owner, const void *message)
{
    (void)owner, (void)message; /* the caller waits for the leaders */
}

static void create_topic(void)
{
    struct create_topics_request_creatable_topic topic =
        create_topics_request_creatable_topic_default;
    topic.name = VIEW_LITERAL(TOPIC);
    topic.num_partitions = scenario.partition_count;
    topic.replication_factor = scenario.replication_factor;
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    caller_ask(&scenario.caller, cluster.controller_count + 1, API_CREATE_TOPICS, 5, &request,
               created);
}

static void produced(void *owner, const void *message)
{
    const struct produce_response *response = message;
    (void)owner;
    if (response != NULL &&
        response->responses[0].partition_responses[0].error_code == KAFKA_NONE) {
        scenario.acknowledged(response->responses[0].partition_responses[0].base_offset);
    }
}

void scenario_produce(int partition, const struct sim_node *leader)
{
    struct batch_builder builder;
    struct buffer bytes = {0};
    scenario.term = raft_term(scenario_replica_on(leader, partition)->group->raft);
    scenario.unclean_term = raft_unclean_term(scenario_replica_on(leader, partition)->group->raft);
    scenario.partition = partition;
    scenario.serial++;
    batch_builder_start(&builder);
    batch_builder_add(&builder, client_time_ms(), VIEW_NULL,
                      (struct view){(const uint8_t *)&scenario.serial, sizeof scenario.serial},
                      NULL, 0);
    batch_builder_finish(&builder, 0, &bytes);
    struct produce_request_partition_produce_data part = {.index = partition,
                                                          .records.bytes = buffer_view(&bytes)};
    struct produce_request_topic_produce_data topic = {
        .name = VIEW_LITERAL(TOPIC), .partition_data = &part, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = 500, .topic_data = &topic, .topic_data_count = 1};
    caller_ask(&scenario.caller, leader->id, API_PRODUCE, 9, &request, produced);
    buffer_free(&bytes);
}

void scenario_set_clock(struct sim_node *node)
{
    enum { MAX_MS = 3 * 3600 * 1000 };
    node->wall_ahead_ms = (int64_t)world_random((uint64_t)2 * MAX_MS) - MAX_MS;
    world_say("node %d: its clock is %d s ahead", node->id, (int)(node->wall_ahead_ms / 1000));
}

void scenario_checkpoint(struct sim_node *node)
{
    node_enter_place(node->id);
    for (int i = 0; i < node->broker->shard_count; i++) {
        struct group *group = node->broker->shards[i].replicas->groups;
        for (; group != NULL; group = group->by_id.next) {
            group_checkpoint(group);
        }
    }
    node_leave_place(node->id);
}

void scenario_step(void)
{
    uint64_t until_ns = world.now_ns + (uint64_t)STEP_MS * MS_NS;
    while (world_next(until_ns)) {
    }
    if (scenario.stepped != NULL) {
        scenario.stepped();
    }
}

void scenario_work(uint64_t max_steps, bool crashes)
{
    for (uint64_t left = world_random(max_steps); left > 0; left--) {
        int partition = (int)world_random(1 + world_random((uint64_t)scenario.partition_count));
        struct sim_node *node = &cluster.nodes[world_random((uint64_t)cluster.count)];
        struct sim_node *leader = scenario_leader_of(partition);
        if (crashes && node->broker != NULL && !node->is_paused && world_chance(40)) {
            node_kill(node, world_chance(2));
            node_start(node);
        } else if (leader != NULL && world_chance(30)) {
            node_enter_place(leader->id);
            group_step(scenario_replica_on(leader, partition)->group,
                       &(struct raft_event){.kind = RAFT_EVENT_TRANSFER, .node = RAFT_NO_NODE});
            node_leave_place(leader->id);
        } else if (leader != NULL && !caller_waits(&scenario.caller)) {
            scenario_produce(partition, leader);
        }
        scenario_step();
    }
}

void scenario_settle(void)
{
    for (int steps = 0, calm = 0; calm < 10; steps++) {
        world.verbose |= steps == LIVENESS_STEPS;
        bool is_whole = check_is_whole(steps == LIVENESS_STEPS) && !caller_waits(&scenario.caller);
        world_require(steps < LIVENESS_STEPS, "the scripted cluster does not become whole");
        int replicas = 0;
        int count = scenario.partition_count;
        for (int i = 0; i < cluster.count * count; i++) {
            replicas += scenario_replica_on(&cluster.nodes[i / count], i % count) != NULL;
        }
        if (is_whole && replicas == 0 && !scenario.logs_may_differ) {
            create_topic();
        }
        is_whole = is_whole && replicas == count * scenario.replication_factor;
        for (int i = 0; i < cluster.count; i++) {
            is_whole = is_whole && cluster.nodes[i].broker->serving;
        }
        calm = is_whole ? calm + 1 : 0;
        scenario_step();
    }
}

bool scenario_is_kept_aside(const struct sim_disk *disk, uint64_t serial)
{
    bool is_found = false;
    for (size_t i = 0; i < disk->seen.count && !is_found; i++) {
        const struct sim_image *image = &disk->seen.names[i].inode->seen;
        if (strstr(disk->seen.names[i].path, "/diverged/") != NULL && image->size > 0) {
            uint8_t *bytes = memory_new(image->size);
            sim_image_get(image, 0, bytes, image->size);
            is_found = memmem(bytes, image->size, &serial, sizeof serial) != NULL;
            free(bytes);
        }
    }
    return is_found;
}

void scenario_run(uint64_t seed, bool verbose, void (*script)(void))
{
    sim_store.is_enabled = operator_is_enabled = false;
    replication_factor = REPLICAS_MOST;
    scenario.serial = FIRST_SERIAL;
    scenario.partition_count = PARTITIONS;
    world_start(seed, verbose);
    check_start();
    network_start(node_accept);
    caller_start(&scenario.caller, NODES_MAX + 1, NULL);
    script();
    cluster_end();
    network_end();
    world_end();
    check_end();
    memset(&scenario, 0, sizeof scenario);
}
