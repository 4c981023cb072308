/* The ledger's operator: creates the topic, reassigns partitions now and then, and at the end reads
 * the final positions. */
#include "tests/sim/cluster/transactions/ledger.h"

#include <string.h>

#include "broker/config/topic_name.h"
#include "messages/alter_partition_reassignments.h"
#include "messages/create_topics.h"
#include "messages/errors.h"
#include "messages/offset_fetch.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/world.h"

enum { CREATE_VERSION = 5, ALTER_VERSION = 1, FETCH_VERSION = 7, TIMEOUT_MS = 1000 };

struct ledger ledger;

static struct caller operator_caller;
static int positions_read;

bool ledger_may_be_torn(void)
{
    return lost_records_in_transactions(LEDGER_TOPIC);
}

struct view ledger_name(int pipeline)
{
    return view_text(pipeline == 0 ? "pipeline-0" : "pipeline-1");
}

void ledger_later(uint64_t most_ms, void (*next)(void *context, uint64_t tag), void *context)
{
    world_after(1000 + world_random(most_ms * MS_NS + 1), next, context, 0);
}

void ledger_ask_position(struct caller *caller, int node, int pipeline, answered *done)
{
    int32_t partition = 0;
    struct offset_fetch_request_offset_fetch_request_topic topic = {VIEW_LITERAL(COUNTER_TOPIC),
                                                                    &partition, 1};
    struct offset_fetch_request request = offset_fetch_request_default;
    request.group_id = ledger_name(pipeline);
    request.topics = &topic;
    request.topics_count = 1;
    request.require_stable = !ledger_may_be_torn(); /* a lost marker needs an operator */
    caller_ask(caller, node, API_OFFSET_FETCH, FETCH_VERSION, &request, done);
}

int32_t ledger_position_in(const void *message)
{
    const struct offset_fetch_response *response = message;
    if (response == NULL || response->error_code != KAFKA_NONE ||
        response->topics[0].partitions[0].error_code != KAFKA_NONE) {
        return -1;
    }
    int64_t offset = response->topics[0].partitions[0].committed_offset;
    return offset < 0 ? 0 : (int32_t)offset;
}

static void next(void *context, uint64_t tag);

static void created(void *owner, const void *message)
{
    (void)owner;
    const struct create_topics_response *response = message;
    int error = response == NULL ? KAFKA_REQUEST_TIMED_OUT : response->topics[0].error_code;
    world_require(error != KAFKA_INVALID_CONFIG, "the ledger's configuration is rejected");
    ledger.has_topic = error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS;
    ledger_later(100, next, NULL);
}

/* Only repeated attempts share a key, so compaction removes just aborted data and markers. */
static void create(void)
{
    struct create_topics_request_creatable_topic_config configs[] = {
        {VIEW_LITERAL("cleanup.policy"),
         view_text(chosen(CHOICE_COMPACTED_TRANSACTIONS) ? "compact" : "delete")},
        {VIEW_LITERAL("internal.segment.bytes"), VIEW_LITERAL("2000")},
        {VIEW_LITERAL("min.cleanable.dirty.ratio"), VIEW_LITERAL("0.3")},
        {VIEW_LITERAL("delete.retention.ms"), VIEW_LITERAL("0")},
        {VIEW_LITERAL("retention.ms"), VIEW_LITERAL("-1")},
        {VIEW_LITERAL("min.insync.replicas"), VIEW_LITERAL("1")},
    };
    struct create_topics_request_creatable_topic topic =
        create_topics_request_creatable_topic_default;
    topic.name = VIEW_LITERAL(LEDGER_TOPIC);
    topic.num_partitions = LEDGER_PARTITIONS;
    topic.replication_factor = replication_factor;
    topic.configs = configs;
    topic.configs_count = sizeof configs / sizeof *configs;
    sim_store_tier(&topic);
    struct create_topics_request request = create_topics_request_default;
    request.topics = &topic;
    request.topics_count = 1;
    request.timeout_ms = TIMEOUT_MS;
    caller_ask(&operator_caller, client_any_node(), API_CREATE_TOPICS, CREATE_VERSION, &request,
               created);
}

static void reassigned(void *owner, const void *message)
{
    (void)owner;
    (void)message;
    ledger_later(500, next, NULL);
}

static void reassign(void)
{
    int32_t replicas[REPLICAS_MOST];
    client_choose_replicas(replicas);
    struct alter_partition_reassignments_request_reassignable_partition part = {
        .partition_index = (int32_t)world_random(LEDGER_PARTITIONS),
        .replicas = replicas,
        .replicas_count = REPLICAS_MOST};
    struct alter_partition_reassignments_request_reassignable_topic topic = {
        .name = view_text(world_chance(3) ? TOPIC_TRANSACTION_STATE : LEDGER_TOPIC),
        .partitions = &part,
        .partitions_count = 1};
    struct alter_partition_reassignments_request request =
        alter_partition_reassignments_request_default;
    request.timeout_ms = TIMEOUT_MS;
    request.topics = &topic;
    request.topics_count = 1;
    caller_ask(&operator_caller, client_any_node(), API_ALTER_PARTITION_REASSIGNMENTS,
               ALTER_VERSION, &request, reassigned);
}

static void final_position_came(void *owner, const void *response)
{
    (void)owner;
    int32_t position = ledger_position_in(response);
    if (position >= 0) {
        world_require(position >= ledger.acknowledged[positions_read] || ledger_may_be_torn(),
                      "pipeline %d: position %d was committed, and at the end it is %d",
                      positions_read, ledger.acknowledged[positions_read], position);
        world_say("pipeline %d ends at position %d", positions_read, position);
        ledger.final[positions_read++] = position;
    }
    ledger_later(50, next, NULL);
}

static void next(void *context, uint64_t tag)
{
    (void)context;
    (void)tag;
    if (!ledger.has_topic) {
        create();
    } else if (ledger.running_processors == 0 && positions_read < PIPELINES) {
        ledger_ask_position(&operator_caller, client_any_node(), positions_read,
                            final_position_came);
    } else if (!clients_are_stopping() && cluster_broker_count() > REPLICAS_MOST &&
               world_chance(8)) {
        reassign();
    } else if (positions_read < PIPELINES) {
        ledger_later(500, next, NULL);
    }
}

void ledger_start(bool is_used)
{
    memset(&ledger, 0, sizeof ledger);
    ledger.is_used = is_used;
    if (!is_used) {
        return;
    }
    positions_read = 0;
    for (int i = 0; i < PIPELINES; i++) {
        ledger.final[i] = -1;
    }
    caller_start(&operator_caller, LEDGER_FIRST_PLACE, NULL);
    ledger_later(100, next, NULL);
    /* The third one competes with the first for its transactional id. */
    int processors = chosen(CHOICE_ZOMBIES) ? PROCESSORS : PIPELINES;
    for (int i = 0; i < processors; i++) {
        processor_start(i);
    }
    auditors_start();
    late_markers_start();
}

bool ledger_is_done(void)
{
    if (ledger.running_processors + ledger.running_auditors > 0) {
        world_say("%d processors and %d auditors run; %d final positions are known",
                  ledger.running_processors, ledger.running_auditors, positions_read);
    }
    return ledger.running_processors + ledger.running_auditors == 0;
}
