/* Four brokers, with or without separate controllers. One broker is late for longer than every
 * timeout. Meanwhile topics are created, grown and recreated, clients use them, and the
 * coordinators move to that broker and away again. Every transaction must get its markers, and the
 * offsets of the group and of the queue must always be the acknowledged ones.
 *
 * At the end a job recreates topics faster than a broker follows. That broker must be fenced, and
 * must catch up once its fault has ended, although the job goes on. */
#include "tests/sim/cluster/late/late_node.h"

#include <inttypes.h>
#include <string.h>

#include "base/bytes.h"
#include "broker/config/topic_name.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/shard_replicas.h"
#include "tests/sim/cluster/late/requests.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

enum { BROKERS = 4, TOPICS = 3, MAX_PARTITIONS = 3, MAX_OFFSETS = 512, MAX_ACTIONS = 60 };
enum { LONG_SESSION_MS = 18000, MIN_LATE_MS = 6000, MAX_LATE_MS = 35000, MAX_IDLE_MS = 8000 };
enum { JOB_PAUSE_MS = 400, FENCED_MS = 40000, CAUGHT_UP_MS = 5000 };

enum outcome { NO_RECORD, OPEN, ABORTED, COMMITTED };

struct partition_model {
    enum outcome records[MAX_OFFSETS];
    int32_t sequence;
    int64_t committed_offset;
    int64_t queue_offset;
};

struct topic_model {
    int32_t partition_count;
    int32_t replica_count;
    bool has_commit;
    struct partition_model partitions[MAX_PARTITIONS];
};

static const char *const names[TOPICS] = {"debits", "credits", "fees"};

static struct {
    struct sim_node *late;
    struct topic_model topics[TOPICS];
    struct late_producer producer;
    bool is_in_transaction;
} state;

static void run_for_ms(uint64_t ms)
{
    uint64_t until_ns = world.now_ns + ms * MS_NS;
    while (world_next(until_ns)) {
    }
}

static struct sim_node *any_broker(void)
{
    return &cluster.nodes[cluster.controller_count + (int)world_random(BROKERS)];
}

/* Leaders ----------------------------------------------------------------------------------- */

static void move_leaders(const char *name, const struct sim_node *heir)
{
    for (int32_t p = 0; late_topic(name) != NULL && p < late_topic(name)->partition_count; p++) {
        const struct partition *leader = late_leader(name, p);
        int from = leader != NULL ? leader->group->shard->broker->node_id : heir->id;
        if (from != heir->id && group_member_flags(leader->group, heir->id) == RAFT_VOTER) {
            node_enter_place(from);
            group_step(leader->group,
                       &(struct raft_event){.kind = RAFT_EVENT_TRANSFER, .node = heir->id});
            node_leave_place(from);
        }
    }
}

static void move_coordinators(const struct sim_node *heir)
{
    static const char *const topics[] = {TOPIC_CONSUMER_OFFSETS, TOPIC_TRANSACTION_STATE,
                                         TOPIC_SHARE_GROUP_STATE};
    world_say("coordinators move to node %d", heir->id);
    for (size_t i = 0; i < sizeof topics / sizeof *topics; i++) {
        if (!world_chance(4)) {
            move_leaders(topics[i], heir);
        }
    }
    scenario_step();
}

static void retrying(void)
{
    run_for_ms(world_random(200));
    if (world_chance(4)) {
        move_coordinators(any_broker());
    }
}

/* Clients ----------------------------------------------------------------------------------- */

static bool is_listed_as_fenced(const struct sim_node *node)
{
    const struct broker *other = cluster.nodes[node->id == 1 ? 1 : 0].broker;
    return cluster_image_find(other->shards[0].metadata->cluster, node->id)->is_fenced;
}

/* A sole replica on the late broker goes on leading after its topic is deleted. New ones avoid that
 * broker while it is late, because they would only wait for it. As in Kafka, it cannot get one
 * while it is still fenced. */
static void draw_replicas(int32_t replicas[BROKERS], int32_t count)
{
    const struct sim_node *first = count == 1 ? state.late : any_broker();
    while (count == 1 && (lateness_holds(first) || is_listed_as_fenced(first))) {
        first = any_broker();
    }
    for (int i = 0; i < count; i++) {
        replicas[i] =
            cluster.controller_count + 1 + (first->id - cluster.controller_count - 1 + i) % BROKERS;
    }
}

