/* The key's minimum is far above what a simulated cluster writes, so the limit is replaced. */
#include "tests/sim/cluster/retention/limited_disk.h"

#include <inttypes.h>
#include <string.h>

#include "broker/metadata/cluster_image.h"
#include "broker/replica/read.h"
#include "messages/errors.h"
#include "messages/incremental_alter_configs.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/links/broken_link.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

enum { LIMIT_BYTES = 4000, ROUNDS = 10, CALM_STEPS = 40, TOPIC_RESOURCE = 2 };

static struct {
    bool is_limited;
    bool is_kept;
    bool is_configured;
    int64_t max_starts[PARTITIONS];
} state;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
int64_t __real_cluster_image_number(const struct cluster_image *image, const struct config *config,
                                    enum config_key key);
int64_t __wrap_cluster_image_number(const struct cluster_image *image, const struct config *config,
                                    enum config_key key);
/* NOLINTEND(bugprone-reserved-identifier) */

int64_t __wrap_cluster_image_number(const struct cluster_image *image, const struct config *config,
                                    enum config_key key)
{
    bool is_replaced = state.is_limited && key == CONFIG_OTTLA_RETENTION_DISK_BYTES;
    return is_replaced ? LIMIT_BYTES : __real_cluster_image_number(image, config, key);
}

static void check_starts(void)
{
    for (int i = 0; i < cluster.count * PARTITIONS; i++) {
        const struct partition *replica =
            scenario_replica_on(&cluster.nodes[i / PARTITIONS], i % PARTITIONS);
        int64_t *max_start = &state.max_starts[i % PARTITIONS];
        if (replica_is_open(replica) && partition_start_offset(replica) > *max_start) {
            world_require(!state.is_kept, "the kept partition %d starts at %" PRId64 " on node %d",
                          i % PARTITIONS, partition_start_offset(replica), i / PARTITIONS + 1);
            *max_start = partition_start_offset(replica);
        }
    }
}

static void acknowledged(int64_t offset)
{
    (void)offset;
}

static void configured(void *owner, const void *message)
{
    const struct incremental_alter_configs_response *response = message;
    (void)owner;
    state.is_configured = response != NULL && response->responses[0].error_code == KAFKA_NONE;
}

static void configure(const char *key, const char *value)
{
    struct incremental_alter_configs_request_alterable_config config = {view_text(key), 0,
                                                                        view_text(value)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        TOPIC_RESOURCE, VIEW_LITERAL(TOPIC), &config, 1};
    const struct incremental_alter_configs_request request = {&resource, 1};
    state.is_configured = false;
    for (int steps = 0; !state.is_configured || caller_waits(&scenario.caller); steps++) {
        world_require(steps < LIVENESS_STEPS, "%s is rejected", key);
        if (!state.is_configured && !caller_waits(&scenario.caller)) {
            caller_ask(&scenario.caller, 1, API_INCREMENTAL_ALTER_CONFIGS, 1, &request, configured);
        }
        scenario_step();
    }
}

static void work(void)
{
    if (world_chance(4)) {
        broken_link_cut();
    }
    scenario_work(40, true);
    network_heal();
}

static void run_cluster(void)
{
    cluster_start(3, false, false, world.seed);
    scenario.replication_factor = 3;
    scenario.acknowledged = acknowledged;
    scenario.stepped = check_starts;
    for (int i = 0; i < cluster.count; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    configure("internal.segment.bytes", "200");
    configure("retention.ms", "86400000");
    state.is_limited = true;
    for (int round = 0; state.max_starts[0] == 0; round++) {
        world_require(round < 8 * ROUNDS, "the limit deletes nothing");
        work();
    }
    scenario_settle();
    node_kill(&cluster.nodes[2], world_chance(2));
    configure("retention.ms", "-1");
    for (int i = 0; i < CALM_STEPS; i++) {
        scenario_step(); /* a round may have passed its barrier before */
    }
    state.is_kept = true;
    scenario_work(200, false);
    node_start(&cluster.nodes[2]);
    for (int round = 0; round < ROUNDS; round++) {
        work();
    }
    scenario_settle();
}

void limited_disk_run(uint64_t seed, bool verbose)
{
    if (choices_chance(seed, "limited disk", 8)) {
        scenario_run(seed, verbose, run_cluster);
        memset(&state, 0, sizeof state);
    }
}
