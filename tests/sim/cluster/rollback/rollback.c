/* Each disk is copied at its own time while records are written and leaders change. All nodes then
 * return from the copies in a random order, and some crash again. In the end the replicas are equal
 * and in the ISR, have every record that was acknowledged after the restore, and have kept aside
 * the records that they gave up. */
#include "tests/sim/cluster/rollback/rollback.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/quorum/history_guard.h"
#include "broker/replica/group_journal.h"
#include "broker/replica/log_reader.h"
#include "broker/replica/partition.h"
#include "broker/replica/replicas.h"
#include "messages/create_topics.h"
#include "messages/errors.h"
#include "messages/produce.h"
#include "storage/log_dir.h"
#include "tests/sim/cluster/balance/operator.h"
#include "tests/sim/cluster/caller.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"
#include "tests/sim/sim_file.h"

#define TOPIC "rolled-back"
#define FIRST_SERIAL 0x5e71a15e71a10000u /* occurs in no file by chance */

enum { PARTITIONS = 3, MAX_RECORDS = 2048, STEP_MS = 50, LIVENESS_STEPS = 1200 };

/* The serial number at each offset; 0: none. */
struct contents {
    uint64_t serials[MAX_RECORDS];
};

struct volume_snapshot {
    struct sim_disk *disk;
    struct contents logs[PARTITIONS]; /* up to committed_end */
};

static struct {
    struct caller caller;
    uint64_t serial;                /* of the request in flight */
    int partition;                  /* likewise */
    uint64_t max_terms[PARTITIONS]; /* in any snapshot */
    struct contents acked[PARTITIONS];
    struct volume_snapshot snapshots[NODES_MAX];
} state;

bool rollback_has_happened;

static struct partition *replica_on(const struct sim_node *node, int partition)
{
    const struct topic_image *topic =
        node->broker == NULL
            ? NULL
            : replicas_topic(node->broker->shards[0].replicas, VIEW_LITERAL(TOPIC));
    if (topic == NULL) {
        return NULL;
    }
    uint64_t id = topic_image_group(topic, partition)->id;
    return replicas_partition(broker_shard_of(node->broker, id)->replicas, id, partition);
}

static struct sim_node *leader_of(int partition)
{
    for (int i = 0; i < cluster.count; i++) {
        const struct partition *replica = replica_on(&cluster.nodes[i], partition);
        if (replica != NULL && replica->group->leads) {
            return &cluster.nodes[i];
        }
    }
    return NULL;
}

static void note_record(void *context, const struct batch_header *header,
                        const struct record *record)
{
    struct contents *contents = context;
    (void)header;
    world_require(record->offset < MAX_RECORDS, "the log is too long for the model");
    memcpy(&contents->serials[record->offset], record->value.data, sizeof(uint64_t));
}

static void read_log(const struct sim_node *node, struct partition_log *log, struct contents *out)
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
    topic.num_partitions = PARTITIONS;
    topic.replication_factor = (int16_t)cluster.count;
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    caller_ask(&state.caller, 1, API_CREATE_TOPICS, 5, &request, created);
}

static void produced(void *owner, const void *message)
{
    const struct produce_response *response = message;
    (void)owner;
    if (response == NULL ||
        response->responses[0].partition_responses[0].error_code != KAFKA_NONE ||
        !rollback_has_happened) {
        return;
    }
    int64_t offset = response->responses[0].partition_responses[0].base_offset;
    world_require(offset < MAX_RECORDS && state.acked[state.partition].serials[offset] == 0,
                  "offset %" PRId64 " is acknowledged twice after the restore", offset);
    state.acked[state.partition].serials[offset] = state.serial;
}

static void produce(int partition, const struct sim_node *leader)
{
    struct batch_builder builder;
    struct buffer bytes = {0};
    world_require(!rollback_has_happened || raft_term(replica_on(leader, partition)->group->raft) >
                                                state.max_terms[partition],
                  "node %d leads in a term from before the restore", leader->id);
    state.partition = partition;
    state.serial++;
    batch_builder_start(&builder);
    batch_builder_add(&builder, client_time_ms(), VIEW_NULL,
                      (struct view){(const uint8_t *)&state.serial, sizeof state.serial}, NULL, 0);
    batch_builder_finish(&builder, 0, &bytes);
    struct produce_request_partition_produce_data part = {.index = partition,
                                                          .records.bytes = buffer_view(&bytes)};
    struct produce_request_topic_produce_data topic = {
        .name = VIEW_LITERAL(TOPIC), .partition_data = &part, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = 500, .topic_data = &topic, .topic_data_count = 1};
    caller_ask(&state.caller, leader->id, API_PRODUCE, 9, &request, produced);
    buffer_free(&bytes);
}

