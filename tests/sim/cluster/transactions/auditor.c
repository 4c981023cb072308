/* Reads one partition of the ledger with read_committed, as Kafka's consumers do. At the end it
 * reads everything several more times, to cover other replicas and compacted logs. */
#include <inttypes.h>
#include <string.h>

#include "messages/errors.h"
#include "messages/fetch.h"
#include "protocol/records.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

enum { FETCH_VERSION = 11, READ_COMMITTED = 1, PASSES = 4, SKIPPED_MOST = 16 };

struct auditor {
    struct caller caller;
    int partition;
    int node;
    int64_t offset;
    int32_t next_numbers[PIPELINES];
    int passes;
};

/* The producers whose batches are skipped at the current place of a response. */
struct skipped {
    int64_t producer_ids[SKIPPED_MOST];
    int count;
};

static struct auditor auditors[LEDGER_PARTITIONS];
static int32_t winners[PIPELINES][ATTEMPTS_MOST]; /* the attempt that was read; 0: none yet */

static void check_entry(struct auditor *auditor, const struct record *record)
{
    struct entry entry;
    world_require(record->value.length == sizeof entry, "a ledger record of %zu bytes",
                  record->value.length);
    memcpy(&entry, record->value.data, sizeof entry);
    world_require(ledger.may_commit[entry.attempt],
                  "ledger-%d offset %" PRId64 ": an aborted or open attempt is read",
                  auditor->partition, record->offset);
    int32_t expected = auditor->next_numbers[entry.pipeline]++;
    world_require(entry.number == expected,
                  "ledger-%d offset %" PRId64 " on node %d: pipeline %d has input %d, not %d",
                  auditor->partition, record->offset, auditor->node, entry.pipeline, entry.number,
                  expected);
    int32_t *winner = &winners[entry.pipeline][entry.number];
    world_require(*winner == 0 || *winner == entry.attempt,
                  "pipeline %d input %d: attempts %d and %d are both read", entry.pipeline,
                  entry.number, *winner, entry.attempt);
    *winner = entry.attempt;
}

static int find_skipped(const struct skipped *skipped, int64_t producer_id)
{
    for (int i = 0; i < skipped->count; i++) {
        if (skipped->producer_ids[i] == producer_id) {
            return i;
        }
    }
    return -1;
}

static void read_batch(struct auditor *auditor, struct view batch,
                       const struct batch_header *header, struct skipped *skipped)
{
    struct buffer scratch = {0};
    struct view records;
    struct record record;
    world_require(batch_unpack(batch, header, batch.length, &scratch, &records) == STATUS_OK,
                  "a ledger batch cannot be read");
    struct record_iterator iterator = record_iterator_start(header, records);
    int place = find_skipped(skipped, header->producer_id);
    while (record_next(&iterator, &record) == STATUS_OK) {
        bool is_abort = batch_has(header, BATCH_CONTROL) && record.key.data[3] == 0;
        if (is_abort && place >= 0) {
            skipped->producer_ids[place] = skipped->producer_ids[--skipped->count];
        } else if (!batch_has(header, BATCH_CONTROL) && place < 0 &&
                   record.offset >= auditor->offset) {
            check_entry(auditor, &record);
        }
    }
    buffer_free(&scratch);
}

static void read_all(struct auditor *auditor, const struct fetch_response_partition_data *data)
{
    struct view bytes = data->records.bytes;
    struct view batch;
    struct batch_header header;
    struct skipped skipped = {0};
    int32_t next_aborted = 0;
    while (batch_next(&bytes, &batch, &header) == STATUS_OK) {
        for (; next_aborted < data->aborted_transactions_count &&
               data->aborted_transactions[next_aborted].first_offset <= batch_last_offset(&header);
             next_aborted++) {
            int64_t producer_id = data->aborted_transactions[next_aborted].producer_id;
            world_require(skipped.count < SKIPPED_MOST, "too many aborted producers");
            if (find_skipped(&skipped, producer_id) < 0) {
                skipped.producer_ids[skipped.count++] = producer_id;
            }
        }
        read_batch(auditor, batch, &header, &skipped);
        auditor->offset = batch_last_offset(&header) + 1;
    }
}

static bool has_read_everything(const struct auditor *auditor,
                                const struct fetch_response_partition_data *data)
{
    bool is_complete = auditor->offset == data->high_watermark;
    for (int i = 0; i < PIPELINES; i++) {
        world_require(ledger.final[i] < 0 || auditor->next_numbers[i] <= ledger.final[i],
                      "ledger-%d has %d inputs of pipeline %d, whose final position is %d",
                      auditor->partition, auditor->next_numbers[i], i, ledger.final[i]);
        is_complete = is_complete && auditor->next_numbers[i] == ledger.final[i];
    }
    return is_complete;
}

static void next(void *context, uint64_t tag);

static void fetched(void *owner, const void *message)
{
    struct auditor *auditor = owner;
    const struct fetch_response *response = message;
    const struct fetch_response_partition_data *data =
        response != NULL ? &response->responses[0].partitions[0] : NULL;
    if (ledger_may_be_torn()) {
        ledger.running_auditors--;
        return;
    }
    if (data == NULL || data->error_code != KAFKA_NONE) {
        auditor->node = client_any_node();
        ledger_later(50, next, auditor);
        return;
    }
    read_all(auditor, data);
    if (has_read_everything(auditor, data)) {
        if (++auditor->passes == PASSES) {
            ledger.running_auditors--;
            return;
        }
        auditor->offset = 0;
        memset(auditor->next_numbers, 0, sizeof auditor->next_numbers);
        auditor->node = client_next_node(auditor->node);
    } else if (!clients_are_stopping() && world_chance(10)) {
        auditor->node = client_any_node();
    }
    ledger_later(clients_are_stopping() ? 2 : 80, next, auditor);
}

static void next(void *context, uint64_t tag)
{
    struct auditor *auditor = context;
    (void)tag;
    struct fetch_request_fetch_partition part = fetch_request_fetch_partition_default;
    part.partition = auditor->partition;
    part.fetch_offset = auditor->offset;
    part.partition_max_bytes = 1 + (int32_t)world_random(clients_are_stopping() ? 8000 : 1000);
    struct fetch_request_fetch_topic topic = {
        .topic = VIEW_LITERAL(LEDGER_TOPIC), .partitions = &part, .partitions_count = 1};
    struct fetch_request request = fetch_request_default;
    request.max_wait_ms = 200;
    request.min_bytes = 1;
    request.isolation_level = READ_COMMITTED;
    request.topics = &topic;
    request.topics_count = 1;
    caller_ask(&auditor->caller, auditor->node, API_FETCH, FETCH_VERSION, &request, fetched);
}

void auditors_start(void)
{
    memset(winners, 0, sizeof winners);
    for (int i = 0; i < LEDGER_PARTITIONS; i++) {
        auditors[i] = (struct auditor){.partition = i, .node = 1};
        caller_start(&auditors[i].caller, LEDGER_FIRST_PLACE + 1 + i, &auditors[i]);
        ledger.running_auditors++;
        ledger_later(100, next, &auditors[i]);
    }
}
