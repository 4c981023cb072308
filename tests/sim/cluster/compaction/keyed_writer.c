/* The keys in use slide upwards, and a key that is left behind is never written again: so a deleted
 * key that comes back on a replica is still there at the end. Failed requests are not repeated. */
#include "tests/sim/cluster/compaction/keyed_writer.h"

#include "messages/create_topics.h"
#include "messages/errors.h"
#include "messages/produce.h"
#include "protocol/records.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

enum { CREATE_VERSION = 5, PRODUCE_VERSION = 9 };
enum { TIMEOUT_MS = 1000, PACE_MS = 150, LIVE_KEYS = 24 };

static struct {
    struct caller caller;
    int node;
    bool has_topic;
    uint32_t first_key;
    uint32_t serial;
} writer;

static void next(void *context, uint64_t tag);

static void later(void)
{
    world_after(1000 + world_random((uint64_t)PACE_MS * MS_NS), next, NULL, 0);
}

static void created(void *owner, const void *message)
{
    (void)owner;
    const struct create_topics_response *response = message;
    int16_t error = response == NULL ? KAFKA_REQUEST_TIMED_OUT : response->topics[0].error_code;
    world_require(error != KAFKA_INVALID_CONFIG, "the compacted topic's configuration is rejected");
    writer.has_topic = error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS;
    later();
}

static void create(void)
{
    struct create_topics_request_creatable_topic_config configs[] = {
        {VIEW_LITERAL("cleanup.policy"), VIEW_LITERAL("compact")},
        {VIEW_LITERAL("internal.segment.bytes"), VIEW_LITERAL("500")},
        {VIEW_LITERAL("min.cleanable.dirty.ratio"), VIEW_LITERAL("0.3")},
        {VIEW_LITERAL("segment.ms"), VIEW_LITERAL("2000")},
        {VIEW_LITERAL("delete.retention.ms"),
         view_text(chosen(CHOICE_LASTING_TOMBSTONES) ? "1000" : "0")},
    };
    struct create_topics_request_creatable_topic topic =
        create_topics_request_creatable_topic_default;
    topic.name = VIEW_LITERAL(KEYED_TOPIC);
    topic.num_partitions = 1;
    topic.replication_factor = replication_factor;
    topic.configs = configs;
    topic.configs_count = sizeof configs / sizeof *configs;
    struct create_topics_request request = create_topics_request_default;
    request.topics = &topic;
    request.topics_count = 1;
    request.timeout_ms = TIMEOUT_MS;
    caller_ask(&writer.caller, client_any_node(), API_CREATE_TOPICS, CREATE_VERSION, &request,
               created);
}

static void reassigned(void *owner, const void *message)
{
    (void)owner;
    (void)message;
    later();
}

static void produced(void *owner, const void *message)
{
    (void)owner;
    const struct produce_response *response = message;
    if (response == NULL ||
        response->responses[0].partition_responses[0].error_code != KAFKA_NONE) {
        writer.node = client_any_node();
    }
    later();
}

static void fill(struct buffer *bytes)
{
    struct batch_builder builder;
    batch_builder_start(&builder);
    for (uint64_t left = 1 + world_random(3); left > 0; left--) {
        bool is_last_write = world_chance(3);
        uint32_t key = is_last_write ? writer.first_key++
                                     : writer.first_key + (uint32_t)world_random(LIVE_KEYS);
        struct view value = {(const uint8_t *)&writer.serial, sizeof writer.serial};
        writer.serial++;
        batch_builder_add(&builder, client_time_ms(),
                          (struct view){(const uint8_t *)&key, sizeof key},
                          is_last_write && !world_chance(5) ? VIEW_NULL : value, NULL, 0);
    }
    batch_builder_finish(&builder, 0, bytes);
}

static void produce(void)
{
    struct buffer bytes = {0};
    fill(&bytes);
    struct produce_request_partition_produce_data part =
        produce_request_partition_produce_data_default;
    part.records.bytes = buffer_view(&bytes);
    struct produce_request_topic_produce_data topic = {
        .name = VIEW_LITERAL(KEYED_TOPIC), .partition_data = &part, .partition_data_count = 1};
    struct produce_request request = {.transactional_id = VIEW_NULL,
                                      .acks = -1,
                                      .timeout_ms = TIMEOUT_MS,
                                      .topic_data = &topic,
                                      .topic_data_count = 1};
    caller_ask(&writer.caller, writer.node, API_PRODUCE, PRODUCE_VERSION, &request, produced);
    buffer_free(&bytes);
}

static void next(void *context, uint64_t tag)
{
    (void)context;
    (void)tag;
    if (clients_are_stopping()) {
        return;
    }
    if (!writer.has_topic) {
        create();
    } else if (cluster_broker_count() > REPLICAS_MOST && world_chance(40)) {
        mover_reassign(&writer.caller, KEYED_TOPIC, reassigned);
    } else {
        produce();
    }
}

void keyed_writer_start(void)
{
    writer.node = client_any_node();
    writer.has_topic = false;
    writer.first_key = 0;
    writer.serial = 0;
    caller_start(&writer.caller, LEDGER_FIRST_PLACE - 3, NULL);
    later();
}
