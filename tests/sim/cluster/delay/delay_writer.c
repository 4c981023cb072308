/* A writer sends a window of batches at once, and repeats the unacknowledged ones in order. The
 * transactional writer uses transaction version 2, and ends a transaction after each window. */
#include "tests/sim/cluster/delay/delay_writer.h"

#include <inttypes.h>
#include <stdio.h>

#include "messages/alter_partition_reassignments.h"
#include "messages/create_topics.h"
#include "messages/end_txn.h"
#include "messages/errors.h"
#include "messages/find_coordinator.h"
#include "messages/init_producer_id.h"
#include "messages/produce.h"
#include "protocol/records.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/delay/delay_model.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

#define TRANSACTIONAL_ID "delay-writer"

enum { WRITERS = 2, WINDOW = 3, RECORDS_MAX = 4, TIMEOUT_MS = 1000, PACE_MS = 250 };
enum { SHORT_DELAY_MS = 8000, LONG_DELAY_MS = 1000000 };

struct sent_batch {
    struct buffer bytes;
    uint32_t first_serial;
    uint32_t records;
    bool is_acknowledged;
};

struct writer {
    struct caller caller;
    bool is_transactional;
    bool has_stopped;
    bool must_end; /* the transaction */
    bool commits;
    int leader;
    int coordinator; /* 0: not known */
    int64_t producer_id;
    int16_t epoch;
    int32_t sequence;
    struct sent_batch batches[WINDOW];
    int batch_count;
    int first_unacknowledged;
    int next_response;
};

static struct writer writers[WRITERS];
static bool has_topic;

static void next(void *context, uint64_t tag);

static void later(struct writer *writer, uint64_t within_ms)
{
    world_after(1000 + world_random(within_ms * MS_NS), next, writer, 0);
}

static void created(void *owner, const void *message)
{
    const struct create_topics_response *response = message;
    int16_t error = response == NULL ? KAFKA_REQUEST_TIMED_OUT : response->topics[0].error_code;
    world_require(error != KAFKA_INVALID_CONFIG, "the delay topic's configuration is rejected");
    has_topic = has_topic || error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS;
    later(owner, PACE_MS);
}

static void create(struct writer *writer)
{
    struct create_topics_request_creatable_topic_config configs[] = {
        {VIEW_LITERAL("ottla.delayed.delivery.enable"), VIEW_LITERAL("true")},
        {VIEW_LITERAL("internal.segment.bytes"),
         view_text(chosen(CHOICE_SMALL_DELAY_SEGMENTS) ? "600" : "20000")},
        {VIEW_LITERAL("retention.ms"), view_text(delay_model_trims() ? "2000" : "-1")},
    };
    struct create_topics_request_creatable_topic topic =
        create_topics_request_creatable_topic_default;
    topic.name = VIEW_LITERAL(DELAY_TOPIC);
    topic.num_partitions = 1;
    topic.replication_factor = replication_factor;
    topic.configs = configs;
    topic.configs_count = sizeof configs / sizeof *configs;
    sim_store_tier(&topic);
    struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = TIMEOUT_MS};
    caller_ask(&writer->caller, client_any_node(), API_CREATE_TOPICS, 5, &request, created);
}

static void reassigned(void *owner, const void *message)
{
    (void)message;
    later(owner, PACE_MS);
}

static void reassign(struct writer *writer)
{
    int32_t replicas[REPLICAS_MOST];
    client_choose_replicas(replicas);
    struct alter_partition_reassignments_request_reassignable_partition part = {
        .replicas = replicas, .replicas_count = REPLICAS_MOST};
    struct alter_partition_reassignments_request_reassignable_topic topic = {
        .name = VIEW_LITERAL(DELAY_TOPIC), .partitions = &part, .partitions_count = 1};
    struct alter_partition_reassignments_request request =
        alter_partition_reassignments_request_default;
    request.timeout_ms = TIMEOUT_MS;
    request.topics = &topic;
    request.topics_count = 1;
    caller_ask(&writer->caller, client_any_node(), API_ALTER_PARTITION_REASSIGNMENTS, 1, &request,
               reassigned);
}

static void drop_window(struct writer *writer)
{
    for (int i = 0; i < writer->batch_count; i++) {
        buffer_free(&writer->batches[i].bytes);
    }
    writer->batch_count = 0;
    writer->first_unacknowledged = 0;
}

static void take_identity(struct writer *writer, int64_t producer_id, int16_t epoch)
{
    writer->producer_id = producer_id;
    writer->epoch = epoch;
    writer->sequence = 0;
    writer->must_end = false;
}