/* As the manual says, a node that stops for its metadata log starts again empty. */
static void step(void)
{
    uint64_t until_ns = world.now_ns + (uint64_t)STEP_MS * MS_NS;
    while (world_next(until_ns)) {
    }
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        if (node->broker != NULL && history_guard_must_stop(node->broker)) {
            world_require(rollback_has_happened, "node %d stops without a cause", node->id);
            node_kill(node, false);
            node_lose_disk(node);
            memset(state.snapshots[i].logs, 0, sizeof state.snapshots[i].logs);
            node_start(node);
        }
    }
}

static void work(uint64_t max_steps, bool crashes)
{
    for (uint64_t left = world_random(max_steps); left > 0; left--) {
        int partition = (int)world_random(1 + world_random(PARTITIONS));
        struct sim_node *node = &cluster.nodes[world_random((uint64_t)cluster.count)];
        struct sim_node *leader = leader_of(partition);
        if (crashes && node->broker != NULL && world_chance(40)) {
            node_kill(node, world_chance(2));
            node_start(node);
        } else if (leader != NULL && world_chance(30)) {
            node_enter_place(leader->id);
            group_step(replica_on(leader, partition)->group,
                       &(struct raft_event){.kind = RAFT_EVENT_TRANSFER, .node = RAFT_NO_NODE});
            node_leave_place(leader->id);
        } else if (leader != NULL && !caller_waits(&state.caller)) {
            produce(partition, leader);
        }
        step();
    }
}

static void settle(void)
{
    for (int steps = 0, calm = 0; calm < 10; steps++) {
        world.verbose |= steps == LIVENESS_STEPS;
        bool is_whole = check_is_whole(steps == LIVENESS_STEPS) && !caller_waits(&state.caller);
        world_require(steps < LIVENESS_STEPS, "the cluster with snapshots does not become whole");
        if (is_whole && replica_on(cluster.nodes, 0) == NULL && !rollback_has_happened) {
            create_topic();
        }
        for (int i = 0; i < cluster.count * PARTITIONS; i++) {
            is_whole =
                is_whole && replica_on(&cluster.nodes[i / PARTITIONS], i % PARTITIONS) != NULL;
        }
        calm = is_whole ? calm + 1 : 0;
        step();
    }
}

/* Disks ------------------------------------------------------------------------------------- */

static struct sim_disk *copy_disk(const struct sim_disk *from)
{
    struct sim_disk *copy = sim_disk_new(world_random(UINT32_MAX));
    sim_disk_use(copy);
    for (size_t i = 1; i < from->seen.count; i++) { /* the first is the root */
        const struct sim_name *name = &from->seen.names[i];
        struct sim_inode *inode = memory_new_zero(1, sizeof *inode);
        inode->is_directory = name->inode->is_directory;
        sim_image_copy(&inode->seen, &name->inode->seen);
        sim_inode_sync(inode);
        copy->used += inode->seen.size;
        sim_change_note(NULL, name->path, inode);
        sim_tree_add(&copy->seen, name->path, inode);
    }
    sim_changes_store(NULL);
    sim_disk_use(NULL);
    return copy;
}

/* Below this offset the disk shows that the records are committed. A placed batch is synced before
 * its commit, so recovery may take it for an uncommitted entry until a checkpoint covers it. */
static int64_t committed_end(const struct sim_node *node, const struct partition *replica)
{
    const struct group *group = replica->group;
    struct checkpoint checkpoint;
    int64_t end = 0;
    if (!placing_exists(group, 0)) {
        return partition_log_synced(replica->log);
    }
    node_enter_place(node->id);
    if (checkpoint_read(log_dir_groups_path(group->dir->data->log_dir), group->id, &checkpoint) ==
        STATUS_OK) {
        const struct checkpoint_partition *known =
            checkpoint_find(&checkpoint, group->topic->id, replica->number);
        end = known != NULL ? known->next_offset : 0;
        checkpoint_free(&checkpoint);
    }
    node_leave_place(node->id);
    world_say("partition %d has placed batches from offset %" PRId64, replica->number, end);
    return end;
}

