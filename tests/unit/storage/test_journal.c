/* The journal at work on a simulated disk: recycling, pressure, failures. */
#include "storage/journal/journal.h"

#include <stdlib.h>
#include <string.h>

#include "io/file.h"
#include "storage/journal/journal_format.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_file.h"
#include "tests/unit/runner.h"
#include "tests/unit/storage/journal_fixture.h"

START_TEST(files_are_used_again_and_votes_move_on)
{
    struct fixture f;
    struct journal_stats stats;
    start(&f);
    submit(&f, (struct journal_record){.kind = JOURNAL_VOTE, .group = 3, .term = 77, .tag = 8,
        .index = 9}, NULL);
    submit(&f, (struct journal_record){.kind = JOURNAL_ANEW, .group = 2, .term = 66}, NULL);
    f.mark_under_pressure = true;
    for (unsigned lap = 0; lap < 10; lap++) {
        for (unsigned i = 0; i < 100; i++) {
            submit_entry(&f, 1 + i % 2);
            work(&f);
        }
        journal_read_stats(f.journal, &stats);
        ck_assert_uint_le(stats.capacity_bytes, FILE_BYTES * FILES);
        journal_abandon(f.journal);
        ck_assert_int_eq(try_open(&f), STATUS_OK);
        ck_assert_uint_eq(f.damages, 0);
        ck_assert_uint_eq(f.vote[3], 77);
        ck_assert_uint_eq(f.tag[3], 8);
        ck_assert_uint_eq(f.index[3], 9);
        ck_assert_uint_eq(f.vote[2], 66);
        for (unsigned group = 1; group <= 2; group++) {
            ck_assert_uint_eq(f.last_replayed[group], f.next_index[group] - 1);
            ck_assert(lap == 0 || f.first_replayed[group] > 1);
        }
    }
    ck_assert_uint_eq(f.done, 1002);
    ck_assert_uint_gt(f.pressures, 5);
    stop(&f);
}
END_TEST

START_TEST(a_vote_that_moves_on_records_an_earlier_mark)
{
    struct fixture f;
    start(&f);
    for (uint64_t group = 2; group <= 3; group++) {
        submit(&f, (struct journal_record){.kind = JOURNAL_VOTE, .group = group, .term = 1}, NULL);
    }
    submit_entry(&f, 2);
    work(&f);
    journal_mark(f.journal, 2, 1);
    f.mark_under_pressure = true;
    for (unsigned lap = 0; lap < 10; lap++) {
        for (unsigned i = 0; i < 100; i++) {
            submit_entry(&f, 1);
            work(&f);
        }
        journal_abandon(f.journal);
        ck_assert_int_eq(try_open(&f), STATUS_OK);
    }
    ck_assert_uint_eq(f.last_replayed[2], 0);
    ck_assert_uint_eq(f.vote_kind[2], JOURNAL_VOTE_CHECKPOINTED);
    ck_assert_uint_eq(f.vote_kind[3], 0);
    ck_assert_uint_eq(f.mark[2], 1);
    stop(&f);
}
END_TEST

START_TEST(full_ring_waits_for_marks_and_then_goes_on_in_order)
{
    struct fixture f;
    start(&f);
    journal_running(f.journal);
    for (unsigned i = 0; i < 200; i++) {
        submit_entry(&f, 1);
    }
    work(&f);
    unsigned before = f.done;
    ck_assert_uint_lt(before, 200);
    ck_assert_uint_gt(before, 30);
    ck_assert_uint_gt(f.stalls, 0);
    work(&f);
    ck_assert_uint_eq(f.done, before);
    journal_mark(f.journal, 1, before);
    work(&f);
    ck_assert_uint_gt(f.done, before);
    while (f.done < 200) {
        journal_mark(f.journal, 1, f.done);
        work(&f);
    }
    ck_assert_uint_eq(f.failed, 0);
    journal_abandon(f.journal);
    ck_assert_int_eq(try_open(&f), STATUS_OK);
    ck_assert_uint_eq(f.last_replayed[1], 200);
    ck_assert_uint_eq(f.damages, 0);
    stop(&f);
}
END_TEST

