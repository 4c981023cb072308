/* The transaction coordinator where clients cannot easily take it: between commits, at the end of
 * the epochs, without producer ids, and with a log that it cannot read. */
#include "broker/coordinator/transaction/records.h"
#include "tests/unit/broker/coordinator/transaction/bench.h"
#include "tests/unit/runner.h"

enum { PRODUCER = 7, V2 = TRANSACTION_VERSION_2 };

#define APP VIEW_LITERAL("app")

static struct bench_call *init(int64_t producer_id, int16_t epoch)
{
    return bench_ask((struct transaction_request){.operation = TRANSACTION_INIT,
                                                  .id = APP,
                                                  .producer_id = producer_id,
                                                  .epoch = epoch,
                                                  .timeout_ms = BENCH_TIMEOUT_MS});
}

static struct bench_call *add(int64_t producer_id, int16_t epoch, int32_t partition)
{
    struct TRANSACTION_TOPIC *topic = arena_take(&bench.arena, 1, sizeof *topic);
    *topic = (struct TRANSACTION_TOPIC){VIEW_LITERAL("t"),
                                        arena_take(&bench.arena, 1, sizeof partition), 1};
    topic->partition_ids[0] = partition;
    return bench_ask((struct transaction_request){.operation = TRANSACTION_ADD,
                                                  .id = APP,
                                                  .producer_id = producer_id,
                                                  .epoch = epoch,
                                                  .topics = topic,
                                                  .topic_count = 1});
}

static struct bench_call *end(int64_t producer_id, int16_t epoch, int16_t version, bool commit)
{
    return bench_ask((struct transaction_request){.operation = TRANSACTION_END,
                                                  .id = APP,
                                                  .producer_id = producer_id,
                                                  .epoch = epoch,
                                                  .version = version,
                                                  .commit = commit});
}

static struct bench_call *settled(struct bench_call *call)
{
    bench_settle();
    return call;
}

static void expect(const struct bench_call *call, int64_t producer_id, int16_t epoch)
{
    ck_assert_int_eq(call->error, KAFKA_NONE);
    ck_assert_int_eq(call->request.next_producer_id, producer_id);
    ck_assert_int_eq(call->request.next_epoch, epoch);
}

/* Starts from an idle id with this epoch. */
static void start_at(int16_t epoch)
{
    struct buffer key = {0};
    struct buffer value = {0};
    transaction_key_write(&key, APP);
    transaction_value_write(&value, &(struct transaction_value){.producer_id = PRODUCER,
                                                                .previous_producer_id = -1,
                                                                .next_producer_id = -1,
                                                                .epoch = epoch,
                                                                .timeout_ms = BENCH_TIMEOUT_MS,
                                                                .update_ms = bench.now_ms});
    bench_put(buffer_view(&key), buffer_view(&value));
    buffer_free(&key);
    buffer_free(&value);
    bench.next_producer_id = PRODUCER + 1;
    bench_fail_over();
}

START_TEST(responses_and_markers_wait_for_the_commit)
{
    struct bench_call *first = init(-1, -1);
    struct bench_call *added = add(PRODUCER, 0, 0);
    struct bench_call *ended = end(PRODUCER, 0, V2, true);
    ck_assert_int_eq(first->error, NOT_ANSWERED);
    ck_assert(bench_commit());
    expect(first, PRODUCER, 0);
    ck_assert_int_eq(added->error, NOT_ANSWERED);
    ck_assert(bench_commit());
    ck_assert(added->error == KAFKA_NONE && ended->error == NOT_ANSWERED &&
              bench.marker_count == 0);
    ck_assert(bench_commit());
    expect(ended, PRODUCER, 1);
    ck_assert(bench.marker_count == 1 && bench.markers[0].epoch == 1 && bench.markers[0].commit);
}
END_TEST