/* Whether the request succeeded. A fenced writer starts again with a new epoch. */
static bool succeeded(struct writer *writer, const void *response, int16_t error)
{
    if (response != NULL && error == KAFKA_NONE) {
        return true;
    }
    writer->coordinator = 0;
    writer->leader = client_any_node();
    if (response == NULL || client_may_retry(error) || error == KAFKA_CONCURRENT_TRANSACTIONS) {
        return false;
    }
    bool is_fenced = error == KAFKA_PRODUCER_FENCED || error == KAFKA_INVALID_PRODUCER_EPOCH;
    world_require((is_fenced && writer->is_transactional) || delay_model_is_void() ||
                      (error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER &&
                       (delay_model_trims() || delay_model_has_lost_tail())),
                  "writer %d of delayed records gets %s for batch %d of its window",
                  (int)(writer - writers), kafka_error_name(error), writer->next_response);
    take_identity(writer, -1, -1);
    return false;
}

static void coordinator_found(void *owner, const void *message)
{
    struct writer *writer = owner;
    const struct find_coordinator_response *response = message;
    bool is_found = response != NULL && response->error_code == KAFKA_NONE;
    writer->coordinator = is_found ? response->node_id : 0;
    later(writer, is_found ? 1 : 100);
}

static void find_coordinator(struct writer *writer)
{
    struct find_coordinator_request request = find_coordinator_request_default;
    request.key = VIEW_LITERAL(TRANSACTIONAL_ID);
    request.key_type = 1;
    caller_ask(&writer->caller, client_any_node(), API_FIND_COORDINATOR, 3, &request,
               coordinator_found);
}

static struct view transactional_id(const struct writer *writer)
{
    return writer->is_transactional ? VIEW_LITERAL(TRANSACTIONAL_ID) : VIEW_NULL;
}

static void initialised(void *owner, const void *message)
{
    const struct init_producer_id_response *response = message;
    if (succeeded(owner, response, response != NULL ? response->error_code : 0)) {
        take_identity(owner, response->producer_id, response->producer_epoch);
    }
    later(owner, 50);
}

static void init(struct writer *writer)
{
    struct init_producer_id_request request = init_producer_id_request_default;
    request.transactional_id = transactional_id(writer);
    request.transaction_timeout_ms = 2 * TIMEOUT_MS;
    drop_window(writer);
    caller_ask(&writer->caller, writer->is_transactional ? writer->coordinator : client_any_node(),
               API_INIT_PRODUCER_ID, 4, &request, initialised);
}

static void ended(void *owner, const void *message)
{
    const struct end_txn_response *response = message;
    if (succeeded(owner, response, response != NULL ? response->error_code : 0)) {
        take_identity(owner, response->producer_id, response->producer_epoch);
    }
    later(owner, PACE_MS);
}

static void end_transaction(struct writer *writer)
{
    struct end_txn_request request = {.transactional_id = transactional_id(writer),
                                      .producer_id = writer->producer_id,
                                      .producer_epoch = writer->epoch,
                                      .committed = writer->commits};
    caller_ask(&writer->caller, writer->coordinator, API_END_TXN, 5, &request, ended);
}

static void add_record(struct batch_builder *builder, bool is_delayed)
{
    char text[24];
    bool is_relative = world_chance(2);
    int64_t delay_ms = (int64_t)world_random(world_chance(10) ? LONG_DELAY_MS : SHORT_DELAY_MS);
    int64_t at_ms = (delay_model_time_ms() + delay_ms) / 100 * 100; /* so that some are equal */
    uint32_t serial = delay_model_add(is_delayed, is_relative, is_relative ? delay_ms : at_ms);
    snprintf(text, sizeof text, "%" PRId64, is_relative ? delay_ms : at_ms);
    struct record_header header = {view_text(is_relative ? "ottla-delay-ms" : "ottla-deliver-at"),
                                   view_text(text)};
    batch_builder_add(builder, delay_model_time_ms(), VIEW_NULL,
                      (struct view){(const uint8_t *)&serial, sizeof serial}, &header,
                      is_delayed ? 1 : 0);
}