static unsigned files_on_disk(void)
{
    unsigned count = 0;
    while (sim_disk_file_name(count) != NULL) {
        count++;
    }
    return count;
}

static void write_entries(struct fixture *f, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        submit_entry(f, 1);
        work(f);
    }
}

/* Leaves one entry waiting. */
static void fill(struct fixture *f)
{
    journal_running(f->journal);
    for (unsigned stalls = f->stalls; f->stalls == stalls;) {
        write_entries(f, 1);
    }
}

static void restart(struct fixture *f)
{
    journal_abandon(f->journal);
    ck_assert_int_eq(try_open(f), STATUS_OK);
    ck_assert_uint_eq(f->damages, 0);
    f->next_index[1] = f->last_replayed[1] + 1;
}

START_TEST(a_start_never_waits_for_room)
{
    struct fixture f;
    start(&f);
    fill(&f);
    for (unsigned starts = 0; starts < 5; starts++) {
        unsigned done = f.done;
        restart(&f);
        ck_assert_uint_eq(f.last_replayed[1], done);
        write_entries(&f, 20);
        ck_assert_uint_eq(f.done, done + 20);
    }
    ck_assert_uint_gt(files_on_disk(), FILES);
    stop(&f);
}
END_TEST

START_TEST(an_allowed_overflow_takes_one_file)
{
    struct fixture f;
    start(&f);
    fill(&f);
    unsigned done = f.done;
    journal_allow_overflow(f.journal);
    work(&f);
    ck_assert_uint_eq(f.done, done + 1);
    fill(&f);
    ck_assert_uint_eq(files_on_disk(), FILES + 1);
    stop(&f);
}
END_TEST

START_TEST(on_a_full_disk_an_overflow_takes_the_spare_file_write_by_write)
{
    struct fixture f;
    start(&f);
    fill(&f);
    sim_disk_set_capacity((uint64_t)FILES * FILE_BYTES);
    unsigned done = f.done;
    journal_allow_overflow(f.journal);
    work(&f);
    write_entries(&f, 1);
    ck_assert_uint_eq(f.done, done + 1);
    journal_mark(f.journal, 1, f.done);
    work(&f);
    ck_assert_uint_eq(f.done, done + 2);
    ck_assert_uint_eq(files_on_disk(), FILES);
    stop(&f);
}
END_TEST

START_TEST(a_group_that_is_truncated_to_its_mark_holds_no_file)
{
    struct fixture f;
    start(&f);
    submit_entry(&f, 0);
    submit_entry(&f, 0);
    work(&f);
    journal_mark(f.journal, 0, 1);
    submit(&f, (struct journal_record){.kind = JOURNAL_TRUNCATE, .group = 0, .index = 2}, NULL);
    work(&f);
    fill(&f);
    unsigned done = f.done;
    journal_mark(f.journal, 1, f.next_index[1] - 1);
    work(&f);
    ck_assert_uint_gt(f.done, done);
    stop(&f);
}
END_TEST

START_TEST(a_forget_behind_a_full_ring_is_written)
{
    struct fixture f;
    start(&f);
    fill(&f);
    unsigned done = f.done;
    submit(&f, (struct journal_record){.kind = JOURNAL_FORGET, .group = 1}, NULL);
    f.now_ms += 1000;
    work(&f);
    work(&f);
    ck_assert_uint_eq(f.done, done + 2);
    ck_assert_uint_eq(files_on_disk(), FILES);
    stop(&f);
}
END_TEST

START_TEST(replayed_entries_are_copied_only_when_that_halves_the_ring)
{
    struct fixture f;
    start(&f);
    fill(&f);
    ck_assert(f.wants_copies);
    restart(&f);
    unsigned overflows = 0;
    for (fill(&f); !f.wants_copies; fill(&f)) {
        journal_allow_overflow(f.journal);
        work(&f);
        ck_assert_uint_lt(++overflows, FILES);
    }
    ck_assert_uint_ge(overflows, 2);
    stop(&f);
}
END_TEST

