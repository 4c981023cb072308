/* When the journal writes, with a model of a disk and of a producer with a window. */
#include "storage/journal/journal_timing.h"

#include "tests/unit/runner.h"

enum { STEP_NS = 20 * 1000, MS_NS = 1000 * 1000, SYNC_NS = 4 * MS_NS, BATCH_BYTES = 16384 };

struct model {
    uint64_t sync_ns;
    bool is_serial;
    size_t window;
    uint64_t gap_ns; /* between two requests */
};

/* The mean number of syncs that a request waits for, by Little's law. */
static double syncs_of(struct model model)
{
    struct journal_timing timing = {0};
    struct journal_sample writes[JOURNAL_MAX_WRITES];
    unsigned started = 0;
    unsigned ended = 0;
    size_t waiting = 0;
    size_t in_flight = 0;
    uint64_t requests = 0;
    uint64_t waited_ns = 0;
    uint64_t send_ns = 0;
    uint64_t flush_end_ns = model.sync_ns;
    for (uint64_t now = model.sync_ns; now < 3000 * model.sync_ns; now += STEP_NS) {
        struct journal_sample *first = &writes[ended % JOURNAL_MAX_WRITES];
        if (ended < started && first->ended_ns <= now) {
            first->waiting_records = waiting;
            journal_timing_add(&timing, first);
            send_ns = in_flight == model.window ? now + model.gap_ns : send_ns;
            in_flight -= first->records;
            ended++;
        }
        if (in_flight < model.window && now >= send_ns) {
            in_flight++, waiting++, requests++;
            send_ns = now + model.gap_ns;
        }
        if (waiting > 0 && journal_timing_due_ns(&timing, now, started - ended, waiting) <= now) {
            ck_assert_uint_lt(started - ended, JOURNAL_MAX_WRITES);
            if (!model.is_serial || flush_end_ns <= now) {
                flush_end_ns = now + model.sync_ns;
            } else if (flush_end_ns - model.sync_ns < now) {
                flush_end_ns += model.sync_ns;
            }
            writes[started % JOURNAL_MAX_WRITES] = (struct journal_sample){
                now, flush_end_ns, waiting * BATCH_BYTES, waiting, 0, started > ended};
            started++;
            waiting = 0;
        }
        waited_ns += in_flight * STEP_NS;
    }
    return (double)waited_ns / (double)(requests * model.sync_ns);
}

START_TEST(a_window_waits_for_one_sync)
{
    ck_assert_double_lt(syncs_of((struct model){SYNC_NS, _i == 1, 5, MS_NS / 10}), 1.1);
    ck_assert_double_lt(syncs_of((struct model){SYNC_NS, _i == 1, 1, MS_NS / 10}), 1.01);
}
END_TEST

START_TEST(a_steady_stream_is_not_held_up)
{
    ck_assert_double_lt(syncs_of((struct model){SYNC_NS, false, 1000, MS_NS / 3}), 1.15);
    ck_assert_double_lt(syncs_of((struct model){SYNC_NS, true, 1000, MS_NS / 3}), 1.55);
}
END_TEST

START_TEST(a_sync_is_worth_its_time_in_bytes)
{
    struct journal_timing timing = {0};
    for (int i = 0; i < 100; i++) {
        journal_timing_add(&timing, &(struct journal_sample){0, MS_NS, 4096});
        journal_timing_add(&timing, &(struct journal_sample){0, 10ULL * MS_NS, 1000000});
    }
    ck_assert_double_eq_tol((double)journal_timing_sync_bytes(&timing), 125000, 5000);
    journal_timing_add(&timing, &(struct journal_sample){0, MS_NS / 5, 4096});
    journal_timing_add(&timing, &(struct journal_sample){0, 1000ULL * MS_NS, 4096});
    ck_assert_uint_eq(journal_timing_sync_bytes(&timing), 0);
    ck_assert(!journal_timing_overlaps(&timing, 0));
}
END_TEST

START_TEST(waiting_for_another_sync_is_not_taken_for_low_bandwidth)
{
    struct journal_timing timing = {0};
    journal_timing_add(&timing, &(struct journal_sample){0, 4ULL * MS_NS, 4096});
    for (int i = 0; i < 100; i++) {
        journal_timing_add(&timing, &(struct journal_sample){0, 8ULL * MS_NS, 250000});
    }
    ck_assert_uint_eq(journal_timing_sync_bytes(&timing), 2000000);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("journal_timing");
    TCase *tests = tcase_create("journal_timing");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, a_window_waits_for_one_sync, 0, 2);
    tcase_add_test(tests, a_steady_stream_is_not_held_up);
    tcase_add_test(tests, a_sync_is_worth_its_time_in_bytes);
    tcase_add_test(tests, waiting_for_another_sync_is_not_taken_for_low_bandwidth);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
