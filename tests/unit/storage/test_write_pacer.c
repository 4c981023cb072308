/* The pacer's writeback calls, on the simulated disk and clock. */
#include "storage/flush/write_pacer.h"

#include "io/file.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_file.h"
#include "tests/unit/runner.h"

enum { UNIT = WRITE_PACER_UNIT_BYTES, STEP = 4 * UNIT };

static struct write_pacer pacer;
static struct file *segment;
static uint64_t end;
static struct {
    uint64_t end; /* of the ranges, which must follow each other */
    size_t unwaited_bytes;
    int waits;
} seen;

// NOLINTBEGIN(*-reserved-identifier,cert-dcl*,readability-identifier-naming): the linker's name
enum status __wrap_file_write_back(struct file *file, uint64_t position, size_t length, bool waits);

enum status __wrap_file_write_back(struct file *file, uint64_t position, size_t length, bool waits)
{
    ck_assert(file == segment && position == seen.end && length > 0 && length <= STEP);
    ck_assert_uint_lt(seen.unwaited_bytes, STEP);
    seen.end += length;
    seen.unwaited_bytes = waits ? 0 : seen.unwaited_bytes + length;
    seen.waits += waits;
    return STATUS_OK;
}
// NOLINTEND(*-reserved-identifier,cert-dcl*,readability-identifier-naming)

static void set_up(void)
{
    sim_clock_reset(1);
    sim_disk_reset(1);
    ck_assert_int_eq(file_open("/segment", FILE_WRITE | FILE_CREATE, &segment), STATUS_OK);
    pacer.step_bytes = STEP - 1;
    write_pacer_note_journal(&pacer);
}

static void tear_down(void)
{
    file_unref(segment);
    sim_disk_reset(0);
}

static void append(size_t length)
{
    static uint8_t bytes[10 * STEP];
    ck_assert_int_eq(write_pacer_write(&pacer, segment, end, &(struct iovec){bytes, length}, 1),
                     STATUS_OK);
    end += length;
}

START_TEST(a_large_write_waits_after_each_step)
{
    append(9 * STEP + 100);
    ck_assert_uint_eq(seen.end, end - 100);
    ck_assert_int_eq(seen.waits, 9);
}
END_TEST

START_TEST(small_writes_add_up_to_steps)
{
    while (end < (uint64_t)3 * STEP) {
        append(1000);
        ck_assert_uint_eq(seen.end, end - end % UNIT);
    }
    ck_assert_int_eq(seen.waits, 3);
}
END_TEST

START_TEST(nothing_is_paced_beside_an_idle_journal)
{
    sim_clock_pass(WRITE_PACER_JOURNAL_MS);
    append(STEP);
    ck_assert_uint_eq(seen.end, 0);
}
END_TEST

START_TEST(hurrying_suspends_the_pacing)
{
    write_pacer_hurry(&pacer);
    append(STEP);
    ck_assert_uint_eq(seen.end, 0);
    sim_clock_pass(WRITE_PACER_HURRY_MS);
    seen.end = end;
    append(STEP);
    ck_assert_int_eq(seen.waits, 1);
}
END_TEST

START_TEST(a_disk_without_the_journal_gets_small_pieces_unless_it_seeks)
{
    enum { MS = 1000 * 1000, PIECE = WRITE_PACER_SOLID_PIECE_BYTES };
    pacer.has_own_disk = true;
    write_pacer_note_replace(&pacer, (uint64_t)2 * MS);
    append(PIECE + 100);
    ck_assert_uint_eq(seen.end, PIECE);
    ck_assert_int_eq(seen.waits, 0);
    write_pacer_note_replace(&pacer, (uint64_t)16 * MS);
    append(PIECE);
    ck_assert_uint_eq(seen.end, PIECE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("write_pacer");
    TCase *tests = tcase_create("write_pacer");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, a_large_write_waits_after_each_step);
    tcase_add_test(tests, small_writes_add_up_to_steps);
    tcase_add_test(tests, nothing_is_paced_beside_an_idle_journal);
    tcase_add_test(tests, hurrying_suspends_the_pacing);
    tcase_add_test(tests, a_disk_without_the_journal_gets_small_pieces_unless_it_seeks);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
