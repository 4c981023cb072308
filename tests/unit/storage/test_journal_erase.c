/* The erasure of old journal records on a simulated disk. */
#include <stdio.h>
#include <string.h>

#include "io/clock.h"
#include "io/file_whole.h"
#include "tests/sim/sim_file.h"
#include "tests/unit/runner.h"
#include "tests/unit/storage/journal_fixture.h"

static bool has_payloads(void)
{
    bool has = false;
    for (unsigned number = 0; number < FILES; number++) {
        struct buffer content = {0};
        char path[64];
        snprintf(path, sizeof path, "/journal/%08u.journal", number);
        has = has || (file_read_whole(path, FILE_BYTES, &content) == STATUS_OK &&
                      memmem(content.data, content.length, "xxxxxxxx", 8) != NULL);
        buffer_free(&content);
    }
    return has;
}

static void open_for_erasure(struct fixture *f)
{
    f->erase_interval_ms = 1000;
    f->mark_under_pressure = true;
    f->now_ms = clock_monotonic_ms();
    ck_assert_int_eq(try_open(f), STATUS_OK);
    journal_running(f->journal);
}

static void pass_erasure(struct fixture *f)
{
    for (uint64_t end_ms = f->now_ms + 3000; f->now_ms < end_ms; f->now_ms += 100) {
        work(f);
    }
}

/* The power fails at each write of the erasure in turn, and the next start completes it. */
START_TEST(old_records_are_erased_across_power_cuts)
{
    struct fixture f;
    start(&f);
    journal_close(f.journal);
    open_for_erasure(&f);
    submit(&f, (struct journal_record){.kind = JOURNAL_VOTE, .group = 3, .term = 77}, NULL);
    for (unsigned i = 0; i < 30; i++) {
        submit_entry(&f, 1 + i % 2);
    }
    work(&f);
    ck_assert(f.done == 31 && has_payloads());
    sim_disk_crash_after(_i);
    pass_erasure(&f);
    journal_abandon(f.journal);
    ck_assert(sim_disk_crashed() || !has_payloads());
    sim_disk_crash_after(-1);
    sim_disk_restart();
    open_for_erasure(&f);
    ck_assert(f.damages == 0 && f.vote[3] == 77);
    pass_erasure(&f);
    pass_erasure(&f);
    ck_assert(!has_payloads());
    uint64_t operations = sim_disk_operations();
    pass_erasure(&f);
    ck_assert_uint_eq(sim_disk_operations(), operations);
    stop(&f);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("journal_erase");
    TCase *tests = tcase_create("journal_erase");
    tcase_add_loop_test(tests, old_records_are_erased_across_power_cuts, 0, 30);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
