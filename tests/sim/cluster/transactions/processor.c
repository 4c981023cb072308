/* A transactional producer of version 1 or 2 that runs a pipeline.
 *
 * In version 1 a request that was given up can still arrive during the producer's next transaction;
 * that is the flaw which version 2 removes. So after such a request it takes a new epoch. */
#include <inttypes.h>

#include "messages/add_offsets_to_txn.h"
#include "messages/add_partitions_to_txn.h"
#include "messages/end_txn.h"
#include "messages/errors.h"
#include "messages/find_coordinator.h"
#include "messages/init_producer_id.h"
#include "messages/produce.h"
#include "messages/txn_offset_commit.h"
#include "protocol/records.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

enum step {
    STEP_INIT,
    STEP_POSITION,
    STEP_ADD_PARTITIONS,
    STEP_PRODUCE,
    STEP_ADD_OFFSETS,
    STEP_COMMIT_OFFSET,
    STEP_END,
};

/* Whom a request goes to; the ledger's partitions come first. */
enum { TO_TRANSACTIONS = LEDGER_PARTITIONS, TO_GROUP, TARGETS };
enum { TRANSACTION_TIMEOUT_MS = 2000, PRODUCE_TIMEOUT_MS = 1000 };

struct processor {
    struct caller caller;
    int pipeline;
    int16_t version;
    enum step step;
    int nodes[TARGETS]; /* 0: not known */
    int target;         /* of the request in flight */
    int64_t producer_id;
    int16_t epoch;
    int32_t sequences[LEDGER_PARTITIONS];
    int partition; /* of STEP_PRODUCE */
    struct entry entry;
    bool commits;
    bool has_given_up; /* on a request of this epoch */
    int32_t least_position;
};

static struct processor processors[PROCESSORS];

static void next(void *context, uint64_t tag);

static void go(struct processor *processor, enum step step, uint64_t within_ms)
{
    processor->step = step;
    ledger_later(within_ms, next, processor);
}

static void ask(struct processor *processor, enum api_key api, int version, const void *request,
                answered *done)
{
    caller_ask(&processor->caller, processor->nodes[processor->target], api, (int16_t)version,
               request, done);
}

/* Whether the step succeeded; else it is repeated, or the processor restarts. */
static bool succeeded(struct processor *processor, const void *response, int error)
{
    if (response != NULL && error == KAFKA_NONE) {
        return true;
    }
    if (response == NULL || client_may_retry((int16_t)error) ||
        error == KAFKA_CONCURRENT_TRANSACTIONS) {
        processor->has_given_up |= response == NULL || error == KAFKA_REQUEST_TIMED_OUT;
        processor->nodes[processor->target] = 0;
        go(processor, processor->step, 60);
        return false;
    }
    world_require(error == KAFKA_PRODUCER_FENCED || error == KAFKA_INVALID_PRODUCER_EPOCH ||
                      ledger_may_be_torn(),
                  "pipeline %d, version %d, producer %" PRId64 " epoch %d: step %d gets %s",
                  processor->pipeline, processor->version, processor->producer_id, processor->epoch,
                  processor->step, kafka_error_name(error));
    go(processor, STEP_INIT, 800);
    return false;
}

static void take_epoch(struct processor *processor, int64_t producer_id, int16_t epoch)
{
    world_require(
        producer_id != processor->producer_id || epoch > processor->epoch || ledger_may_be_torn(),
        "pipeline %d: epoch %d follows epoch %d", processor->pipeline, epoch, processor->epoch);
    processor->producer_id = producer_id;
    processor->epoch = epoch;
    processor->has_given_up = false;
    for (int i = 0; i < LEDGER_PARTITIONS; i++) {
        processor->sequences[i] = 0;
    }
}

static void initialised(void *owner, const void *message)
{
    struct processor *processor = owner;
    const struct init_producer_id_response *response = message;
    if (succeeded(processor, response, response != NULL ? response->error_code : 0)) {
        take_epoch(processor, response->producer_id, response->producer_epoch);
        processor->least_position = ledger.acknowledged[processor->pipeline];
        go(processor, STEP_POSITION, 2);
    }
}

static void init(struct processor *processor)
{
    struct init_producer_id_request request = init_producer_id_request_default;
    request.transactional_id = ledger_name(processor->pipeline);
    request.transaction_timeout_ms = TRANSACTION_TIMEOUT_MS;
    ask(processor, API_INIT_PRODUCER_ID, 4, &request, initialised);
}

static void begin_attempt(struct processor *processor)
{
    world_require(ledger.attempts + 1 < ATTEMPTS_MOST, "too many attempts");
    processor->entry.attempt = ++ledger.attempts;
    processor->partition = 0;
    processor->commits = !world_chance(6);
    if (clients_are_stopping()) {
        ledger.running_processors--;
    } else {
        go(processor, processor->version == 1 ? STEP_ADD_PARTITIONS : STEP_PRODUCE,
           world_chance(2) ? 0 : 200);
    }
}