/* The power fails at each operation in turn, and each seed keeps other unsynced changes. */
START_TEST(overflow_files_are_removed_across_power_cuts)
{
    bool was_cut = true;
    for (int64_t operations = 0; was_cut; operations++) {
        struct fixture f = {.now_ms = 1000, .file_bytes = FILE_BYTES, .next_index = {1, 1}};
        sim_disk_reset((uint64_t)_i + 1);
        sim_clock_reset(1);
        ck_assert_int_eq(try_open(&f), STATUS_OK);
        write_entries(&f, 100);
        ck_assert_uint_ge(files_on_disk(), FILES + 3);
        uint64_t last = f.done;
        sim_disk_crash_after(operations);
        journal_running(f.journal);
        journal_mark(f.journal, 1, last);
        work(&f);
        was_cut = sim_disk_crashed();
        ck_assert(was_cut || files_on_disk() == FILES);
        journal_abandon(f.journal);
        sim_disk_crash_after(-1);
        sim_disk_restart();
        ck_assert_int_eq(try_open(&f), STATUS_OK);
        write_entries(&f, 1);
        restart(&f);
        ck_assert_uint_eq(f.last_replayed[1], last + 1);
        journal_running(f.journal);
        journal_mark(f.journal, 1, last + 1);
        work(&f);
        ck_assert_uint_eq(files_on_disk(), FILES);
        stop(&f);
    }
}
END_TEST

START_TEST(failed_write_ends_everything_with_its_status)
{
    struct fixture f;
    start(&f);
    submit_entry(&f, 1);
    work(&f);
    ck_assert_uint_eq(f.done, 1);
    sim_disk_set_read_only(true);
    submit_entry(&f, 1);
    submit_entry(&f, 2);
    work(&f);
    ck_assert_uint_eq(f.done, 1);
    ck_assert_uint_eq(f.failed, 2);
    ck_assert_int_eq(f.last_status, STATUS_READ_ONLY);
    ck_assert_int_eq(journal_status(f.journal), STATUS_READ_ONLY);
    sim_disk_set_read_only(false);
    submit_entry(&f, 1);
    work(&f);
    ck_assert_uint_eq(f.failed, 3);
    ck_assert_uint_eq(f.failures, 1);
    journal_abandon(f.journal);
    ck_assert_int_eq(try_open(&f), STATUS_OK);
    ck_assert_uint_eq(f.last_replayed[1], 1);
    stop(&f);
}
END_TEST

START_TEST(full_disk_is_met_by_growth_alone_and_kills_only_without_hope)
{
    struct fixture f;
    start(&f);
    submit_entry(&f, 1);
    work(&f);
    sim_disk_set_capacity(FILE_BYTES); /* the first file is all there is */
    for (unsigned i = 0; i < 10; i++) {
        submit_entry(&f, 1);
        work(&f);
    }
    ck_assert_uint_eq(f.done, 11);
    ck_assert_int_eq(journal_status(f.journal), STATUS_OK);
    for (unsigned i = 0; i < 100 && journal_status(f.journal) == STATUS_OK; i++) {
        submit_entry(&f, 1);
        work(&f);
    }
    ck_assert_int_eq(journal_status(f.journal), STATUS_NO_SPACE);
    ck_assert_uint_eq(f.failures, 1);
    unsigned acknowledged = f.done;
    journal_abandon(f.journal);
    sim_disk_set_capacity(0);
    ck_assert_int_eq(try_open(&f), STATUS_OK);
    ck_assert_uint_eq(f.last_replayed[1], acknowledged);
    f.next_index[1] = acknowledged + 1;
    f.done = 0;
    submit_entry(&f, 1);
    work(&f);
    ck_assert_uint_eq(f.done, 1);
    stop(&f);
}
END_TEST

START_TEST(one_write_serves_all_groups)
{
    struct fixture f;
    struct journal_stats stats;
    start(&f);
    for (unsigned i = 0; i < 9; i++) {
        submit_entry(&f, 1 + i % GROUPS);
    }
    ck_assert(journal_run_once(f.journal, f.now_ms));
    ck_assert_uint_eq(f.done, 9);
    journal_read_stats(f.journal, &stats);
    ck_assert_uint_eq(stats.frames, 1);
    ck_assert_uint_eq(stats.records, 9);
    stop(&f);
}
END_TEST

