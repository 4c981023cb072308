/* A request runs the world until its response. One function reads the error and the result of all
 * responses, because they live only during their callback. */
#include "tests/sim/cluster/late/requests.h"

#include "broker/config/topic_name.h"
#include "broker/coordinator/runtime.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/shard_replicas.h"
#include "messages/add_partitions_to_txn.h"
#include "messages/alter_share_group_offsets.h"
#include "messages/create_partitions.h"
#include "messages/create_topics.h"
#include "messages/delete_groups.h"
#include "messages/delete_topics.h"
#include "messages/describe_share_group_offsets.h"
#include "messages/end_txn.h"
#include "messages/find_coordinator.h"
#include "messages/init_producer_id.h"
#include "messages/offset_commit.h"
#include "messages/offset_fetch.h"
#include "messages/produce.h"
#include "protocol/api_table.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/late/lateness.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

#define GROUP VIEW_LITERAL("billing")
#define QUEUE VIEW_LITERAL("workers")
#define TRANSACTIONAL_ID VIEW_LITERAL("bank")
#define AS(type) ((const struct type##_response *)response)

enum { MAX_TRYING_MS = 90000, TIMEOUT_MS = 2000, TRANSACTION_TIMEOUT_MS = 900000 };

struct result {
    int error;
    int64_t number; /* an offset or a producer id */
    int16_t epoch;
};

/* The leader of this partition; without a topic, a broker that is not late. */
struct target {
    const char *topic;
    int32_t partition;
};

static struct {
    enum api_key api;
    struct result result;
    void (*retrying)(void);
} state;

const struct topic_image *late_topic(const char *name)
{
    const struct metadata_log *newest = NULL;
    for (int i = 0; i < cluster.count; i++) {
        const struct broker *broker = cluster.nodes[i].broker;
        if (broker != NULL && broker->metadata != NULL &&
            (newest == NULL || broker->metadata->rounds_end > newest->rounds_end)) {
            newest = broker->metadata;
        }
    }
    world_require(newest != NULL, "no node runs");
    return image_topic(newest->image, view_text(name));
}

struct partition *late_leader(const char *name, int32_t partition)
{
    const struct topic_image *topic = late_topic(name);
    uint64_t id = topic_image_group(topic, partition)->id;
    for (int i = 0; i < cluster.count; i++) {
        struct broker *broker = cluster.nodes[i].broker;
        struct partition *replica =
            broker != NULL
                ? replicas_partition(broker_shard_of(broker, id)->replicas, id, partition)
                : NULL;
        if (replica != NULL && replica->group->leads) {
            return replica;
        }
    }
    return NULL;
}

static struct target group_coordinator(struct view id)
{
    int32_t count = late_topic(TOPIC_CONSUMER_OFFSETS)->partition_count;
    return (struct target){TOPIC_CONSUMER_OFFSETS, coordinator_partition_for(id, count)};
}

static struct target transaction_coordinator(void)
{
    int32_t count = late_topic(TOPIC_TRANSACTION_STATE)->partition_count;
    return (struct target){TOPIC_TRANSACTION_STATE,
                           coordinator_partition_for_transaction(TRANSACTIONAL_ID, count)};
}

/* 0: none. */
static int node_of(struct target target)
{
    if (target.topic != NULL) {
        const struct partition *leader = late_leader(target.topic, target.partition);
        return leader != NULL ? leader->group->shard->broker->node_id : 0;
    }
    int id = cluster.controller_count + 1;
    return lateness_holds(node_find(id)) ? id + 1 : id;
}

/* `repeated` is the error of a request whose first attempt has succeeded. */
static struct result unless(int error, int repeated)
{
    return (struct result){error == repeated ? KAFKA_NONE : error};
}

static struct result result_of_group(const void *response)
{
    switch (state.api) {
    case API_OFFSET_COMMIT:
        return (struct result){AS(offset_commit)->topics->partitions->error_code};
    case API_OFFSET_FETCH:
        if (AS(offset_fetch)->error_code != KAFKA_NONE) {
            return (struct result){AS(offset_fetch)->error_code};
        }
        return (struct result){AS(offset_fetch)->topics->partitions->error_code,
                               AS(offset_fetch)->topics->partitions->committed_offset};
    case API_ALTER_SHARE_GROUP_OFFSETS:
        if (AS(alter_share_group_offsets)->error_code != KAFKA_NONE) {
            return (struct result){AS(alter_share_group_offsets)->error_code};
        }
        return (struct result){AS(alter_share_group_offsets)->responses->partitions->error_code};
    case API_DESCRIBE_SHARE_GROUP_OFFSETS:
        if (AS(describe_share_group_offsets)->groups->error_code != KAFKA_NONE) {
            return (struct result){AS(describe_share_group_offsets)->groups->error_code};
        }
        return (struct result){
            AS(describe_share_group_offsets)->groups->topics->partitions->error_code,
            AS(describe_share_group_offsets)->groups->topics->partitions->start_offset};
    default:
        return unless(AS(delete_groups)->results->error_code, KAFKA_GROUP_ID_NOT_FOUND);
    }
}