static void position_came(void *owner, const void *response)
{
    struct processor *processor = owner;
    int32_t position = ledger_position_in(response);
    if (position < 0) {
        processor->nodes[TO_GROUP] = 0;
        go(processor, STEP_POSITION, 60);
        return;
    }
    world_require(position >= processor->least_position || ledger_may_be_torn(),
                  "pipeline %d: position %d was committed, and %d is read back",
                  processor->pipeline, processor->least_position, position);
    processor->entry = (struct entry){.pipeline = processor->pipeline, .number = position};
    begin_attempt(processor);
}

static void partitions_added(void *owner, const void *message)
{
    const struct add_partitions_to_txn_response *response = message;
    int error = response == NULL ? 0
                                 : response->results_by_topic_v3_and_below[0]
                                       .results_by_partition[0]
                                       .partition_error_code;
    if (succeeded(owner, response, error)) {
        go(owner, STEP_PRODUCE, 1);
    }
}

static void add_partitions(struct processor *processor)
{
    int32_t partitions[LEDGER_PARTITIONS] = {0, 1};
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {
        VIEW_LITERAL(LEDGER_TOPIC), partitions, LEDGER_PARTITIONS};
    struct add_partitions_to_txn_request request = add_partitions_to_txn_request_default;
    request.v3_and_below_transactional_id = ledger_name(processor->pipeline);
    request.v3_and_below_producer_id = processor->producer_id;
    request.v3_and_below_producer_epoch = processor->epoch;
    request.v3_and_below_topics = &topic;
    request.v3_and_below_topics_count = 1;
    ask(processor, API_ADD_PARTITIONS_TO_TXN, 3, &request, partitions_added);
}

static void produced(void *owner, const void *message)
{
    struct processor *processor = owner;
    const struct produce_response *response = message;
    int error = response != NULL ? response->responses[0].partition_responses[0].error_code : 0;
    if (!succeeded(processor, response, error)) {
        return;
    }
    processor->sequences[processor->partition++]++;
    if (world_chance(40)) { /* a crash, after which the transaction times out or is fenced */
        go(processor, STEP_INIT, (uint64_t)2 * TRANSACTION_TIMEOUT_MS);
    } else if (processor->partition < LEDGER_PARTITIONS) {
        go(processor, STEP_PRODUCE, 1);
    } else {
        go(processor, processor->version == 1 ? STEP_ADD_OFFSETS : STEP_COMMIT_OFFSET, 1);
    }
}

static void ignored(void *owner, const void *message)
{
    (void)owner;
    (void)message;
}

static void produce(struct processor *processor)
{
    struct batch_builder builder;
    struct buffer bytes = {0};
    const uint8_t *entry = (const uint8_t *)&processor->entry;
    batch_builder_start(&builder);
    builder.header.attributes = BATCH_TRANSACTIONAL;
    builder.header.producer_id = processor->producer_id;
    builder.header.producer_epoch = processor->epoch;
    builder.header.base_sequence = processor->sequences[processor->partition];
    batch_builder_add(&builder, client_time_ms(), (struct view){entry, 2 * sizeof(int32_t)},
                      (struct view){entry, sizeof processor->entry}, NULL, 0);
    batch_builder_finish(&builder, 0, &bytes);
    struct produce_request_partition_produce_data part = {.index = processor->partition,
                                                          .records.bytes = buffer_view(&bytes)};
    struct produce_request_topic_produce_data topic = {
        .name = VIEW_LITERAL(LEDGER_TOPIC), .partition_data = &part, .partition_data_count = 1};
    struct produce_request request = {.transactional_id = ledger_name(processor->pipeline),
                                      .acks = -1,
                                      .timeout_ms = PRODUCE_TIMEOUT_MS,
                                      .topic_data = &topic,
                                      .topic_data_count = 1};
    /* An abort that races with the write: the write must not reopen the transaction. */
    bool races = !processor->commits && world_chance(2) && !caller_waits(&processor->caller);
    ask(processor, API_PRODUCE, 10 + processor->version, &request, races ? ignored : produced);
    buffer_free(&bytes);
    if (races) {
        processor->has_given_up = true;
        go(processor, STEP_END, 0);
    }
}

static void offsets_added(void *owner, const void *message)
{
    const struct add_offsets_to_txn_response *response = message;
    if (succeeded(owner, response, response != NULL ? response->error_code : 0)) {
        go(owner, STEP_COMMIT_OFFSET, 1);
    }
}

static void add_offsets(struct processor *processor)
{
    struct add_offsets_to_txn_request request = {.transactional_id =
                                                     ledger_name(processor->pipeline),
                                                 .producer_id = processor->producer_id,
                                                 .producer_epoch = processor->epoch,
                                                 .group_id = ledger_name(processor->pipeline)};
    ask(processor, API_ADD_OFFSETS_TO_TXN, 3, &request, offsets_added);
}

