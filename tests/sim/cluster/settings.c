/* Small files, so that they fill up and are used again. Where voters change, what a node knows of
 * the others' addresses is right when it starts, as an operator has to see to, and may be wrong
 * soon after. How a new node finds the voters is here too: the others are looked at, not asked. */
#include "tests/sim/cluster/settings.h"

#include <assert.h>
#include <stdio.h>

#include "broker/config/config.h"
#include "broker/controller/placement.h"
#include "broker/quorum/cluster.h"
#include "broker/quorum/quorum_file.h"
#include "broker/quorum/quorum_search.h"
#include "broker/replica/core/shard_replicas.h"
#include "server/memory_budget.h"
#include "storage/log_dir.h"
#include "tests/sim/cluster/balance/operator.h"
#include "tests/sim/cluster/caching/caching.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/dirs.h"
#include "tests/sim/cluster/journals.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/world.h"

#define CLUSTER_ID "c2ltdWxhdGVkQ2x1c3Rlcg"

enum { LINE = 200, OWN = 22, ADMITTED_MOST = 2000 };

static const char *const fixed[] = {
    "cluster.id=" CLUSTER_ID, "offsets.topic.num.partitions=4",
    "transaction.state.log.num.partitions=2", "transaction.state.log.segment.bytes=3000",
    "journal.file.bytes=1048576", "journal.size.bytes=33554432",
    "log.segment.bytes=1048576", "group.initial.rebalance.delay.ms=0",
    "share.coordinator.state.topic.num.partitions=2",
    "ottla.fetch.tail.bytes=1048576",
    "log.cleaner.backoff.ms=300", "ottla.log.dir.rebuild.delay.ms=500",
    "ottla.log.dir.io.timeout.ms=5000",
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
};

enum { FIXED = sizeof fixed / sizeof *fixed };

bool settings_may_vote(int32_t id)
{
    int voters = cluster.has_one_voter ? 1 : cluster.count >= 5 ? 5 : 3;
    voters = cluster.controller_count > 1 ? 3 : voters;
    return cluster.changes_voters || id <= voters;
}

/* Who votes; or, where that changes, where controllers are to be met. */
static void write_quorum(char line[LINE])
{
    size_t length = (size_t)snprintf(line, LINE, "controller.quorum.%s=",
                                     cluster.changes_voters ? "bootstrap.servers" : "voters");
    for (int i = 0; i < cluster.count; i++) {
        const struct sim_node *node = &cluster.nodes[i];
        const char *comma = i > 0 ? "," : "";
        if (cluster.changes_voters) {
            length += (size_t)snprintf(line + length, LINE - length, "%snode%d:%u", comma,
                                       (int)node->id, node->controller_port);
        } else if (settings_may_vote(node->id)) {
            length += (size_t)snprintf(line + length, LINE - length, "%s%d@node%d:%d", comma,
                                       (int)node->id, (int)node->id, CONTROLLER_PORT);
        }
    }
    assert(length < LINE);
}

static void write_listeners(char line[LINE], const struct sim_node *node)
{
    int length = snprintf(line, LINE, "listeners=PLAINTEXT://node%d:9092", (int)node->id);
    if (node->id <= cluster.controller_count) {
        snprintf(line, LINE, "listeners=CONTROLLER://:%d", CONTROLLER_PORT);
    } else if (cluster.changes_voters) {
        snprintf(line + length, (size_t)(LINE - length), ",CONTROLLER://node%d:%u", (int)node->id,
                 node->controller_port);
    } else if (settings_may_vote(node->id)) {
        snprintf(line + length, (size_t)(LINE - length), ",CONTROLLER://:%d", CONTROLLER_PORT);
    }
}

void settings_draw(struct sim_node *node)
{
    node->controller_port = CONTROLLER_PORT;
    node->shard_count = 1 + (int)world_random(2);
    node->elections_most = 1 + (int)world_random(3);
    node->admitted_bytes = world_chance(2) ? 1 + world_random(ADMITTED_MOST) : 0;
}

void settings_move(struct sim_node *node)
{
    assert(cluster.changes_voters);
    unsigned step = 1 + (unsigned)world_random(CONTROLLER_PORTS - 1);
    node->controller_port =
        CONTROLLER_PORT + (node->controller_port - CONTROLLER_PORT + step) % CONTROLLER_PORTS;
}