static struct result result_of(const void *response)
{
    switch (state.api) {
    case API_FIND_COORDINATOR:
        return (struct result){AS(find_coordinator)->coordinators->error_code};
    case API_CREATE_TOPICS:
        return unless(AS(create_topics)->topics->error_code, KAFKA_TOPIC_ALREADY_EXISTS);
    case API_DELETE_TOPICS:
        return unless(AS(delete_topics)->responses->error_code, KAFKA_UNKNOWN_TOPIC_ID);
    case API_CREATE_PARTITIONS:
        return unless(AS(create_partitions)->results->error_code, KAFKA_INVALID_PARTITIONS);
    case API_INIT_PRODUCER_ID:
        return (struct result){AS(init_producer_id)->error_code, AS(init_producer_id)->producer_id,
                               AS(init_producer_id)->producer_epoch};
    case API_ADD_PARTITIONS_TO_TXN:
        return (struct result){
            AS(add_partitions_to_txn)
                ->results_by_topic_v3_and_below->results_by_partition->partition_error_code};
    case API_PRODUCE:
        return (struct result){AS(produce)->responses->partition_responses->error_code,
                               AS(produce)->responses->partition_responses->base_offset};
    case API_END_TXN:
        return (struct result){AS(end_txn)->error_code, 0, AS(end_txn)->producer_epoch};
    default:
        return result_of_group(response);
    }
}

static void responded(void *owner, const void *response)
{
    (void)owner;
    state.result =
        response != NULL ? result_of(response) : (struct result){KAFKA_REQUEST_TIMED_OUT};
}

static struct result ask(struct target target, enum api_key api, int version, const void *request)
{
    uint64_t deadline_ns = world.now_ns + (uint64_t)MAX_TRYING_MS * MS_NS;
    state.api = api;
    for (;;) {
        int node = node_of(target);
        state.result.error = KAFKA_LEADER_NOT_AVAILABLE;
        if (node != 0) {
            caller_ask(&scenario.caller, node, api, (int16_t)version, request, responded);
        }
        while (caller_waits(&scenario.caller)) {
            world_next(UINT64_MAX - 1);
        }
        int16_t error = (int16_t)state.result.error;
        world_say("%s at node %d: %s", api_find(api)->name, node, kafka_error_name(error));
        if (error == KAFKA_NONE) {
            return state.result;
        }
        world_require((client_may_retry(error) || error == KAFKA_CONCURRENT_TRANSACTIONS) &&
                          world.now_ns < deadline_ns,
                      "%s gets %s", api_find(api)->name, kafka_error_name(error));
        state.retrying();
    }
}

void late_requests_start(void (*retrying)(void))
{
    struct view key = VIEW_LITERAL("any:AAAAAAAAAAAAAAAAAAAAAQ:0");
    state.retrying = retrying;
    scenario.caller.is_patient = true;
    for (int8_t type = 0; type < 3; type++) {
        struct find_coordinator_request request = find_coordinator_request_default;
        request.key_type = type;
        request.coordinator_keys = &key;
        request.coordinator_keys_count = 1;
        ask((struct target){0}, API_FIND_COORDINATOR, 6, &request);
    }
}

void late_recreate(const char *name, int32_t *replicas, int32_t replica_count)
{
    if (late_topic(name) != NULL) {
        struct delete_topics_request_delete_topic_state old = {.topic_id = late_topic(name)->id};
        ask((struct target){0}, API_DELETE_TOPICS, 6,
            &(struct delete_topics_request){&old, 1, .timeout_ms = TIMEOUT_MS});
    }
    struct create_topics_request_creatable_replica_assignment place = {0};
    place.broker_ids = replicas;
    place.broker_ids_count = replica_count;
    struct create_topics_request_creatable_topic topic = {view_text(name), -1, -1, &place, 1};
    ask((struct target){0}, API_CREATE_TOPICS, 5,
        &(struct create_topics_request){&topic, 1, TIMEOUT_MS});
}

void late_grow(const char *name, int32_t *replicas, int32_t replica_count)
{
    struct create_partitions_request_create_partitions_assignment place;
    place.broker_ids = replicas;
    place.broker_ids_count = replica_count;
    struct create_partitions_request_create_partitions_topic topic = {
        view_text(name), late_topic(name)->partition_count + 1, &place, 1};
    ask((struct target){0}, API_CREATE_PARTITIONS, 3,
        &(struct create_partitions_request){&topic, 1, TIMEOUT_MS});
}