START_TEST(the_next_transaction_waits_for_the_markers_and_shares_their_batch)
{
    start_at(0);
    settled(add(PRODUCER, 0, 0));
    end(PRODUCER, 0, V2, true);
    bench_commit();
    struct bench_call *too_early = add(PRODUCER, 1, 1);
    bench_wait(TRANSACTION_WAIT_MS - 1);
    ck_assert_int_eq(too_early->error, NOT_ANSWERED);
    bench_wait(1);
    ck_assert_int_eq(too_early->error, KAFKA_CONCURRENT_TRANSACTIONS);
    struct bench_call *one = add(PRODUCER, 1, 1);
    struct bench_call *other = add(PRODUCER, 1, 2);
    bench_mark();
    ck_assert_uint_eq(bench.appended - bench.committed, 2);
    ck_assert(bench_commit() && !bench_commit());
    ck_assert(one->error == KAFKA_NONE && other->error == KAFKA_NONE);
}
END_TEST

START_TEST(a_commit_at_the_last_epoch_changes_the_producer_id)
{
    start_at(TRANSACTION_LAST_EPOCH);
    settled(add(PRODUCER, TRANSACTION_LAST_EPOCH, 0));
    struct bench_call *ended = end(PRODUCER, TRANSACTION_LAST_EPOCH, V2, true);
    bench_commit();
    expect(ended, PRODUCER + 1, 0);
    bench_fail_over();
    ck_assert(bench.markers[0].producer_id == PRODUCER && bench.markers[0].epoch == INT16_MAX);
    expect(settled(end(PRODUCER, TRANSACTION_LAST_EPOCH, V2, true)), PRODUCER + 1, 0);
    ck_assert_int_eq(settled(add(PRODUCER, TRANSACTION_LAST_EPOCH, 0))->error,
                     KAFKA_PRODUCER_FENCED);
    ck_assert_int_eq(settled(add(PRODUCER + 1, 0, 0))->error, KAFKA_NONE);
}
END_TEST

START_TEST(a_timeout_at_the_last_epoch_waits_for_a_producer_id)
{
    start_at(TRANSACTION_LAST_EPOCH);
    settled(add(PRODUCER, TRANSACTION_LAST_EPOCH, 0));
    bench.lacks_producer_ids = true;
    bench_wait(BENCH_TIMEOUT_MS);
    ck_assert(!bench_commit());
    bench.lacks_producer_ids = false;
    bench_wait(TRANSACTION_WAIT_MS);
    bench_settle();
    ck_assert_int_eq(bench.aborts, 1);
    ck_assert_int_eq(settled(end(PRODUCER, TRANSACTION_LAST_EPOCH, V2, true))->error,
                     KAFKA_PRODUCER_FENCED);
    expect(settled(init(PRODUCER, TRANSACTION_LAST_EPOCH)), PRODUCER + 1, 0);
}
END_TEST