static void check_offsets(int t, int32_t p)
{
    const struct partition_model *model = &state.topics[t].partitions[p];
    int64_t offset = late_fetch_offset(names[t], p);
    /* A late coordinator may have taken the first commit with too low a partition count. */
    bool may_count_as_added = model->committed_offset == -1 && p > 0 && state.topics[t].has_commit;
    world_require(offset == model->committed_offset || (may_count_as_added && offset == 0),
                  "the group has offset %" PRId64 " in %s-%d, and has committed %" PRId64, offset,
                  names[t], p, model->committed_offset);
    offset = late_describe_queue(names[t], p);
    world_require(offset == model->queue_offset,
                  "the queue starts at %" PRId64 " in %s-%d, instead of %" PRId64, offset, names[t],
                  p, model->queue_offset);
}

static void use_partition(int t, int32_t p)
{
    struct partition_model *model = &state.topics[t].partitions[p];
    world_say("the clients use %s-%d", names[t], p);
    int64_t offset = late_produce(&state.producer, names[t], p, model->sequence++);
    world_require(offset >= 0 && offset < MAX_OFFSETS, "offset %" PRId64, offset);
    model->records[offset] = OPEN;
    state.is_in_transaction = true;
    if (world_chance(4)) {
        check_offsets(t, p);
    }
    if (world_chance(2)) {
        late_commit_offset(names[t], p, offset + 1);
        model->committed_offset = offset + 1;
        state.topics[t].has_commit = true;
    }
    if (world_chance(2)) {
        late_set_queue(names[t], p, offset);
        model->queue_offset = offset;
    }
}

static void add_partition(int t, bool recreates)
{
    struct topic_model *topic = &state.topics[t];
    int32_t replicas[BROKERS];
    if (recreates) {
        topic->partition_count = 0;
        topic->has_commit = false;
        topic->replica_count = world_chance(3) ? 1 : 3;
    }
    draw_replicas(replicas, topic->replica_count);
    (recreates ? late_recreate : late_grow)(names[t], replicas, topic->replica_count);
    topic->partitions[topic->partition_count] = (struct partition_model){
        .committed_offset = topic->has_commit ? 0 : -1, .queue_offset = -1};
    use_partition(t, topic->partition_count++);
}

static struct partition_model *model_at(int index)
{
    return &state.topics[index / MAX_PARTITIONS].partitions[index % MAX_PARTITIONS];
}

static void end_transaction(void)
{
    if (!state.is_in_transaction) {
        return;
    }
    enum outcome outcome = world_chance(3) ? ABORTED : COMMITTED;
    late_end_transaction(&state.producer, outcome == COMMITTED);
    state.is_in_transaction = false;
    for (int i = 0; i < TOPICS * MAX_PARTITIONS; i++) {
        struct partition_model *model = model_at(i);
        model->sequence = state.producer.version == 1 ? model->sequence : 0;
        for (int at = 0; at < MAX_OFFSETS; at++) {
            model->records[at] = model->records[at] == OPEN ? outcome : model->records[at];
        }
    }
}

static void delete_queue(void)
{
    late_delete_queue();
    for (int i = 0; i < TOPICS * MAX_PARTITIONS; i++) {
        model_at(i)->queue_offset = -1;
    }
}

static void act(void)
{
    int t = (int)world_random(TOPICS);
    int32_t count = state.topics[t].partition_count;
    uint64_t choice = world_random(16);
    if (choice < 4 || count == 0) {
        add_partition(t, count == 0 || count == MAX_PARTITIONS || world_chance(2));
    } else if (choice < 6) {
        use_partition(t, (int32_t)world_random((uint64_t)count));
    } else if (choice < 9) {
        end_transaction();
    } else if (choice < 12) {
        move_coordinators(state.late);
    } else if (choice == 12) {
        move_leaders(names[t], any_broker());
    } else if (choice == 13) {
        delete_queue();
    } else {
        run_for_ms(world_random(MAX_IDLE_MS));
    }
}

/* The end of a round ------------------------------------------------------------------------ */

static void note_record(void *context, const struct batch_header *header,
                        const struct record *record)
{
    enum outcome *records = context;
    world_require(record->offset < MAX_OFFSETS, "the log is too long for the model");
    if (!batch_has(header, BATCH_CONTROL)) {
        records[record->offset] = OPEN;
        return;
    }
    for (int64_t at = record->offset - 1; at >= 0 && records[at] == OPEN; at--) {
        records[at] = load_be16(record->key.data + 2) == 1 ? COMMITTED : ABORTED;
    }
}

