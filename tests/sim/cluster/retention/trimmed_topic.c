/* One client creates the topic, writes to it and commits for its groups. A commit counts from the
 * moment that it is sent, because it may take effect without a response. */
#include "tests/sim/cluster/retention/trimmed_topic.h"

#include <inttypes.h>
#include <string.h>

#include "base/min_max.h"
#include "broker/metadata/cluster_image.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/disk_cuts.h"
#include "broker/replica/read.h"
#include "messages/create_topics.h"
#include "messages/errors.h"
#include "messages/find_coordinator.h"
#include "messages/incremental_alter_configs.h"
#include "messages/offset_commit.h"
#include "messages/produce.h"
#include "protocol/records.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/retention/missed_records.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

enum { PLACE = LEDGER_FIRST_PLACE - 9, PACE_MS = 100, WATCH_MS = 50, TIMEOUT_MS = 500 };
enum { GROUPS = 2, TOPIC_RESOURCE = 2, LIMIT_BYTES = 4000, AGE_MS = 3600 * 1000 };

static const char *const group_ids[GROUPS] = {"a", "b"};

static struct {
    struct caller caller;
    enum retention_choice rule;
    bool has_topic;
    bool is_done;
    int64_t end_offset; /* the highest of any replica so far */
    int64_t last_end;   /* that a leader had; less after a loss */
    int64_t max_start;
    int64_t max_cut;
    int64_t sent[GROUPS];
    int group;           /* of the commit in flight */
    uint64_t keep_ns;    /* when the topic is to become kept; 0: it is not */
    int64_t kept_offset; /* the log end when that was acknowledged; INT64_MAX before */
    bool is_empty;       /* on all replicas */
} state;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
int64_t __real_cluster_image_number(const struct cluster_image *image, const struct config *config,
                                    enum config_key key);
int64_t __wrap_cluster_image_number(const struct cluster_image *image, const struct config *config,
                                    enum config_key key);

bool __real_disk_cuts_apply(struct replicas *replicas, const struct disk_log *log, int64_t offset);
bool __wrap_disk_cuts_apply(struct replicas *replicas, const struct disk_log *log, int64_t offset);

/* A node may fail before the next look at its log. */
bool __wrap_disk_cuts_apply(struct replicas *replicas, const struct disk_log *log, int64_t offset)
{
    bool is_cut = __real_disk_cuts_apply(replicas, log, offset);
    state.max_cut = is_cut ? max_i64(state.max_cut, offset) : state.max_cut;
    return is_cut;
}

/* The key's minimum is far above what a simulated cluster writes. */
int64_t __wrap_cluster_image_number(const struct cluster_image *image, const struct config *config,
                                    enum config_key key)
{
    bool is_replaced =
        state.rule == RETENTION_DISK && !state.is_done && key == CONFIG_OTTLA_RETENTION_DISK_BYTES;
    return is_replaced ? LIMIT_BYTES : __real_cluster_image_number(image, config, key);
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* Also makes the checks of retention frequent. */
static void watch(void *, uint64_t)
{
    int64_t limit =
        state.rule == RETENTION_GROUPS ? min_i64(state.sent[0], state.sent[1]) : state.kept_offset;
    state.is_empty = true;
    for (const struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count;
         node++) {
        const struct partition *replica = node_replica(node, TRIMMED_TOPIC, 0);
        if (!replica_is_open(replica)) {
            continue;
        }
        int64_t start = partition_start_offset(replica);
        int64_t end = replica_end(replica, READ_UNCOMMITTED);
        world_require(start <= limit,
                      "node %d has deleted " TRIMMED_TOPIC " up to %" PRId64 ", past %" PRId64,
                      node->id, start, limit);
        state.end_offset = max_i64(state.end_offset, end);
        state.last_end = replica->group->leads ? end : state.last_end;
        state.max_start = max_i64(state.max_start, start);
        state.is_empty = state.is_empty && start == end;
        if (world_chance(10)) {
            replica->group->shard->replicas->next_retention_ms = 0;
        }
    }
    world_after((uint64_t)WATCH_MS * MS_NS, watch, NULL, 0);
}

static void next(void *context, uint64_t tag);

static void later(void *, const void *)
{
    world_after(1000 + world_random((uint64_t)PACE_MS * MS_NS), next, NULL, 0);
}

static void created(void *, const void *message)
{
    const struct create_topics_response *response = message;
    int16_t error = response == NULL ? KAFKA_REQUEST_TIMED_OUT : response->topics[0].error_code;
    world_require(error != KAFKA_INVALID_CONFIG, "the settings of " TRIMMED_TOPIC " are rejected");
    state.has_topic = error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS;
    later(NULL, NULL);
}

static void create(void)
{
    bool has_groups = state.rule == RETENTION_GROUPS;
    struct create_topics_request_creatable_topic_config configs[] = {
        {VIEW_LITERAL("internal.segment.bytes"), VIEW_LITERAL("200")},
        {VIEW_LITERAL("retention.ms"), view_text(has_groups ? "1" : "31536000000")},
        {VIEW_LITERAL("ottla.retention.groups"), VIEW_LITERAL("a,b")},
    };
    struct create_topics_request_creatable_topic topic = {.name = VIEW_LITERAL(TRIMMED_TOPIC),
                                                          .num_partitions = 1,
                                                          .replication_factor = replication_factor,
                                                          .configs = configs,
                                                          .configs_count = has_groups ? 3 : 2};
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = TIMEOUT_MS};
    caller_ask(&state.caller, client_any_node(), API_CREATE_TOPICS, 5, &request, created);
}