void late_init_producer(struct late_producer *producer)
{
    struct init_producer_id_request request = init_producer_id_request_default;
    request.transactional_id = TRANSACTIONAL_ID;
    request.transaction_timeout_ms = TRANSACTION_TIMEOUT_MS;
    const struct result result = ask(transaction_coordinator(), API_INIT_PRODUCER_ID, 4, &request);
    producer->id = result.number;
    producer->epoch = result.epoch;
}

static void add_partition(const struct late_producer *producer, const char *name, int32_t partition)
{
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {view_text(name),
                                                                              &partition, 1};
    struct add_partitions_to_txn_request request = add_partitions_to_txn_request_default;
    request.v3_and_below_transactional_id = TRANSACTIONAL_ID;
    request.v3_and_below_producer_id = producer->id;
    request.v3_and_below_producer_epoch = producer->epoch;
    request.v3_and_below_topics = &topic;
    request.v3_and_below_topics_count = 1;
    ask(transaction_coordinator(), API_ADD_PARTITIONS_TO_TXN, 3, &request);
}

int64_t late_produce(const struct late_producer *producer, const char *name, int32_t partition,
                     int32_t sequence)
{
    struct batch_builder builder;
    struct buffer bytes = {0};
    if (producer->version == 1) {
        add_partition(producer, name, partition);
    }
    batch_builder_start(&builder);
    builder.header.attributes = BATCH_TRANSACTIONAL;
    builder.header.producer_id = producer->id;
    builder.header.producer_epoch = producer->epoch;
    builder.header.base_sequence = sequence;
    batch_builder_add(&builder, client_time_ms(), VIEW_NULL, VIEW_LITERAL("payment"), NULL, 0);
    batch_builder_finish(&builder, 0, &bytes);
    struct produce_request_partition_produce_data part = {.index = partition,
                                                          .records.bytes = buffer_view(&bytes)};
    struct produce_request_topic_produce_data topic = {
        .name = view_text(name), .partition_data = &part, .partition_data_count = 1};
    const struct produce_request request = {TRANSACTIONAL_ID, -1, TIMEOUT_MS, &topic, 1};
    int version = producer->version == 1 ? 11 : 12;
    int64_t offset = ask((struct target){name, partition}, API_PRODUCE, version, &request).number;
    buffer_free(&bytes);
    return offset;
}

void late_end_transaction(struct late_producer *producer, bool commits)
{
    const struct end_txn_request request = {TRANSACTIONAL_ID, producer->id, producer->epoch,
                                            commits};
    if (producer->version == 1) {
        ask(transaction_coordinator(), API_END_TXN, 4, &request);
    } else {
        producer->epoch = ask(transaction_coordinator(), API_END_TXN, 5, &request).epoch;
    }
}

void late_commit_offset(const char *name, int32_t partition, int64_t offset)
{
    struct offset_commit_request_offset_commit_request_partition part =
        offset_commit_request_offset_commit_request_partition_default;
    part.partition_index = partition;
    part.committed_offset = offset;
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = view_text(name), .partitions = &part, .partitions_count = 1};
    struct offset_commit_request request = offset_commit_request_default;
    request.group_id = GROUP;
    request.topics = &topic;
    request.topics_count = 1;
    ask(group_coordinator(GROUP), API_OFFSET_COMMIT, 8, &request);
}

int64_t late_fetch_offset(const char *name, int32_t partition)
{
    struct offset_fetch_request_offset_fetch_request_topic topic = {view_text(name), &partition, 1};
    const struct offset_fetch_request request = {GROUP, &topic, 1};
    return ask(group_coordinator(GROUP), API_OFFSET_FETCH, 7, &request).number;
}

void late_set_queue(const char *name, int32_t partition, int64_t offset)
{
    struct alter_share_group_offsets_request_alter_share_group_offsets_request_partition part = {
        partition, offset};
    struct alter_share_group_offsets_request_alter_share_group_offsets_request_topic topic = {
        view_text(name), &part, 1};
    ask(group_coordinator(QUEUE), API_ALTER_SHARE_GROUP_OFFSETS, 0,
        &(struct alter_share_group_offsets_request){QUEUE, &topic, 1});
}

int64_t late_describe_queue(const char *name, int32_t partition)
{
    struct describe_share_group_offsets_request_describe_share_group_offsets_request_topic topic = {
        view_text(name), &partition, 1};
    struct describe_share_group_offsets_request_describe_share_group_offsets_request_group group = {
        QUEUE, &topic, 1};
    const struct describe_share_group_offsets_request request = {&group, 1};
    return ask(group_coordinator(QUEUE), API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, &request).number;
}

void late_delete_queue(void)
{
    struct view id = QUEUE;
    ask(group_coordinator(QUEUE), API_DELETE_GROUPS, 2, &(struct delete_groups_request){&id, 1});
}