static void fill_window(struct writer *writer)
{
    writer->batch_count = 1 + (int)world_random(WINDOW);
    for (int i = 0; i < writer->batch_count; i++) {
        struct sent_batch *batch = &writer->batches[i];
        struct batch_builder builder;
        uint64_t delayed_of_two = world_random(3);
        *batch = (struct sent_batch){.first_serial = delay_model_count(),
                                     .records = 1 + (uint32_t)world_random(RECORDS_MAX)};
        batch_builder_start(&builder);
        builder.header.attributes = (int16_t)((writer->is_transactional ? BATCH_TRANSACTIONAL : 0) |
                                              (world_chance(8) ? COMPRESSION_SNAPPY : 0));
        builder.header.producer_id = writer->producer_id;
        builder.header.producer_epoch = writer->epoch;
        builder.header.base_sequence = writer->sequence;
        for (uint32_t k = 0; k < batch->records; k++) {
            add_record(&builder, world_random(2) < delayed_of_two);
        }
        batch_builder_finish(&builder, 0, &batch->bytes);
        writer->sequence += (int32_t)batch->records;
    }
}

static void end_round(struct writer *writer)
{
    while (writer->first_unacknowledged < writer->batch_count &&
           writer->batches[writer->first_unacknowledged].is_acknowledged) {
        writer->first_unacknowledged++;
    }
    if (writer->first_unacknowledged < writer->batch_count) {
        later(writer, 50);
        return;
    }
    drop_window(writer);
    writer->must_end = writer->is_transactional && writer->producer_id >= 0;
    writer->commits = !world_chance(4);
    later(writer, PACE_MS);
}

static void produced(void *owner, const void *message)
{
    struct writer *writer = owner;
    const struct produce_response *response = message;
    struct sent_batch *batch = &writer->batches[writer->next_response++];
    const struct produce_response_partition_produce_response *part =
        response != NULL ? &response->responses[0].partition_responses[0] : NULL;
    if (part != NULL && part->error_code == KAFKA_INVALID_RECORD) {
        take_identity(writer, -1, -1); /* the format level has not risen yet */
    } else if (writer->producer_id >= 0 &&
               succeeded(writer, part, part != NULL ? part->error_code : 0)) {
        batch->is_acknowledged = !world_chance(10); /* else the response counts as lost */
        delay_model_acknowledged(batch->first_serial, batch->records, part->base_offset);
    }
    if (writer->next_response == writer->batch_count) {
        end_round(writer);
    }
}

static void send_window(struct writer *writer)
{
    int leader = writer->leader;
    writer->next_response = writer->first_unacknowledged;
    for (int i = writer->first_unacknowledged; i < writer->batch_count; i++) {
        struct produce_request_partition_produce_data part = {
            .records.bytes = buffer_view(&writer->batches[i].bytes)};
        struct produce_request_topic_produce_data topic = {
            .name = VIEW_LITERAL(DELAY_TOPIC), .partition_data = &part, .partition_data_count = 1};
        struct produce_request request = {.transactional_id = transactional_id(writer),
                                          .acks = -1,
                                          .timeout_ms = TIMEOUT_MS,
                                          .topic_data = &topic,
                                          .topic_data_count = 1};
        caller_ask(&writer->caller, leader, API_PRODUCE, 12, &request, produced);
    }
}

static void next(void *context, uint64_t tag)
{
    struct writer *writer = context;
    (void)tag;
    if (clients_are_stopping()) {
        drop_window(writer); /* an open transaction has to time out */
        writer->has_stopped = true;
    } else if (!has_topic) {
        create(writer);
    } else if (writer->is_transactional && writer->coordinator == 0) {
        find_coordinator(writer);
    } else if (writer->producer_id < 0) {
        init(writer);
    } else if (writer->must_end) {
        end_transaction(writer);
    } else if (writer->batch_count == 0 && cluster_broker_count() > REPLICAS_MOST &&
               world_chance(30)) {
        reassign(writer);
    } else {
        if (writer->batch_count == 0) {
            fill_window(writer);
        }
        send_window(writer);
    }
}

void delay_writers_start(void)
{
    bool is_enabled = chosen(CHOICE_DELAY);
    has_topic = false;
    delay_model_start();
    for (int i = 0; i < WRITERS; i++) {
        writers[i] = (struct writer){.is_transactional = i == 1,
                                     .has_stopped = !is_enabled,
                                     .leader = client_any_node(),
                                     .producer_id = -1};
        if (is_enabled) {
            caller_start(&writers[i].caller, LEDGER_FIRST_PLACE - 1 - i, &writers[i]);
            later(&writers[i], PACE_MS);
        }
    }
}

bool delay_writers_are_done(void)
{
    return writers[0].has_stopped && writers[1].has_stopped;
}
