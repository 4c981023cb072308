/* Checks on the way that nothing leaves the machine ahead of the log, and no batch is too large. */
#include "tests/unit/broker/coordinator/transaction/bench.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/transaction/records.h"
#include "protocol/records.h"

struct bench bench;

static void add_record(struct view key, struct view value, uint64_t batch_id)
{
    ck_assert(bench.appended < BENCH_RECORDS);
    bench.log[bench.appended++] =
        (struct bench_record){coordinator_text_copy(key), coordinator_text_copy(value), batch_id};
}

static void append(void *owner, const struct coordinator_batch *batch)
{
    (void)owner;
    size_t bytes = BATCH_HEADER_BYTES;
    for (size_t i = 0; i < batch->count; i++) {
        add_record(batch->records[i].key, batch->records[i].value, batch->id);
        bytes += batch->records[i].key.length + batch->records[i].value.length +
                 COORDINATOR_RECORD_OVERHEAD_BYTES;
    }
    ck_assert_uint_le(bytes, bench.max_batch_bytes);
}

static size_t max_batch_bytes(void *owner)
{
    (void)owner;
    return bench.max_batch_bytes;
}

static void respond(void *owner, struct transaction_request *request)
{
    (void)owner;
    struct bench_call *call = container_of(request, struct bench_call, request);
    ck_assert_int_eq(call->error, NOT_ANSWERED);
    call->error = request->error;
}

/* The id's last committed value; its partitions are left out. */
static struct transaction_value committed_value(struct view wanted)
{
    struct transaction_value value = {.producer_id = -1};
    for (size_t i = bench.committed; i > 0; i--) {
        struct view id;
        if (transaction_key_read(bench.log[i - 1].key, &id) && view_equal(id, wanted)) {
            ck_assert(transaction_value_read(bench.log[i - 1].value, &value));
            partition_set_clear(&value.partitions);
            break;
        }
    }
    return value;
}

static void write_markers(void *owner, const struct transaction_markers *markers)
{
    (void)owner;
    struct transaction_value value = committed_value(markers->id);
    ck_assert_int_eq(value.state,
                     markers->commit ? TRANSACTION_PREPARE_COMMIT : TRANSACTION_PREPARE_ABORT);
    ck_assert(value.producer_id == markers->producer_id && value.epoch == markers->epoch);
    bench.aborts += !markers->commit;
    ck_assert(bench.marker_count < BENCH_MARKERS);
    struct bench_markers *kept = &bench.markers[bench.marker_count++];
    *kept = (struct bench_markers){.producer_id = markers->producer_id,
                                   .epoch = markers->epoch,
                                   .commit = markers->commit,
                                   .topic_count = markers->partitions->topic_count};
    (void)snprintf(kept->id, sizeof kept->id, "%.*s", VIEW_PRINT(markers->id));
}

static int64_t new_producer_id(void *owner)
{
    (void)owner;
    return bench.lacks_producer_ids ? -1 : bench.next_producer_id++;
}

static bool is_full(void *owner)
{
    (void)owner;
    return bench.memory_ids > 0 &&
           transaction_coordinator_count(bench.machine).ids >= bench.memory_ids;
}

static bool admits(void *owner, struct transaction_request *request, size_t bytes, bool is_brief)
{
    (void)request;
    ck_assert_uint_gt(bytes, 0);
    return is_brief || !is_full(owner);
}

static void cut_log(size_t length)
{
    while (bench.appended > length) {
        struct bench_record *record = &bench.log[--bench.appended];
        coordinator_text_free(&record->key);
        coordinator_text_free(&record->value);
    }
}

void bench_fail_over(void)
{
    static const struct transaction_host host = {
        NULL, append, max_batch_bytes, respond, write_markers, new_producer_id, admits, is_full};
    if (bench.machine != NULL) {
        transaction_coordinator_free(bench.machine);
    }
    cut_log(bench.committed);
    bench.marker_count = 0;
    bench.machine = transaction_coordinator_new(&bench.config, &host);
    for (size_t i = 0; i < bench.committed; i++) {
        transaction_coordinator_replay(bench.machine, bench.log[i].key, bench.log[i].value);
    }
    transaction_coordinator_loaded(bench.machine, bench.now_ms);
    transaction_coordinator_flush(bench.machine);
}

void bench_start(void)
{
    memset(&bench, 0, sizeof bench);
    bench.config = (struct transaction_config){BENCH_EXPIRATION_MS, 100};
    bench.now_ms = 1700000000000;
    bench.max_batch_bytes = 100000;
    bench.next_producer_id = 7;
    arena_init(&bench.arena, SIZE_MAX / 2);
    bench_fail_over();
}

void bench_end(void)
{
    transaction_coordinator_free(bench.machine);
    ck_assert_int_eq(state_take_change(STATE_TRANSACTIONS), 0);
    cut_log(0);
    arena_free(&bench.arena);
}

void bench_put(struct view key, struct view value)
{
    ck_assert(bench.appended == bench.committed);
    add_record(key, value, 0);
    bench.committed++;
}

struct bench_call *bench_ask(struct transaction_request request)
{
    struct bench_call *call = arena_take(&bench.arena, 1, sizeof *call);
    *call = (struct bench_call){request, NOT_ANSWERED};
    call->request.arena = &bench.arena;
    transaction_coordinator_request(bench.machine, &call->request, bench.now_ms);
    transaction_coordinator_flush(bench.machine);
    return call;
}

bool bench_commit(void)
{
    if (bench.committed == bench.appended) {
        return false;
    }
    uint64_t batch_id = bench.log[bench.committed].batch_id;
    while (bench.committed < bench.appended && bench.log[bench.committed].batch_id == batch_id) {
        bench.committed++;
    }
    transaction_coordinator_committed(bench.machine, batch_id, bench.now_ms);
    transaction_coordinator_flush(bench.machine);
    return true;
}

bool bench_mark(void)
{
    if (bench.marker_count == 0) {
        return false;
    }
    struct bench_markers oldest = bench.markers[0];
    memmove(bench.markers, bench.markers + 1, (size_t)--bench.marker_count * sizeof oldest);
    transaction_coordinator_marked(bench.machine, view_text(oldest.id), bench.now_ms);
    transaction_coordinator_flush(bench.machine);
    return true;
}

void bench_settle(void)
{
    while (bench_commit() || bench_mark()) {
    }
}

void bench_wait(int64_t ms)
{
    bench.now_ms += ms;
    transaction_coordinator_tick(bench.machine, bench.now_ms);
    transaction_coordinator_flush(bench.machine);
}
