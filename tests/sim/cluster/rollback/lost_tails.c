/* Groups read a topic whose log loses its tail: by a power cut with write caching, by the loss of a
 * sole replica's disk or journal, or by an unclean election. Other rounds only crash a replica.
 * Meanwhile leaders are paused or killed right after their election, the controller or the
 * coordinators stop, and commits arrive late. Consumers commit no leader epoch, that of their last
 * record, or the one that OffsetFetch gave them.
 *
 * A commit stands for the records that its group has read. Once new records have taken the offsets
 * of some of them, OffsetFetch must return the first such offset. It never returns a lower one. */
#include "tests/sim/cluster/rollback/lost_tails.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "broker/config/topic_name.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "messages/create_topics.h"
#include "messages/elect_leaders.h"
#include "messages/errors.h"
#include "messages/join_group.h"
#include "messages/offset_commit.h"
#include "messages/offset_fetch.h"
#include "messages/sync_group.h"
#include "tests/sim/cluster/caching/caching.h"
#include "tests/sim/cluster/journals.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

/* Node 1 is the controller. It and the last two nodes have __consumer_offsets. */
enum { NODES = 6, FIRST_REPLICA = 2, ROUNDS = 3, NAME_BYTES = 24, MEMBER_ID_BYTES = 128 };
enum { SIMPLE_GROUPS = 6, GROUPS = 8 }; /* the others have a member */
enum { ELECTION_UNCLEAN = 1, HOLD_STEPS = 12000 / STEP_MS };

/* The records that a group has read, and the leader epoch that it commits. */
struct position {
    struct contents read;
    int64_t offset;
    int32_t epoch;
};

/* Odd simple groups commit leader epochs. */
struct reader {
    struct position committed;
    struct position late;            /* not committed yet; offset 0: none */
    char member_id[MEMBER_ID_BYTES]; /* empty: none */
    int32_t generation;
};

static struct {
    struct reader readers[GROUPS];
    struct caller caller;
    bool has_succeeded; /* the latest call */
    int64_t fetched;
    int32_t fetched_epoch;
    struct reader *calling;
    int64_t acknowledged; /* records */
    bool are_coordinators_down;
} state;

static struct contents now; /* the leader's log */

static void acknowledged(int64_t offset)
{
    (void)offset;
    state.acknowledged++;
}

static void ignore(void *owner, const void *response)
{
    (void)owner, (void)response;
}

static void call(int node, enum api_key api, int16_t version, const void *request, answered *done)
{
    state.has_succeeded = false;
    caller_ask(&state.caller, node, api, version, request, done);
    while (caller_waits(&state.caller)) {
        scenario_step();
    }
}

static void wait_steps(uint64_t steps)
{
    for (; steps > 0; steps--) {
        scenario_step();
    }
}

/* ---- Groups --------------------------------------------------------------------------------- */

static struct view name_of(int group, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, "reader-%d", group);
    return view_text(name);
}

/* A member's call also ends when it has been removed. */
static void end_call(int16_t error)
{
    bool is_removed = state.calling->member_id[0] != '\0' &&
                      (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_ILLEGAL_GENERATION ||
                       error == KAFKA_REBALANCE_IN_PROGRESS);
    if (is_removed) {
        state.calling->member_id[0] = '\0';
    }
    state.has_succeeded = error == KAFKA_NONE || is_removed;
}

static void joined(void *owner, const void *message)
{
    const struct join_group_response *response = message;
    (void)owner;
    state.has_succeeded = response != NULL && response->error_code == KAFKA_NONE;
    if (state.has_succeeded) {
        snprintf(state.calling->member_id, MEMBER_ID_BYTES, "%.*s",
                 VIEW_PRINT(response->member_id));
        state.calling->generation = response->generation_id;
    }
}

static void synced(void *owner, const void *message)
{
    const struct sync_group_response *response = message;
    (void)owner;
    if (response != NULL) {
        end_call(response->error_code);
    }
}

static void committed(void *owner, const void *message)
{
    const struct offset_commit_response *response = message;
    (void)owner;
    if (response != NULL) {
        end_call(response->topics[0].partitions[0].error_code);
    }
}

static void fetched(void *owner, const void *message)
{
    const struct offset_fetch_response *response = message;
    (void)owner;
    state.has_succeeded = response != NULL && response->error_code == KAFKA_NONE &&
                          response->topics[0].partitions[0].error_code == KAFKA_NONE;
    state.fetched = state.has_succeeded ? response->topics[0].partitions[0].committed_offset : 0;
    state.fetched = state.fetched < 0 ? 0 : state.fetched;
    if (state.has_succeeded) {
        state.fetched_epoch = response->topics[0].partitions[0].committed_leader_epoch;
    }
}