START_TEST(idle_journal_writes_one_frame_and_no_more)
{
    struct fixture f;
    struct journal_stats stats;
    start(&f);
    submit_entry(&f, 1);
    work(&f);
    for (unsigned i = 0; i < 100; i++) {
        f.now_ms += 1000;
        work(&f);
    }
    journal_read_stats(f.journal, &stats);
    ck_assert_uint_eq(stats.frames, 2);
    stop(&f);
}
END_TEST

/* Changes of the disk for one more entry, and for all background work after it. */
static uint64_t changes_for_entry(struct fixture *f)
{
    uint64_t before = sim_disk_operations();
    submit_entry(f, 1);
    work(f);
    return sim_disk_operations() - before;
}

START_TEST(next_file_is_filled_little_by_little)
{
    enum { FRAMES = 255, MAKING = 6 }; /* frames of a file; what making another one takes */
    struct fixture f;
    start_with(&f, (FRAMES + 1) * JOURNAL_PAGE);
    for (unsigned i = 0; i < 4; i++) {
        ck_assert_uint_eq(changes_for_entry(&f), 1); /* a first start writes no zeros */
    }
    ck_assert_uint_gt(changes_for_entry(&f), 1); /* fills the first file */
    for (unsigned i = 5; i < FRAMES; i++) {
        ck_assert_uint_le(changes_for_entry(&f), i < FRAMES / 2 ? 1 : 1 + MAKING + 2);
    }
    for (unsigned i = 0; i < FRAMES / 2; i++) {
        ck_assert_uint_eq(changes_for_entry(&f), 1); /* it was ready */
    }
    stop(&f);
}
END_TEST

START_TEST(forgotten_group_holds_no_file)
{
    struct fixture f;
    struct journal_stats stats;
    start(&f);
    for (unsigned i = 0; i < 40; i++) {
        submit_entry(&f, 1);
        work(&f);
    }
    submit_entry(&f, 2);
    work(&f);
    journal_read_stats(f.journal, &stats);
    ck_assert_uint_gt(stats.used_bytes, FILE_BYTES);
    journal_forget(f.journal, 1);
    submit_entry(&f, 2);
    work(&f);
    journal_read_stats(f.journal, &stats);
    ck_assert_uint_eq(stats.used_bytes, FILE_BYTES);
    stop(&f);
}
END_TEST

START_TEST(entries_below_a_mark_hold_no_file)
{
    struct fixture f;
    struct journal_stats stats;
    start(&f);
    submit_entry(&f, 1);
    work(&f);
    journal_mark(f.journal, 1, 1000); /* a snapshot came from elsewhere */
    for (unsigned i = 0; i < 60; i++) {
        submit_entry(&f, 1);
        work(&f);
    }
    journal_read_stats(f.journal, &stats);
    ck_assert_uint_eq(stats.used_bytes, FILE_BYTES);
    stop(&f);
}
END_TEST

/* A crash came while a file was made, and now there is no room for it. */
START_TEST(short_file_is_done_without_on_a_full_disk)
{
    struct fixture f;
    struct file *file;
    start(&f);
    submit_entry(&f, 1);
    work(&f);
    journal_close(f.journal);
    ck_assert_int_eq(file_open("/journal/00000007.journal", FILE_WRITE | FILE_CREATE, &file),
                     STATUS_OK);
    file_unref(file);
    sim_disk_set_capacity(sim_disk_used() + 1);
    ck_assert_int_eq(try_open(&f), STATUS_OK);
    ck_assert_uint_eq(f.last_replayed[1], 1);
    sim_disk_set_capacity(0);
    submit_entry(&f, 1);
    work(&f);
    ck_assert_int_eq(f.failed, 0);
    journal_close(f.journal);
    memset(f.first_replayed, 0, sizeof f.first_replayed);
    ck_assert_int_eq(try_open(&f), STATUS_OK);
    ck_assert_uint_eq(f.last_replayed[1], 2);
    ck_assert_uint_eq(f.damages, 0); /* nobody looks for that file */
    stop(&f);
}
END_TEST

enum { LARGE_BYTES = 30001, LARGE_AT = 4999, AROUND = 'S' };