START_TEST(a_request_waits_a_bounded_time_for_a_producer_id)
{
    bench.lacks_producer_ids = true;
    struct bench_call *in_vain = init(-1, -1);
    for (int i = 0; i < TRANSACTION_WAIT_MS + 10; i++) {
        bench_wait(1);
    }
    ck_assert_int_eq(in_vain->error, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    ck_assert_uint_eq(transaction_coordinator_count(bench.machine).ids, 0);
    struct bench_call *served = init(-1, -1);
    bench.lacks_producer_ids = false;
    bench_wait(10);
    expect(settled(served), PRODUCER, 0);
}
END_TEST

START_TEST(a_fenced_producer_cannot_come_back)
{
    start_at(0);
    settled(add(PRODUCER, 0, 0));
    ck_assert_int_eq(settled(init(-1, -1))->error, KAFKA_CONCURRENT_TRANSACTIONS);
    ck_assert_int_eq(settled(init(PRODUCER, 0))->error, KAFKA_PRODUCER_FENCED);
    expect(settled(init(-1, -1)), PRODUCER, 2);
    settled(add(PRODUCER, 2, 0));
    ck_assert_int_eq(settled(init(PRODUCER, 1))->error, KAFKA_PRODUCER_FENCED);
    expect(settled(end(PRODUCER, 2, 0, true)), PRODUCER, 2);
}
END_TEST

START_TEST(a_start_time_in_the_future_does_not_prolong_a_transaction)
{
    start_at(0);
    settled(add(PRODUCER, 0, 0));
    bench.now_ms -= 3600000;
    bench_fail_over();
    bench_wait(BENCH_TIMEOUT_MS - 1);
    ck_assert(!bench_commit());
    bench_wait(1);
    bench_settle();
    ck_assert_int_eq(bench.aborts, 1);
}
END_TEST

START_TEST(a_transaction_is_as_large_as_a_batch_at_most)
{
    start_at(0);
    bench.max_batch_bytes = 300;
    int32_t count = 0;
    while (settled(add(PRODUCER, 0, count))->error == KAFKA_NONE) {
        ck_assert_int_lt(++count, 75);
    }
    ck_assert_int_gt(count, 20);
    expect(settled(end(PRODUCER, 0, V2, true)), PRODUCER, 1);
}
END_TEST

START_TEST(an_unknown_value_version_makes_the_partition_unavailable)
{
    struct buffer key = {0};
    start_at(0);
    bench_put(VIEW_LITERAL("\x00\x09key"), VIEW_LITERAL("of another type"));
    bench_fail_over();
    ck_assert_int_eq(settled(add(PRODUCER, 0, 0))->error, KAFKA_NONE);
    transaction_key_write(&key, VIEW_LITERAL("other"));
    bench_put(buffer_view(&key), VIEW_LITERAL("\x00\x02newer"));
    buffer_free(&key);
    bench_fail_over();
    bench_wait(BENCH_EXPIRATION_MS);
    ck_assert_int_eq(init(-1, -1)->error, KAFKA_COORDINATOR_NOT_AVAILABLE);
    ck_assert(!bench_commit());
}
END_TEST

static int init_id(const char *id)
{
    const struct bench_call *call = bench_ask((struct transaction_request){
        .operation = TRANSACTION_INIT,
        .id = view_text(id),
        .producer_id = -1,
        .epoch = -1,
        .timeout_ms = BENCH_TIMEOUT_MS,
    });
    bench_settle();
    return call->error;
}

START_TEST(full_memory_slows_new_ids_until_an_old_one_is_idle)
{
    bench.config.id_expiration_ms = 10 * (int64_t)TRANSACTION_IDLE_MS;
    bench.memory_ids = 2;
    bench_fail_over();
    ck_assert_int_eq(init_id("old"), KAFKA_NONE);
    ck_assert_int_eq(init_id("running"), KAFKA_NONE);
    bench_wait(TRANSACTION_IDLE_MS - 1);
    ck_assert_int_eq(init_id("new"), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    ck_assert_int_eq(init_id("running"), KAFKA_NONE);
    bench_wait(1);
    ck_assert_int_eq(init_id("new"), KAFKA_NONE);
    ck_assert_int_eq(init_id("old"), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("transaction_coordinator");
    TCase *tests = tcase_create("transaction_coordinator");
    tcase_add_checked_fixture(tests, bench_start, bench_end);
    tcase_add_test(tests, responses_and_markers_wait_for_the_commit);
    tcase_add_test(tests, the_next_transaction_waits_for_the_markers_and_shares_their_batch);
    tcase_add_test(tests, a_commit_at_the_last_epoch_changes_the_producer_id);
    tcase_add_test(tests, a_timeout_at_the_last_epoch_waits_for_a_producer_id);
    tcase_add_test(tests, a_request_waits_a_bounded_time_for_a_producer_id);
    tcase_add_test(tests, a_fenced_producer_cannot_come_back);
    tcase_add_test(tests, a_start_time_in_the_future_does_not_prolong_a_transaction);
    tcase_add_test(tests, a_transaction_is_as_large_as_a_batch_at_most);
    tcase_add_test(tests, an_unknown_value_version_makes_the_partition_unavailable);
    tcase_add_test(tests, full_memory_slows_new_ids_until_an_old_one_is_idle);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