static int any_leader(void)
{
    int first = client_any_node();
    int id = first;
    do {
        const struct partition *replica = node_replica(node_find(id), TRIMMED_TOPIC, 0);
        if (replica != NULL && replica->group->leads) {
            break;
        }
        id = client_next_node(id);
    } while (id != first);
    return id;
}

/* The records are so old that they have expired by every node's clock. */
static void produce(void)
{
    struct batch_builder builder;
    struct buffer bytes = {0};
    batch_builder_start(&builder);
    batch_builder_add(&builder, client_time_ms() - AGE_MS, VIEW_NULL, VIEW_EMPTY, NULL, 0);
    batch_builder_finish(&builder, 0, &bytes);
    struct produce_request_partition_produce_data part = {.records.bytes = buffer_view(&bytes)};
    struct produce_request_topic_produce_data topic = {
        .name = VIEW_LITERAL(TRIMMED_TOPIC), .partition_data = &part, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = TIMEOUT_MS, .topic_data = &topic, .topic_data_count = 1};
    caller_ask(&state.caller, any_leader(), API_PRODUCE, 9, &request, later);
    buffer_free(&bytes);
}

/* Moves the group a random part of the way to the end. */
static void found(void *, const void *message)
{
    const struct find_coordinator_response *response = message;
    if (response == NULL || response->error_code != KAFKA_NONE) {
        later(NULL, NULL);
        return;
    }
    int64_t *sent = &state.sent[state.group];
    int64_t lag = state.end_offset - *sent;
    *sent += clients_are_stopping() ? lag : (int64_t)world_random((uint64_t)lag + 1);
    struct offset_commit_request_offset_commit_request_partition partition = {
        0, min_i64(*sent, state.last_end), -1, -1, VIEW_EMPTY};
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = VIEW_LITERAL(TRIMMED_TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = offset_commit_request_default;
    request.group_id = view_text(group_ids[state.group]);
    request.topics = &topic;
    request.topics_count = 1;
    caller_ask(&state.caller, response->node_id, API_OFFSET_COMMIT, 8, &request, later);
}

static void commit(void)
{
    state.group = (int)world_random(GROUPS);
    const struct find_coordinator_request request = {.key = view_text(group_ids[state.group])};
    caller_ask(&state.caller, client_any_node(), API_FIND_COORDINATOR, 3, &request, found);
}

static void kept(void *, const void *message)
{
    const struct incremental_alter_configs_response *response = message;
    if (response != NULL && response->responses[0].error_code == KAFKA_NONE) {
        world_say(TRIMMED_TOPIC " is kept from offset %" PRId64 " on", state.end_offset);
        state.kept_offset = state.end_offset;
        state.keep_ns = 0;
    }
    later(NULL, NULL);
}

static void keep(void)
{
    struct incremental_alter_configs_request_alterable_config config = {
        VIEW_LITERAL("retention.ms"), 0, VIEW_LITERAL("-1")};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        TOPIC_RESOURCE, VIEW_LITERAL(TRIMMED_TOPIC), &config, 1};
    const struct incremental_alter_configs_request request = {&resource, 1};
    caller_ask(&state.caller, client_any_node(), API_INCREMENTAL_ALTER_CONFIGS, 1, &request, kept);
}

static void next(void *, uint64_t)
{
    if (state.is_done) {
        return;
    }
    if (!clients_topic_exists()) {
        later(NULL, NULL);
    } else if (!state.has_topic) {
        create();
    } else if (state.rule == RETENTION_GROUPS && (clients_are_stopping() || world_chance(8))) {
        commit();
    } else if (state.keep_ns > 0 && state.keep_ns < world.now_ns && state.max_start > 0) {
        keep();
    } else {
        produce();
    }
}

void trimmed_topic_start(void)
{
    state.rule = chosen(CHOICE_RETENTION);
    state.kept_offset = INT64_MAX;
    if (state.rule == RETENTION_DISK) {
        state.keep_ns = 1 + world_random((uint64_t)chosen(CHOICE_FAULT_SECONDS) * 1000) * MS_NS;
    }
    if (state.rule != RETENTION_NONE) {
        caller_start(&state.caller, PLACE, NULL);
        later(NULL, NULL);
        watch(NULL, 0);
    }
    missed_records_start();
}

bool trimmed_topic_is_done(void)
{
    state.is_done = state.rule == RETENTION_NONE ||
                    (state.rule == RETENTION_GROUPS ? state.is_empty : state.max_start > 0);
    return state.is_done && missed_records_are_done();
}

int64_t trimmed_topic_max_start(void)
{
    return max_i64(state.max_start, state.max_cut);
}

void trimmed_topic_tell(void)
{
    world_say("the groups have sent %" PRId64 " and %" PRId64, state.sent[0], state.sent[1]);
    for (int id = 1; id <= cluster.count; id++) {
        const struct partition *replica = node_replica(node_find(id), TRIMMED_TOPIC, 0);
        if (replica_is_open(replica)) {
            world_say("node %d has offsets %" PRId64 " to %" PRId64, id,
                      partition_start_offset(replica), replica_end(replica, READ_UNCOMMITTED));
        }
    }
}

void trimmed_topic_end(void)
{
    memset(&state, 0, sizeof state);
}