static struct block *large_block(void)
{
    struct block *block = block_new_pages(LARGE_AT + LARGE_BYTES + 200);
    memset(block->bytes, AROUND, block->capacity);
    for (unsigned i = 0; i < LARGE_BYTES; i++) {
        block->bytes[LARGE_AT + i] = (uint8_t)(i % 61);
    }
    return block;
}

static void submit_large(struct fixture *f)
{
    struct operation *operation = calloc(1, sizeof *operation);
    struct block *block = large_block();
    operation->record = (struct journal_record){.kind = JOURNAL_ENTRY, .group = 1, .term = 1,
        .index = f->next_index[1]++, .payload = slice_of(block, LARGE_AT, LARGE_BYTES)};
    operation->op = (struct journal_op){
        .records = &operation->record, .record_count = 1, .done = done};
    operation->fixture = f;
    journal_submit(f->journal, &operation->op);
    block_unref(block);
}

static void check_large(struct fixture *f)
{
    struct block *block = large_block();
    ck_assert_uint_eq(f->large.length, LARGE_BYTES);
    ck_assert(memcmp(f->large.data, block->bytes + LARGE_AT, LARGE_BYTES) == 0);
    block_unref(block);
}

static void reopen(struct fixture *f)
{
    block_unref(f->large.block);
    f->large = (struct slice){0};
    journal_close(f->journal);
    ck_assert_int_eq(try_open(f), STATUS_OK);
}

/* Where in the first file this byte is for the first time; the file's end when it is nowhere. */
static uint64_t find_byte(struct file *file, uint64_t from, uint8_t byte)
{
    static uint8_t bytes[FILE_BYTES];
    size_t got;
    ck_assert_int_eq(file_read(file, 0, bytes, sizeof bytes, &got), STATUS_OK);
    while (from < got && bytes[from] != byte) {
        from++;
    }
    return from;
}

static void flip_byte(struct file *file, uint64_t position)
{
    uint8_t byte;
    size_t got;
    ck_assert_int_eq(file_read(file, position, &byte, 1, &got), STATUS_OK);
    byte ^= 1;
    struct iovec part = {&byte, 1};
    ck_assert_int_eq(file_write(file, position, &part, 1), STATUS_OK);
}

/* The corrupt frame had the only entry of group 2. */
START_TEST(a_corrupt_frame_stays_until_its_group_is_marked)
{
    struct fixture f;
    struct file *file;
    start(&f);
    for (uint64_t group = 1; group <= 2; group++) { /* a page each */
        submit_entry(&f, group);
        work(&f);
    }
    journal_close(f.journal);
    ck_assert_int_eq(file_open("/journal/00000000.journal", FILE_WRITE, &file), STATUS_OK);
    flip_byte(file, find_byte(file, JOURNAL_PAGE, 'x') + 100);
    file_unref(file);
    for (int is_marked = 0; is_marked <= 1; is_marked++) {
        ck_assert_int_eq(try_open(&f), STATUS_OK);
        ck_assert_uint_eq(f.damages, 1);
        if (is_marked) {
            journal_mark(f.journal, 2, UINT64_MAX);
        }
        journal_running(f.journal);
        for (unsigned i = 0; i < 200 && f.stalls == 0; i++) { /* more than the ring */
            journal_mark(f.journal, 1, f.next_index[1] - 1);
            submit_entry(&f, 1);
            work(&f);
        }
        ck_assert_int_eq(f.stalls == 0, is_marked);
        f.stalls = 0;
        journal_abandon(f.journal);
    }
    ck_assert_int_eq(try_open(&f), STATUS_OK);
    ck_assert_uint_eq(f.damages, 0);
    stop(&f);
}
END_TEST

/* A payload in pages of its own is not copied: what is around it in its sectors is on the disk too,
 * without a meaning. */