static void take_snapshot(const struct sim_node *node)
{
    struct volume_snapshot *snapshot = &state.snapshots[node->id - 1];
    world_say("the disk of node %d is copied", node->id);
    snapshot->disk = copy_disk(node->disk);
    for (int i = 0; i < PARTITIONS; i++) {
        const struct partition *replica = replica_on(node, i);
        if (replica != NULL) {
            uint64_t term = raft_term(replica->group->raft);
            state.max_terms[i] = term > state.max_terms[i] ? term : state.max_terms[i];
            read_log(node, replica->log, &snapshot->logs[i]);
            for (int64_t at = committed_end(node, replica); at < MAX_RECORDS; at++) {
                snapshot->logs[i].serials[at] = 0;
            }
        }
    }
}

static void roll_back(void)
{
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        node_kill(node, false);
        sim_disk_free(node->disk);
        node->disk = state.snapshots[i].disk;
    }
    for (int i = 0; i < 10000 / STEP_MS; i++) {
        step();
    }
    world_say("all disks are rolled back");
    rollback_has_happened = true;
    check_end();
    check_start();
}

static bool is_kept_aside(const struct sim_disk *disk, uint64_t serial)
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

static void check_partition(int partition)
{
    static struct contents first;
    static struct contents own;
    read_log(cluster.nodes, replica_on(cluster.nodes, partition)->log, &first);
    for (int i = 0; i < cluster.count; i++) {
        const struct sim_node *node = &cluster.nodes[i];
        read_log(node, replica_on(node, partition)->log, &own);
        for (int at = 0; at < MAX_RECORDS; at++) {
            uint64_t acked = state.acked[partition].serials[at];
            uint64_t old = state.snapshots[i].logs[partition].serials[at];
            const char *fault = NULL;
            if (acked != 0 && own.serials[at] != acked) {
                fault = "lacks a record that was acknowledged after the restore";
            } else if (own.serials[at] != first.serials[at]) {
                fault = "differs from node 1";
            } else if (old != 0 && old != own.serials[at] && !is_kept_aside(node->disk, old)) {
                fault = "has deleted a record of its snapshot";
            }
            world_require(fault == NULL, TOPIC "-%d, offset %d: node %d %s", partition, at,
                          node->id, fault);
        }
    }
}

static void shuffle(struct sim_node *order[NODES_MAX], int count)
{
    for (int i = 0; i < count; i++) {
        int other = (int)world_random((uint64_t)i + 1);
        order[i] = order[other];
        order[other] = &cluster.nodes[i];
    }
}

static void run_cluster(int count)
{
    struct sim_node *order[NODES_MAX] = {0};
    bool changes_metadata = world_chance(4); /* a restarted node registers again */
    for (int i = 0; i < count; i++) {
        node_start(&cluster.nodes[i]);
    }
    settle();
    shuffle(order, count);
    for (int i = 0; i < count; i++) {
        work(160, changes_metadata);
        take_snapshot(order[i]);
    }
    roll_back();
    if (world_chance(2)) { /* else the oldest snapshot starts first, which is the worst order */
        shuffle(order, count);
    }
    for (int i = 0; i < count; i++) {
        node_start(order[i]);
        work(world_chance(4) ? 3 : 120, world_chance(2));
    }
    settle();
    work(20, false);
    settle();
    for (int i = 0; i < PARTITIONS; i++) {
        check_partition(i);
    }
}

void rollback_run(uint64_t seed, bool verbose)
{
    /* Other settings follow from the seed modulo 3, 4, 5 and 8. */
    if (seed / 8 % 4 != seed % 4) {
        return;
    }
    bool has_store = sim_store.is_enabled;
    bool has_operator = operator_is_enabled;
    sim_store.is_enabled = operator_is_enabled = false;
    memset(&state, 0, sizeof state);
    state.serial = FIRST_SERIAL;
    world_start(seed, verbose);
    check_start();
    network_start(node_accept);
    cluster_start(world_chance(4) ? 5 : 3, false, false, seed);
    caller_start(&state.caller, NODES_MAX + 1, NULL);
    run_cluster(cluster.count);
    cluster_end();
    network_end();
    world_end();
    check_end();
    rollback_has_happened = false;
    sim_store.is_enabled = has_store;
    operator_is_enabled = has_operator;
}
