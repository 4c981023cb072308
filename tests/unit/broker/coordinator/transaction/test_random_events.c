/* Seeded requests, commits, markers, timers, failovers and damaged records in any order. Every
 * request gets one response, no transaction stays open, and the log gives the state in memory. */
#include "base/log.h"
#include "broker/coordinator/transaction/records.h"
#include "protocol/codec.h"
#include "tests/unit/broker/coordinator/transaction/bench.h"
#include "tests/unit/runner.h"

enum { IDS = 5, STEPS = 600, SEEDS = 40 };

static const char *const ids[IDS] = {"a", "b", "c", "d", "e"};
static unsigned seed;
static struct bench_call *calls[STEPS];
static int call_count;

static int below(int bound)
{
    return rand_r(&seed) % bound;
}

/* Mostly the producer id and epoch of the id's latest response. */
static void choose_producer(struct transaction_request *request)
{
    for (int i = call_count - 1; i >= 0; i--) {
        const struct transaction_request *earlier = &calls[i]->request;
        if (calls[i]->error == KAFKA_NONE && earlier->next_producer_id >= 0 &&
            view_equal(earlier->id, request->id) && below(8) > 0) {
            request->producer_id = earlier->next_producer_id;
            request->epoch = earlier->next_epoch;
            return;
        }
    }
}

static void ask(void)
{
    static const enum transaction_operation operations[] = {TRANSACTION_INIT, TRANSACTION_ADD,
                                                            TRANSACTION_ADD,  TRANSACTION_VERIFY,
                                                            TRANSACTION_END,  TRANSACTION_END};
    struct TRANSACTION_TOPIC *topic = arena_take(&bench.arena, 1, sizeof *topic);
    *topic = (struct TRANSACTION_TOPIC){view_text(ids[below(IDS)]),
                                        arena_take(&bench.arena, 1, sizeof(int32_t)), 1};
    topic->partition_ids[0] = below(4);
    struct transaction_request request = {.operation = operations[below(6)],
                                          .id = view_text(ids[below(IDS)]),
                                          .producer_id = -1,
                                          .epoch = -1,
                                          .version = (int16_t)(below(2) * TRANSACTION_VERSION_2),
                                          .timeout_ms = 1 + below(BENCH_TIMEOUT_MS),
                                          .commit = below(2) == 0,
                                          .topics = topic,
                                          .topic_count = 1,
                                          .is_included = arena_take(&bench.arena, 1, sizeof(bool))};
    if (request.operation != TRANSACTION_INIT || below(2) == 0) {
        choose_producer(&request);
    }
    calls[call_count] = bench_ask(request);
    call_count++;
}

static void step(void)
{
    int dice = below(100);
    if (dice < 45) {
        ask();
    } else if (dice < 80) {
        bench_commit();
    } else if (dice < 90) {
        bench_mark();
    } else if (dice < 96) {
        bench_wait(below(TRANSACTION_WAIT_MS));
    } else if (dice < 98) {
        bench.lacks_producer_ids = below(3) == 0;
    } else {
        bench_fail_over();
    }
}

static struct describe_transactions_response describe_all(void)
{
    struct describe_transactions_response all = {.transaction_states_count = IDS};
    all.transaction_states = arena_take(&bench.arena, IDS, sizeof *all.transaction_states);
    for (int i = 0; i < IDS; i++) {
        struct bench_call *call = bench_ask((struct transaction_request){
            .operation = TRANSACTION_DESCRIBE, .id = view_text(ids[i])});
        all.transaction_states[i] = call->request.description;
        all.transaction_states[i].error_code = (int16_t)call->error;
    }
    return all;
}

static void end_everything(void)
{
    bench.lacks_producer_ids = false;
    for (int i = 0; i < 4; i++) {
        bench_wait(BENCH_TIMEOUT_MS);
        bench_settle();
    }
    ck_assert_uint_eq(transaction_coordinator_count(bench.machine).open, 0);
}

START_TEST(the_log_gives_the_state_in_memory)
{
    seed = (unsigned)_i;
    call_count = 0;
    bench.config.max_ids = 3 + (size_t)below(4);
    bench.max_batch_bytes = below(2) == 0 ? 400 : 100000;
    bench_fail_over();
    for (int i = 0; i < STEPS; i++) {
        step();
        ck_assert(transaction_coordinator_count(bench.machine).ids <= bench.config.max_ids);
    }
    bench_settle();
    struct describe_transactions_response before = describe_all();
    bench_fail_over();
    struct describe_transactions_response after = describe_all();
    ck_assert(message_equal(&describe_transactions_response_type, 0, &before, &after));
    end_everything();
    for (int i = 0; i < call_count; i++) {
        ck_assert_int_ne(calls[i]->error, NOT_ANSWERED);
    }
    ck_assert_int_gt(bench.aborts, 0);
}
END_TEST

START_TEST(a_damaged_value_is_served_or_rejected)
{
    seed = (unsigned)_i;
    call_count = 0;
    for (int i = 0; i < STEPS / 2; i++) {
        step();
    }
    bench_settle();
    struct bench_record last = bench.log[bench.committed - 1];
    for (int round = 0; round < 50 && last.value.length > 0; round++) {
        struct buffer value = {0};
        struct transaction_value read;
        buffer_append(&value, last.value.data, last.value.length);
        value.data[below((int)value.length)] ^= (uint8_t)(below(2) == 0 ? 0x80 : 1 + below(255));
        bool is_readable = transaction_value_read(buffer_view(&value), &read);
        if (is_readable) {
            partition_set_clear(&read.partitions);
            bench_put(last.key, buffer_view(&value));
            bench_fail_over();
            bench.lacks_producer_ids = false;
            bench_wait(INT32_MAX);
            bench_settle();
            ck_assert_uint_eq(transaction_coordinator_count(bench.machine).open, 0);
        }
        buffer_free(&value);
    }
}
END_TEST

int main(void)
{
    log_set_level(LOG_OFF);
    Suite *suite = suite_create("transaction_events");
    TCase *tests = tcase_create("transaction_events");
    tcase_add_checked_fixture(tests, bench_start, bench_end);
    tcase_add_loop_test(tests, the_log_gives_the_state_in_memory, 0, SEEDS);
    tcase_add_loop_test(tests, a_damaged_value_is_served_or_rejected, 0, SEEDS / 4);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