static void call_coordinator(enum api_key api, int16_t version, const void *request, answered *done)
{
    static const int nodes[] = {NODES - 1, NODES, 1};
    state.has_succeeded = false;
    for (int tries = 0; !state.has_succeeded; tries++) {
        world_require(tries < LIVENESS_STEPS, "no coordinator serves a group");
        const struct sim_node *node = node_find(nodes[tries % 3]);
        if (node->broker != NULL) {
            call(node->id, api, version, request, done);
        }
    }
}

static void commit(int group, const struct position *position)
{
    char name[NAME_BYTES];
    struct offset_commit_request_offset_commit_request_partition partition =
        offset_commit_request_offset_commit_request_partition_default;
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = VIEW_LITERAL(TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = offset_commit_request_default;
    partition.committed_offset = position->offset;
    partition.committed_leader_epoch = position->epoch;
    partition.committed_metadata = VIEW_EMPTY;
    request.group_id = name_of(group, name);
    state.calling = &state.readers[group];
    request.member_id = view_text(state.calling->member_id);
    request.generation_id_or_member_epoch = group < SIMPLE_GROUPS ? -1 : state.calling->generation;
    request.topics = &topic;
    request.topics_count = 1;
    world_say("group %d commits %" PRId64, group, position->offset);
    call_coordinator(API_OFFSET_COMMIT, 8, &request, committed);
    state.readers[group].committed = *position;
}

/* Reads the leader's log, and returns its replica; null if there is no leader. */
static const struct partition *read_log(void)
{
    const struct sim_node *leader = scenario_leader_of(0);
    if (leader == NULL) {
        return NULL;
    }
    const struct partition *replica = scenario_replica_on(leader, 0);
    scenario_read_log(leader, replica->log, &now);
    return replica;
}

static void fetch_offset(int group)
{
    char name[NAME_BYTES];
    int32_t partition = 0;
    struct offset_fetch_request_offset_fetch_request_topic topic = {
        .name = VIEW_LITERAL(TOPIC), .partition_indexes = &partition, .partition_indexes_count = 1};
    struct offset_fetch_request request = offset_fetch_request_default;
    request.group_id = name_of(group, name);
    request.topics = &topic;
    request.topics_count = 1;
    call_coordinator(API_OFFSET_FETCH, 7, &request, fetched);
}

static void check_offset(int group)
{
    const struct position *last = &state.readers[group].committed;
    if (read_log() == NULL) {
        return;
    }
    int64_t kept = 0;
    while (kept < last->offset && last->read.serials[kept] == now.serials[kept]) {
        kept++;
    }
    fetch_offset(group);
    world_require(state.fetched >= kept, "group %d repeats offsets %" PRId64 " to %" PRId64, group,
                  state.fetched, kept - 1);
    world_require(state.fetched == kept || now.serials[kept] == 0,
                  "group %d skips offsets %" PRId64 " to %" PRId64, group, kept, state.fetched - 1);
}

static void join(int group)
{
    char name[NAME_BYTES];
    struct reader *reader = &state.readers[group];
    struct join_group_request_join_group_request_protocol protocol = {VIEW_LITERAL("any"),
                                                                      VIEW_EMPTY};
    const struct join_group_request request = {.group_id = name_of(group, name),
                                               .session_timeout_ms = 1800000,
                                               .rebalance_timeout_ms = 500,
                                               .member_id = VIEW_EMPTY,
                                               .protocol_type = VIEW_LITERAL("reader"),
                                               .protocols = &protocol,
                                               .protocols_count = 1};
    state.calling = reader;
    call_coordinator(API_JOIN_GROUP, 3, &request, joined);
    const struct sync_group_request sync = {.group_id = request.group_id,
                                            .generation_id = reader->generation,
                                            .member_id = view_text(reader->member_id)};
    call_coordinator(API_SYNC_GROUP, 2, &sync, synced);
}

/* A member reads on from its position until it is removed, and repeats the epoch of OffsetFetch, as
 * sarama does. Its predecessor may have tracked epochs. */
static void consume_as_member(int group)
{
    static struct position position;
    struct reader *reader = &state.readers[group];
    check_offset(group);
    position = reader->committed;
    for (int tries = 0; tries == 0 || reader->member_id[0] == '\0'; tries++) {
        world_require(tries < 10, "group %d keeps losing its member", group);
        bool is_new = reader->member_id[0] == '\0';
        while (reader->member_id[0] == '\0') {
            join(group);
        }
        if (is_new) {
            fetch_offset(group);
            position.offset = state.fetched;
            position.epoch = state.fetched_epoch;
        }
        const struct partition *replica = read_log();
        for (; replica != NULL && position.offset < partition_log_end(replica->log);
             position.offset++) {
            position.read.serials[position.offset] = now.serials[position.offset];
        }
        bool is_predecessor = is_new && replica != NULL && world_chance(2);
        if (is_predecessor) {
            position.epoch = partition_log_latest_epoch(replica->log);
        }
        commit(group, &position);
        if (is_predecessor) {
            fetch_offset(group);
            reader->committed.epoch = state.fetched_epoch;
        }
    }
}

/* A simple group reads to the end, and commits that now or after the next fault. */
static void consume(void)
{
    static struct position position;
    int group = (int)world_random(SIMPLE_GROUPS);
    struct reader *reader = &state.readers[group];
    if (state.are_coordinators_down) {
        return;
    }
    if (reader->late.offset > 0 && world_chance(2)) {
        commit(group, &reader->late);
        reader->late.offset = 0;
    }
    check_offset(group);
    const struct partition *replica = read_log();
    if (replica == NULL || reader->late.offset > 0 || world_chance(3)) {
        return;
    }
    position.read = now;
    position.offset = partition_log_end(replica->log);
    position.epoch = group % 2 == 1 ? partition_log_latest_epoch(replica->log) : -1;
    if (group % 2 == 1 && world_chance(2)) {
        reader->late = position;
    } else {
        commit(group, &position);
    }
}

/* ---- Faults --------------------------------------------------------------------------------- */

static void produce(int64_t count)
{
    int64_t goal = state.acknowledged + count;
    for (int steps = 0; state.acknowledged < goal || caller_waits(&scenario.caller); steps++) {
        world_require(steps < LIVENESS_STEPS, "the partition takes no records");
        const struct sim_node *leader = scenario_leader_of(0);
        if (leader != NULL && !caller_waits(&scenario.caller)) {
            scenario_produce(0, leader);
        }
        scenario_step();
    }
}

static void work(void)
{
    for (uint64_t left = 1 + world_random(8); left > 0; left--) {
        produce((int64_t)world_random(4));
        consume();
        if (!state.are_coordinators_down && world_chance(3)) {
            consume_as_member(SIMPLE_GROUPS + (int)world_random(GROUPS - SIMPLE_GROUPS));
        }
    }
}

static struct sim_node *replica_node(int index)
{
    return node_find(FIRST_REPLICA + index);
}

static void restart(struct sim_node *node, bool loses_power)
{
    if (node->is_paused) {
        node_pause(node, false);
    }
    if (node->broker != NULL) {
        node_kill(node, loses_power);
    }
    node_start(node);
}

static void stop_coordinators(void)
{
    state.are_coordinators_down = true;
    node_kill(node_find(NODES - 1), world_chance(2));
    node_kill(node_find(NODES), world_chance(2));
}

/* The survivor is down while the others take records. */
static void lose_majority(bool stops_coordinators)
{
    const struct elect_leaders_request request = {ELECTION_UNCLEAN, NULL, -1, 1000};
    node_kill(replica_node(0), false);
    work();
    if (stops_coordinators) {
        stop_coordinators();
    }
    node_kill(replica_node(1), false);
    node_kill(replica_node(2), false);
    node_start(replica_node(0));
    for (int steps = 0; scenario_leader_of(0) == NULL; steps++) {
        world_require(steps < LIVENESS_STEPS, "an unclean election does not succeed");
        if (!caller_waits(&scenario.caller)) {
            caller_ask(&scenario.caller, 1, API_ELECT_LEADERS, 2, &request, ignore);
        }
        scenario_step();
    }
    node_start(replica_node(1));
    node_start(replica_node(2));
}

static void lose_tail(void)
{
    int count = scenario.replication_factor;
    bool stops_coordinators = world_chance(3);
    uint64_t cause = world_random(4);
    if (cause == 0 && count == 3) {
        lose_majority(stops_coordinators);
        return;
    }
    if (stops_coordinators) {
        stop_coordinators();
    }
    if (cause <= 1 && count == 1) {
        if (!journals_lose(replica_node(0), false)) {
            node_kill(replica_node(0), true);
            node_lose_disk(replica_node(0));
        }
        node_start(replica_node(0));
    } else if (cause == 1) {
        restart(replica_node((int)world_random((uint64_t)count)), false);
    } else {
        for (int i = 0; i < count; i++) {
            node_kill(replica_node(i), true);
        }
        for (int i = 0; i < count; i++) {
            node_start(replica_node(i));
        }
    }
}

/* Stops in the very event in which a replica wins an election, or a few milliseconds later. */
static struct sim_node *await_election(void)
{
    uint64_t until_ns = world.now_ns + (uint64_t)LIVENESS_STEPS * STEP_MS * MS_NS;
    for (;;) {
        for (int i = 0; i < scenario.replication_factor; i++) {
            const struct partition *replica = scenario_replica_on(replica_node(i), 0);
            if (replica != NULL && raft_role(replica->group->raft) == RAFT_LEADER) {
                until_ns = world.now_ns + world_random(1 + world_random(100)) * MS_NS;
                while (world_next(until_ns)) {
                }
                return replica_node(i);
            }
        }
        world_require(world_next(until_ns), "the partition elects no leader");
    }
}

static void disturb_leader(void)
{
    struct sim_node *leader = await_election();
    uint64_t kind = world_random(5);
    if (kind == 0) {
        restart(leader, false);
    } else if (kind == 1) {
        node_kill(node_find(1), false);
        for (uint64_t steps = world_random(2) * HOLD_STEPS; steps > 0; steps--) {
            scenario_work(2, false);
        }
        restart(leader, false);
        node_start(node_find(1));
    } else if (kind == 2 && scenario.replication_factor == 3) {
        node_pause(leader, true);
        wait_steps(world_random(HOLD_STEPS));
        if (scenario_leader_of(0) != NULL) {
            work();
        }
        node_pause(leader, false);
    }
}

static void run_round(void)
{
    work();
    lose_tail();
    disturb_leader();
    work();
    if (state.are_coordinators_down && world_chance(2)) {
        restart(await_election(), false); /* it forgets its reports */
    }
    for (int id = NODES - 1; id <= NODES; id++) {
        if (state.are_coordinators_down || world_chance(3)) {
            restart(node_find(id), false);
        }
    }
    state.are_coordinators_down = false;
    work();
    produce(1);
    scenario_settle();
    for (int group = 0; group < GROUPS; group++) {
        check_offset(group);
    }
}

static void create_topic(const char *name, int32_t *replicas, int32_t count)
{
    struct create_topics_request_creatable_replica_assignment place = {0, replicas, count};
    struct create_topics_request_creatable_topic_config config = {
        VIEW_LITERAL("min.insync.replicas"), VIEW_LITERAL("1")};
    struct create_topics_request_creatable_topic topic = {view_text(name), -1, -1, &place, 1,
                                                          &config,         1};
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    const struct broker *controller = node_find(1)->broker;
    for (int tries = 0; metadata_topic(controller->shards[0].metadata, topic.name) == NULL;
         tries++) {
        world_require(tries < LIVENESS_STEPS, "%s is not created", name);
        call(1, API_CREATE_TOPICS, 5, &request, ignore);
    }
}

static void run_cluster(void)
{
    static const int16_t factors[] = {1, 1, 2, 3, 3};
    scenario.replication_factor = factors[world_random(sizeof factors / sizeof *factors)];
    scenario.partition_count = 1;
    scenario.acknowledged = acknowledged;
    scenario.logs_may_differ = true;
    caller_start(&state.caller, NODES_MAX + 2, NULL);
    state.caller.is_patient = true;
    cluster_start(NODES, false, true, world.seed);
    cluster.is_ephemeral = true; /* a sole replica starts empty without an operator */
    for (int i = 0; i < NODES; i++) {
        node_start(&cluster.nodes[i]);
    }
    wait_steps(40);
    create_topic(TOPIC_CONSUMER_OFFSETS, (int32_t[]){NODES - 1, NODES, 1}, 3);
    create_topic(TOPIC, (int32_t[]){FIRST_REPLICA, FIRST_REPLICA + 1, FIRST_REPLICA + 2},
                 scenario.replication_factor);
    scenario_settle();
    for (int round = 0; round < ROUNDS; round++) {
        run_round();
    }
}

void lost_tails_run(uint64_t seed, bool verbose)
{
    memset(&state, 0, sizeof state);
    caching_is_enabled = true;
    scenario_run(seed, verbose, run_cluster);
    caching_is_enabled = false;
}