static void check_markers(int t, int32_t p)
{
    static const char *const words[] = {"missing", "open", "aborted", "committed"};
    const enum outcome *expected = state.topics[t].partitions[p].records;
    enum outcome found[MAX_OFFSETS] = {0};
    struct log_reader reader;
    const struct partition *leader = late_leader(names[t], p);
    world_require(leader != NULL, "%s-%d has no leader", names[t], p);
    int node = leader->group->shard->broker->node_id;
    node_enter_place(node);
    log_reader_start(&reader, leader->log, note_record, found);
    reader.reads_control = true;
    while (log_reader_step(&reader, 1 << 20) == STATUS_OK) {
    }
    log_reader_free(&reader);
    node_leave_place(node);
    for (int at = 0; at < MAX_OFFSETS; at++) {
        world_require(found[at] == expected[at], "offset %d of %s-%d is %s instead of %s", at,
                      names[t], p, words[found[at]], words[expected[at]]);
    }
}

static void each_partition(void (*check)(int t, int32_t p))
{
    for (int t = 0; t < TOPICS; t++) {
        for (int32_t p = 0; p < state.topics[t].partition_count; p++) {
            check(t, p);
        }
    }
}

/* While the active controller is late, no topic can change. The main run has that case. */
static void choose_late_broker(void)
{
    do {
        state.late = any_broker();
    } while (controller_is_here(state.late->broker));
}

static void run_round(void)
{
    choose_late_broker();
    for (uint64_t left = world_random(4); left > 0; left--) {
        add_partition((int)world_random(TOPICS), true);
    }
    enum lateness_kind kind = (enum lateness_kind)world_random(LATENESS_KINDS);
    bool trickles = world_chance(4);
    lateness_begin(state.late, kind, trickles,
                   MIN_LATE_MS + world_random(MAX_LATE_MS - MIN_LATE_MS));
    for (int i = 0; i < MAX_ACTIONS && lateness_holds(state.late); i++) {
        act();
    }
    end_transaction();
    lateness_end(state.late);
    late_init_producer(&state.producer); /* it waits for the markers */
    for (int i = 0; i < TOPICS * MAX_PARTITIONS; i++) {
        model_at(i)->sequence = 0;
    }
    scenario_settle();
    each_partition(check_markers);
    each_partition(check_offsets);
}

/* A lag that grows -------------------------------------------------------------------------- */

static bool is_fenced(void)
{
    return is_listed_as_fenced(state.late) &&
           (state.late->lateness.kind == LATE_UNAWARE || replicas_are_fenced(state.late->broker));
}

static bool has_caught_up(void)
{
    const struct metadata_cache *metadata = state.late->broker->shards[0].metadata;
    return metadata_topic_by_id(metadata, late_topic(names[0])->id) != NULL;
}

static void recreate_until(bool (*holds)(void), uint64_t max_ms, const char *failure)
{
    uint64_t deadline_ns = world.now_ns + max_ms * MS_NS;
    do {
        world_require(world.now_ns < deadline_ns, "node %d %s", state.late->id, failure);
        for (int t = 0; t < 2; t++) {
            int32_t replicas[BROKERS];
            draw_replicas(replicas, 3);
            late_recreate(names[t], replicas, 3);
        }
        run_for_ms(JOB_PAUSE_MS);
    } while (!holds());
}

static void outrun_broker(void)
{
    choose_late_broker();
    lateness_begin(state.late, (enum lateness_kind)world_random(LATENESS_KINDS), true, FENCED_MS);
    recreate_until(is_fenced, FENCED_MS, "falls ever further behind, and is not fenced");
    lateness_end(state.late);
    recreate_until(has_caught_up, CAUGHT_UP_MS, "does not catch up");
    scenario_settle();
}

static void run_cluster(void)
{
    int controllers = world_chance(3) ? 3 : 0;
    cluster_start(controllers + BROKERS, false, false, world.seed);
    cluster.controller_count = controllers;
    cluster.session_timeout_ms = world_chance(3) ? 0 : LONG_SESSION_MS;
    scenario.partition_count = 1;
    scenario.replication_factor = 3;
    for (int i = 0; i < cluster.count; i++) {
        node_start(&cluster.nodes[i]);
    }
    scenario_settle();
    late_requests_start(retrying);
    state.producer.version = 1 + (int)world_random(2);
    late_init_producer(&state.producer);
    run_round();
    if (cluster.session_timeout_ms == 0) {
        outrun_broker();
    } else {
        run_round();
    }
}

void late_node_run(uint64_t seed, bool verbose)
{
    scenario_run(seed, verbose, run_cluster);
    memset(&state, 0, sizeof state);
}