static void offset_committed(void *owner, const void *message)
{
    const struct txn_offset_commit_response *response = message;
    if (succeeded(owner, response,
                  response != NULL ? response->topics[0].partitions[0].error_code : 0)) {
        go(owner, STEP_END, world_chance(10) ? 500 : 1);
    }
}

static void commit_offset(struct processor *processor)
{
    struct txn_offset_commit_request_txn_offset_commit_request_partition part =
        txn_offset_commit_request_txn_offset_commit_request_partition_default;
    part.committed_offset = processor->entry.number + 1;
    struct txn_offset_commit_request_txn_offset_commit_request_topic topic = {
        .name = VIEW_LITERAL(COUNTER_TOPIC), .partitions = &part, .partitions_count = 1};
    struct txn_offset_commit_request request = txn_offset_commit_request_default;
    request.transactional_id = ledger_name(processor->pipeline);
    request.group_id = ledger_name(processor->pipeline);
    request.producer_id = processor->producer_id;
    request.producer_epoch = processor->epoch;
    request.topics = &topic;
    request.topics_count = 1;
    ask(processor, API_TXN_OFFSET_COMMIT, 3 + processor->version, &request, offset_committed);
}

static void ended(void *owner, const void *message)
{
    struct processor *processor = owner;
    const struct end_txn_response *response = message;
    if (!succeeded(processor, response, response != NULL ? response->error_code : 0)) {
        return;
    }
    int32_t *acknowledged = &ledger.acknowledged[processor->pipeline];
    processor->entry.number += processor->commits;
    *acknowledged = processor->commits && processor->entry.number > *acknowledged
                        ? processor->entry.number
                        : *acknowledged;
    if (processor->version == 2) {
        take_epoch(processor, response->producer_id, response->producer_epoch);
    }
    if (processor->has_given_up) {
        go(processor, STEP_INIT, world_chance(2) ? 1 : 300);
    } else {
        begin_attempt(processor);
    }
}

static void end(struct processor *processor)
{
    struct end_txn_request request = {.transactional_id = ledger_name(processor->pipeline),
                                      .producer_id = processor->producer_id,
                                      .producer_epoch = processor->epoch,
                                      .committed = processor->commits};
    ledger.may_commit[processor->entry.attempt] = processor->commits;
    ask(processor, API_END_TXN, 3 + processor->version, &request, ended);
}

static void coordinator_found(void *owner, const void *message)
{
    struct processor *processor = owner;
    const struct find_coordinator_response *response = message;
    bool is_found = response != NULL && response->error_code == KAFKA_NONE;
    processor->nodes[processor->target] = is_found ? response->node_id : 0;
    go(processor, processor->step, is_found ? 0 : 100);
}

static void find_coordinator(struct processor *processor)
{
    struct find_coordinator_request request = find_coordinator_request_default;
    request.key = ledger_name(processor->pipeline);
    request.key_type = processor->target == TO_TRANSACTIONS ? 1 : 0;
    caller_ask(&processor->caller, client_any_node(), API_FIND_COORDINATOR, 3, &request,
               coordinator_found);
}

static void ask_position(struct processor *processor)
{
    ledger_ask_position(&processor->caller, processor->nodes[TO_GROUP], processor->pipeline,
                        position_came);
}

static void next(void *context, uint64_t tag)
{
    static const struct {
        int target;
        void (*run)(struct processor *processor);
    } steps[] = {
        [STEP_INIT] = {TO_TRANSACTIONS, init},
        [STEP_POSITION] = {TO_GROUP, ask_position},
        [STEP_ADD_PARTITIONS] = {TO_TRANSACTIONS, add_partitions},
        [STEP_PRODUCE] = {0, produce},
        [STEP_ADD_OFFSETS] = {TO_TRANSACTIONS, add_offsets},
        [STEP_COMMIT_OFFSET] = {TO_GROUP, commit_offset},
        [STEP_END] = {TO_TRANSACTIONS, end},
    };
    struct processor *processor = context;
    (void)tag;
    processor->target =
        processor->step == STEP_PRODUCE ? processor->partition : steps[processor->step].target;
    int *node = &processor->nodes[processor->target];
    if (processor->step == STEP_INIT && processor->producer_id >= 0 && clients_are_stopping()) {
        ledger.running_processors--; /* a transaction that it left open has to time out */
    } else if (!ledger.has_topic) {
        ledger_later(100, next, processor);
    } else if (*node == 0 && processor->step != STEP_PRODUCE) {
        find_coordinator(processor);
    } else {
        *node = *node != 0 ? *node : client_any_node(); /* which may be a deposed leader */
        steps[processor->step].run(processor);
    }
}

void processor_start(int number)
{
    struct processor *processor = &processors[number];
    *processor = (struct processor){.pipeline = number % PIPELINES,
                                    .version = (int16_t)(1 + world_random(2)),
                                    .producer_id = -1};
    caller_start(&processor->caller, LEDGER_FIRST_PLACE + 1 + LEDGER_PARTITIONS + number,
                 processor);
    ledger.running_processors++;
    ledger_later(100, next, processor);
}