void settings_make(struct sim_node *node)
{
    char own[OWN][LINE];
    const char *overrides[FIXED + OWN + SIM_STORE_SETTINGS + OPERATOR_SETTINGS + JOURNALS_SETTINGS +
                          1];
    config_free(node->config);
    write_quorum(own[0]);
    write_listeners(own[1], node);
    snprintf(own[2], LINE, "node.id=%d", (int)node->id);
    snprintf(own[3], LINE, "process.roles=%s",
             node->id <= cluster.controller_count ? "controller"
             : settings_may_vote(node->id) ? "broker,controller" : "broker");
    snprintf(own[4], LINE, "ottla.shards=%d", node->shard_count);
    snprintf(own[5], LINE, "log.dirs=/data%s", dirs_are_several() ? ",/second,/third" : "");
    snprintf(own[6], LINE, "ottla.elections.max=%d", node->elections_most);
    snprintf(own[7], LINE, "metadata.log.max.record.bytes.between.snapshots=%d",
             cluster.changes_voters || chosen(CHOICE_EAGER_SNAPSHOTS) ? 3000 : 20971520);
    /* Now and then more replicas are to have a record than the majority, unless racks fail. */
    snprintf(own[8], LINE, "min.insync.replicas=%d",
             cluster.rack_count == 0 ? chosen(CHOICE_MIN_ISR) : 1);
    snprintf(own[9], LINE, "controller.quorum.auto.join.enable=%s",
             cluster.joins_itself ? "true" : "false");
    /* A few commits, and the log of consumer offsets is cut. */
    snprintf(own[10], LINE, "offsets.topic.segment.bytes=%d", chosen(CHOICE_OFFSETS_SEGMENT_BYTES));
    snprintf(own[11], LINE, "ottla.journal.bypass.bytes=%d", chosen(CHOICE_BYPASS_BYTES));
    snprintf(own[12], LINE, "offsets.topic.replication.factor=%d", replication_factor);
    snprintf(own[13], LINE, "transaction.state.log.replication.factor=%d", replication_factor);
    snprintf(own[14], LINE, "ottla.write.caching=%s", caching_is_enabled ? "true" : "false");
    snprintf(own[15], LINE, "ottla.topic.partition.groups=%d",
             cluster.shares_groups ? MODEL_PARTITIONS : PLACEMENT_SEPARATE_MAX);
    snprintf(own[16], LINE, "broker.session.timeout.ms=%d",
             cluster.session_timeout_ms > 0 ? cluster.session_timeout_ms : METADATA_LAG_MS);
    snprintf(own[17], LINE, "replica.lag.time.max.ms=%d",
             cluster.replica_lag_ms > 0 ? cluster.replica_lag_ms : 1000);
    snprintf(own[18], LINE, "checkpoint.interval.ms=%d",
             cluster.checkpoint_ms > 0 ? cluster.checkpoint_ms : 5000);
    snprintf(own[19], LINE, "default.replication.factor=%d", replication_factor);
    snprintf(own[20], LINE, "ottla.log.dir.ephemeral=%s", cluster.is_ephemeral ? "true" : "false");
    snprintf(own[21], LINE, "%s",
             cluster.keeps_topics ? "log.retention.ms=-1" : "log.cleanup.policy=delete");
    for (int i = 0; i < FIXED; i++) {
        overrides[i] = fixed[i];
    }
    for (int i = 0; i < OWN; i++) {
        overrides[FIXED + i] = own[i];
    }
    struct config_sources sources = {.overrides = overrides, .override_count = FIXED + OWN};
    sources.override_count += sim_store_settings(overrides + FIXED + OWN);
    sources.override_count += operator_settings(node->id, overrides + sources.override_count);
    sources.override_count += journals_settings(node, overrides + sources.override_count);
    char rack[LINE];
    if (cluster.rack_count > 0) {
        snprintf(rack, LINE, "broker.rack=%d", (int)node->id % cluster.rack_count);
        overrides[sources.override_count++] = rack;
    }
    char why[CONFIG_WHY_BYTES];
    node->config = NULL;
    enum status status = config_load(&sources, &node->config, why);
    world_require(status == STATUS_OK, "the configuration: %s", why);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
struct memory_budget __real_memory_budget_divide(const struct config *config, uint64_t limit_bytes,
                                                 int shard_count);
struct memory_budget __wrap_memory_budget_divide(const struct config *config, uint64_t limit_bytes,
                                                 int shard_count);

/* The clients write little, so the shares of traffic run out only below what the configuration
 * allows. */
struct memory_budget __wrap_memory_budget_divide(const struct config *config, uint64_t limit_bytes,
                                                 int shard_count)
{
    struct memory_budget budget = __real_memory_budget_divide(config, limit_bytes, shard_count);
    uint64_t *const shares[] = {&budget.response_bytes, &budget.raft_log_bytes,
                                &budget.backlog_bytes,  &budget.uncommitted_bytes,
                                &budget.replay_bytes,   &budget.frame_bytes};
    for (size_t i = 0; i < sizeof shares / sizeof *shares && cluster.memory_bytes > 0; i++) {
        *shares[i] = *shares[i] * cluster.memory_bytes / budget.total_bytes;
    }
    budget.tail_bytes = cluster.memory_bytes > 0 ? cluster.memory_bytes / 6 : budget.tail_bytes;
    return budget;
}
/* NOLINTEND(bugprone-reserved-identifier) */

void settings_format_first(int count)
{
    struct quorum_voter first[NODES_MAX] = {0};
    char hosts[NODES_MAX][16];
    const struct quorum_list voters = {first, count};
    assert(count >= 1 && count <= cluster.count);
    for (int i = 0; i < count; i++) {
        const struct sim_node *node = &cluster.nodes[i];
        snprintf(hosts[i], sizeof hosts[i], "node%d", (int)node->id);
        first[i] = (struct quorum_voter){.node_id = node->id,
                                         .host = view_text(hosts[i]),
                                         .port = (uint16_t)node->controller_port};
        first[i].directory_id.bytes[0] = (uint8_t)node->id;
    }
    for (int i = 0; i < count; i++) {
        const struct log_dir_settings settings = {.path = "/data",
                                                  .node_id = first[i].node_id,
                                                  .cluster_id = CLUSTER_ID,
                                                  .has_peers = count > 1,
                                                  .directory_id = first[i].directory_id};
        struct log_dir *dir;
        node_enter_place(first[i].node_id);
        enum status status = log_dir_open(&settings, &dir);
        world_require(status == STATUS_OK, "formatting: %s", status_text(status));
        log_dir_close(dir);
        status = quorum_file_write("/data", voters, voters);
        world_require(status == STATUS_OK, "formatting: %s", status_text(status));
        node_leave_place(first[i].node_id);
    }
}

/* ---- The search for the voters ------------------------------------------------------------- */

static bool may_ask(const struct sim_node *asker, const struct sim_node *other)
{
    return other != asker && other->broker != NULL && !other->is_paused && !other->is_off &&
           other->broker->cluster_id != NULL && other->broker->shards[0].replicas != NULL &&
           !network.cut[asker->id][other->id] && !network.cut[other->id][asker->id];
}

static bool leads_metadata(const struct sim_node *node)
{
    const struct group *group = replicas_group(node->broker->shards[0].replicas, METADATA_GROUP_ID);
    return group != NULL && group->leads;
}

static void copy_voters(struct broker *broker, const struct sim_node *from,
                        struct quorum_list *found)
{
    const struct quorum_voter *voters = cluster_voters(&from->broker->shards[0], &found->count);
    found->voters = arena_take(&broker->arena, (size_t)found->count, sizeof *found->voters);
    for (int i = 0; i < found->count; i++) {
        found->voters[i] = voters[i];
        found->voters[i].host = arena_copy(&broker->arena, voters[i].host);
    }
    world_say("node %d hears from node %d that %d nodes vote on metadata", broker->node_id,
              from->id, found->count);
}

/* In place of the broker's own: whoever leads is asked first, then anybody. */
enum status quorum_search(struct broker *broker, struct quorum_list *found, struct buffer *failures)
{
    (void)failures;
    const struct sim_node *asker = node_current();
    int first = (int)world_random((uint64_t)cluster.count);
    assert(asker != NULL && found != NULL);
    for (int i = 0; i < 2 * cluster.count; i++) {
        const struct sim_node *other = &cluster.nodes[(first + i) % cluster.count];
        if (may_ask(asker, other) && (i >= cluster.count || leads_metadata(other))) {
            copy_voters(broker, other, found);
            return STATUS_OK;
        }
    }
    return STATUS_CLOSED; /* its supervisor starts it again */
}