START_TEST(large_payload_is_written_from_where_it_lies)
{
    struct fixture f;
    struct file *file;
    start(&f);
    submit_entry(&f, 1);
    submit_large(&f);
    submit_entry(&f, 1);
    work(&f);
    ck_assert_uint_eq(f.done, 3);
    reopen(&f);
    ck_assert_uint_eq(f.last_replayed[1], 3);
    check_large(&f);
    ck_assert_int_eq(file_open("/journal/00000000.journal", FILE_WRITE, &file), STATUS_OK);
    uint64_t around = find_byte(file, 0, AROUND);
    ck_assert_uint_lt(around, FILE_BYTES);
    flip_byte(file, around);
    reopen(&f);
    ck_assert_uint_eq(f.damages, 0);
    check_large(&f);
    flip_byte(file, around + LARGE_BYTES / 2);
    reopen(&f);
    ck_assert_uint_eq(f.damages, 1);
    ck_assert_ptr_null(f.large.block);
    ck_assert_uint_eq(f.last_replayed[1], 3); /* what follows is there */
    file_unref(file);
    stop(&f);
}
END_TEST

START_TEST(large_payloads_go_on_in_the_next_frame)
{
    struct fixture f;
    start(&f);
    for (unsigned i = 0; i < 5; i++) {
        submit_large(&f);
        submit_entry(&f, 1);
    }
    f.mark_under_pressure = true;
    work(&f);
    ck_assert_uint_eq(f.done, 10);
    reopen(&f);
    ck_assert_uint_eq(f.last_replayed[1], 10);
    ck_assert_uint_eq(f.damages, 0);
    check_large(&f);
    block_unref(f.large.block);
    stop(&f);
}
END_TEST

START_TEST(newer_version_is_refused)
{
    struct fixture f;
    struct journal_frame_header header = {.sequence = 1, .generation = 1, .oldest = 1,
        .length = sizeof header};
    uint8_t bytes[sizeof header];
    start(&f);
    submit_entry(&f, 1);
    work(&f);
    journal_abandon(f.journal);
    /* A newer broker's frame: the version differs and the check fits. */
    journal_frame_store_version(header, JOURNAL_FORMAT_VERSION + 1, bytes);
    struct file *file;
    struct iovec part = {bytes, sizeof bytes};
    ck_assert_int_eq(file_open("/journal/00000000.journal", FILE_WRITE, &file), STATUS_OK);
    ck_assert_int_eq(file_write(file, 0, &part, 1), STATUS_OK);
    file_unref(file);
    ck_assert_int_eq(try_open(&f), STATUS_UNSUPPORTED);
    ck_assert_ptr_null(f.journal);
    sim_disk_reset(0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("journal");
    TCase *tests = tcase_create("journal");
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, files_are_used_again_and_votes_move_on);
    tcase_add_test(tests, a_vote_that_moves_on_records_an_earlier_mark);
    tcase_add_test(tests, a_corrupt_frame_stays_until_its_group_is_marked);
    tcase_add_test(tests, full_ring_waits_for_marks_and_then_goes_on_in_order);
    tcase_add_test(tests, a_start_never_waits_for_room);
    tcase_add_test(tests, an_allowed_overflow_takes_one_file);
    tcase_add_test(tests, on_a_full_disk_an_overflow_takes_the_spare_file_write_by_write);
    tcase_add_test(tests, a_group_that_is_truncated_to_its_mark_holds_no_file);
    tcase_add_test(tests, a_forget_behind_a_full_ring_is_written);
    tcase_add_test(tests, replayed_entries_are_copied_only_when_that_halves_the_ring);
    tcase_add_loop_test(tests, overflow_files_are_removed_across_power_cuts, 0, 8);
    tcase_add_test(tests, failed_write_ends_everything_with_its_status);
    tcase_add_test(tests, full_disk_is_met_by_growth_alone_and_kills_only_without_hope);
    tcase_add_test(tests, one_write_serves_all_groups);
    tcase_add_test(tests, idle_journal_writes_one_frame_and_no_more);
    tcase_add_test(tests, next_file_is_filled_little_by_little);
    tcase_add_test(tests, forgotten_group_holds_no_file);
    tcase_add_test(tests, entries_below_a_mark_hold_no_file);
    tcase_add_test(tests, short_file_is_done_without_on_a_full_disk);
    tcase_add_test(tests, large_payload_is_written_from_where_it_lies);
    tcase_add_test(tests, large_payloads_go_on_in_the_next_frame);
    tcase_add_test(tests, newer_version_is_refused);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
