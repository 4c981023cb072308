/* Every record expires at once, so only the groups keep it. A commit counts from the moment that it
 * is sent, because it may take effect without a response. */
#include "tests/sim/cluster/retention/waiting_topic.h"

#include <inttypes.h>
#include <string.h>

#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/read.h"
#include "messages/errors.h"
#include "messages/find_coordinator.h"
#include "messages/incremental_alter_configs.h"
#include "messages/offset_commit.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/links/broken_link.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

enum { GROUPS = 2, ROUNDS = 16, TOPIC_RESOURCE = 2 };

static const char *const group_ids[GROUPS] = {"a", "b"};

static struct {
    int64_t ends[PARTITIONS]; /* of the acknowledged records */
    int64_t sent[GROUPS][PARTITIONS];
    int32_t coordinator;
    bool is_configured;
} state;

static void acknowledged(int64_t offset)
{
    state.ends[scenario.partition] = offset + 1;
}

/* Also makes retention checks frequent, without changing the settings of other scenarios. */
static void check_starts(void)
{
    for (int i = 0; i < cluster.count * PARTITIONS; i++) {
        int number = i % PARTITIONS;
        const struct partition *replica =
            scenario_replica_on(&cluster.nodes[i / PARTITIONS], number);
        for (int group = 0; group < GROUPS && replica_is_open(replica); group++) {
            world_require(partition_start_offset(replica) <= state.sent[group][number],
                          "partition %d starts at %" PRId64 " on node %d, past group %s", number,
                          partition_start_offset(replica), i / PARTITIONS + 1, group_ids[group]);
        }
        if (replica != NULL && world_chance(10)) {
            replica->group->shard->replicas->next_retention_ms = 0;
        }
    }
}

static void call(int node, enum api_key api, int16_t version, const void *request, answered *done)
{
    caller_ask(&scenario.caller, node, api, version, request, done);
    while (caller_waits(&scenario.caller)) {
        scenario_step();
    }
}

static void configured(void *owner, const void *message)
{
    const struct incremental_alter_configs_response *response = message;
    (void)owner;
    state.is_configured = response != NULL && response->responses[0].error_code == KAFKA_NONE;
}

static void configure(void)
{
    struct incremental_alter_configs_request_alterable_config configs[] = {
        {VIEW_LITERAL("ottla.retention.groups"), 0, VIEW_LITERAL("a,b")},
        {VIEW_LITERAL("retention.ms"), 0, VIEW_LITERAL("1")},
        {VIEW_LITERAL("internal.segment.bytes"), 0, VIEW_LITERAL("200")},
    };
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        TOPIC_RESOURCE, VIEW_LITERAL(TOPIC), configs, sizeof configs / sizeof *configs};
    const struct incremental_alter_configs_request request = {&resource, 1};
    for (int steps = 0; !state.is_configured; steps++) {
        world_require(steps < LIVENESS_STEPS, "the retention groups are rejected");
        call(1, API_INCREMENTAL_ALTER_CONFIGS, 1, &request, configured);
    }
}

static void found(void *owner, const void *message)
{
    const struct find_coordinator_response *response = message;
    (void)owner;
    state.coordinator =
        response != NULL && response->error_code == KAFKA_NONE ? response->node_id : -1;
}

static void committed(void *owner, const void *message)
{
    (void)owner, (void)message;
}

/* Moves the group to the ends, or a random part of the way. */
static void commit(int group, bool reads_all)
{
    const struct find_coordinator_request search = {.key = view_text(group_ids[group])};
    call(1 + (int)world_random((uint64_t)cluster.count), API_FIND_COORDINATOR, 3, &search, found);
    if (state.coordinator < 0) {
        return;
    }
    struct offset_commit_request_offset_commit_request_partition partitions[PARTITIONS];
    for (int i = 0; i < PARTITIONS; i++) {
        int64_t lag = state.ends[i] - state.sent[group][i];
        state.sent[group][i] += reads_all ? lag : (int64_t)world_random((uint64_t)lag + 1);
        partitions[i] = (struct offset_commit_request_offset_commit_request_partition){
            i, state.sent[group][i], -1, -1, VIEW_EMPTY};
    }
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = VIEW_LITERAL(TOPIC), .partitions = partitions, .partitions_count = PARTITIONS};
    struct offset_commit_request request = offset_commit_request_default;
    request.group_id = search.key;
    request.topics = &topic;
    request.topics_count = 1;
    call(state.coordinator, API_OFFSET_COMMIT, 8, &request, committed);
}

/* Also notes the records whose acknowledgement was lost. */
static bool are_logs_empty(void)
{
    bool are_empty = true;
    for (int i = 0; i < cluster.count * PARTITIONS; i++) {
        const struct partition *replica =
            scenario_replica_on(&cluster.nodes[i / PARTITIONS], i % PARTITIONS);
        if (replica_is_open(replica)) {
            int64_t end = replica_end(replica, READ_UNCOMMITTED);
            int64_t *known = &state.ends[i % PARTITIONS];
            *known = end > *known ? end : *known;
            are_empty = are_empty && partition_start_offset(replica) == end;
        }
    }
    return are_empty;
}

static void run_cluster(void)
{
    memset(&state, 0, sizeof state);
    cluster_start(3 + (int)world_random(2), false, false, world.seed);
    scenario.replication_factor = 3;
    scenario.acknowledged = acknowledged;
    scenario.stepped = check_starts;
    for (int i = 0; i < cluster.count; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    configure();
    for (int round = 0; round < ROUNDS; round++) {
        if (world_chance(4)) {
            broken_link_cut();
        }
        scenario_work(40, true);
        commit((int)world_random(GROUPS), false);
        network_heal();
    }
    scenario_settle();
    for (int steps = 0; !are_logs_empty(); steps++) {
        world_require(steps < LIVENESS_STEPS, "consumed records are not deleted");
        commit(steps % GROUPS, true);
    }
}

void waiting_topic_run(uint64_t seed, bool verbose)
{
    if (choices_chance(seed, "waiting topic", 8)) {
        scenario_run(seed, verbose, run_cluster);
    }
}
