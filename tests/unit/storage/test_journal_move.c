/* Journals on other devices, on the simulated disk: every move and stamp is interrupted at each of
 * its operations, and copies of either side are told apart. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "io/file_whole.h"
#include "storage/dirs/journal_move.h"
#include "storage/verify/sealed_text.h"
#include "tests/sim/sim_file.h"
#include "tests/unit/runner.h"

#define OK(call) ck_assert_int_eq((call), STATUS_OK)

enum { FILE_BYTES = 64 * 1024, RING_BYTES = 4 * FILE_BYTES, RECORD_BYTES = 30000, SEEDS = 2 };
enum interruption { POWER_CUT, PROCESS_CRASH, FAILED_CALL };

/* Null is the data directory. */
static const char *const routes[][2] = {{NULL, "/a"}, {"/a", NULL}, {"/a", "/b"}, {"/a", "/a"}};

struct node {
    struct log_dir *dir;
    struct journal_link *link;
    struct journal *journal;
    uint64_t entries; /* replayed or written */
};

static void replay(void *context, const struct journal_record *record)
{
    struct node *node = context;
    ck_assert_uint_eq(record->index, ++node->entries);
    ck_assert_uint_eq(record->payload.data[RECORD_BYTES - 1], (uint8_t)record->index);
}

static void damage(void *context, const struct journal_damage *found)
{
    (void)context;
    ck_abort_msg("%s is corrupt", found->file);
}

static struct journal_settings settings_of(const struct node *node)
{
    return (struct journal_settings){
        .directory = node->link != NULL ? node->link->path : log_dir_journal_home(node->dir),
        .file_bytes = FILE_BYTES,
        .size_bytes = RING_BYTES,
        .min_sequence = node->link != NULL ? node->link->stamp.sequence : 0};
}

static enum status move_to(struct node *node, const char *target)
{
    const struct journal_settings settings = settings_of(node);
    struct journal_move move = {node->dir, target, RING_BYTES};
    if (strcmp(settings.directory, target) == 0) {
        return STATUS_OK;
    }
    enum status status = journal_move_verify(&settings, &move.sequence);
    status = status == STATUS_OK ? journal_move_run(&move, &node->link) : status;
    return status == STATUS_OK ? journal_move_finish(&node->link) : status;
}

static enum status stamp(struct node *node)
{
    struct journal_stats stats;
    journal_read_stats(node->journal, &stats);
    return node->link != NULL ? journal_link_advance(node->link, stats.synced_sequence) : STATUS_OK;
}

/* The steps of a broker. */
static enum status start(struct node *node, const char *root)
{
    const struct view roots[] = {view_text(root)};
    const struct journal_handler handler = {.context = node, .replay = replay, .damage = damage};
    *node = (struct node){0};
    enum status status =
        log_dir_open(&(struct log_dir_settings){.path = "/data", .node_id = 1}, &node->dir);
    if (status != STATUS_OK) {
        return status;
    }
    char *folder = journal_link_folder(view_text(root != NULL ? root : "/"),
                                       log_dir_identity(node->dir)->directory_id);
    status = journal_link_open("/data", roots, root != NULL ? 1 : 0, &node->link);
    status = status == STATUS_OK ? journal_move_finish(&node->link) : status;
    if (status == STATUS_OK) {
        status = move_to(node, root != NULL ? folder : log_dir_journal_home(node->dir));
    }
    free(folder);
    struct journal_settings settings = settings_of(node);
    settings.is_separate = node->link != NULL;
    status = status == STATUS_OK ? journal_open(&settings, &handler, &node->journal) : status;
    return status == STATUS_OK ? stamp(node) : status;
}

static void stop(struct node *node)
{
    if (node->journal != NULL) {
        journal_abandon(node->journal);
    }
    journal_link_free(node->link);
    if (node->dir != NULL) {
        log_dir_close(node->dir);
    }
}

static void written(struct journal_op *op, enum status status)
{
    OK(status);
    op->record_count = 0;
}

static void append(struct node *node)
{
    struct block *block = block_new(RECORD_BYTES);
    memset(block->bytes, (int)++node->entries, RECORD_BYTES);
    const struct journal_record record = {.kind = JOURNAL_ENTRY,
                                          .group = 1,
                                          .term = 1,
                                          .index = node->entries,
                                          .payload = slice_of(block, 0, RECORD_BYTES)};
    struct journal_op op = {.records = &record, .record_count = 1, .done = written};
    journal_submit(node->journal, &op);
    while (op.record_count > 0) {
        ck_assert(journal_run_once(node->journal, 0));
    }
    block_unref(block);
}

/* Leaves a stopped node with three entries in two files. */
static void set_up(uint64_t seed, const char *root)
{
    struct node node;
    sim_disk_reset(seed);
    OK(start(&node, root));
    for (int i = 0; i < 3; i++) {
        append(&node);
    }
    OK(stamp(&node));
    stop(&node);
}

static void cut_power(struct node *node)
{
    sim_disk_crash();
    stop(node);
    sim_disk_restart();
}

/* Returns whether the start has had so many operations. The operator then goes on or goes back. */
static bool interrupt(const char *const route[2], enum interruption how, int step, uint64_t seed)
{
    struct node node;
    set_up(seed, route[0]);
    if (how == FAILED_CALL) {
        sim_disk_fail_call((uint64_t)step + 1);
    } else {
        sim_disk_crash_after(step);
    }
    enum status status = start(&node, route[1]);
    bool is_hit = how == FAILED_CALL ? sim_disk_has_failed_call() : sim_disk_crashed();
    ck_assert(is_hit || status == STATUS_OK);
    sim_disk_fail_call(0);
    sim_disk_crash();
    stop(&node);
    if (how != POWER_CUT) {
        sim_disk_keep();
    }
    sim_disk_restart();
    for (uint64_t i = 0; i < 3; i++) {
        OK(start(&node, route[(seed + i / 2) % 2]));
        ck_assert_uint_eq(node.entries, 3 + i);
        append(&node);
        cut_power(&node);
    }
    return is_hit;
}

START_TEST(an_interrupted_start_loses_nothing)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        int step = 0;
        while (interrupt(routes[_i / 3], (enum interruption)(_i % 3), step, seed)) {
            step++;
        }
        ck_assert_int_gt(step, 8);
    }
}
END_TEST

/* The location, the identity, or the ring alone. */
START_TEST(an_older_copy_is_rejected)
{
    enum { FILES = RING_BYTES / FILE_BYTES };
    struct node node;
    struct buffer copies[FILES] = {0};
    char paths[FILES][FILE_PATH_MAX];
    int count = _i == 2 ? FILES : 1;
    set_up(1, "/a");
    OK(start(&node, "/a"));
    for (int i = 0; i < count; i++) {
        char ring[32];
        snprintf(ring, sizeof ring, "%08d.journal", i);
        const char *const names[] = {JOURNAL_LOCATION_NAME, JOURNAL_IDENTITY_NAME, ring};
        snprintf(paths[i], FILE_PATH_MAX, "%s/%s", _i == 0 ? node.link->home : node.link->path,
                 names[_i]);
        OK(file_read_whole(paths[i], RING_BYTES, &copies[i]));
    }
    append(&node);
    OK(stamp(&node));
    OK(stamp(&node));
    stop(&node);
    for (int i = 0; i < count; i++) {
        OK(file_replace(paths[i], buffer_view(&copies[i]), true));
        buffer_free(&copies[i]);
    }
    for (size_t i = 0; i < 3; i++) {
        ck_assert_int_eq(start(&node, routes[i][1]), STATUS_CORRUPT);
        stop(&node);
    }
}
END_TEST

START_TEST(the_home_of_a_moved_journal_does_not_open_as_an_empty_one)
{
    const struct journal_settings settings = {.directory = "/data/journal"};
    uint64_t sequence;
    set_up(1, "/a");
    ck_assert_int_eq(journal_move_verify(&settings, &sequence), STATUS_UNSUPPORTED);
}
END_TEST

START_TEST(a_move_does_not_overwrite_a_journal_that_the_directory_has_forgotten)
{
    struct node node;
    set_up(1, "/a");
    ck_assert(sim_disk_lose_file("/data/journal/" JOURNAL_LOCATION_NAME));
    ck_assert_int_eq(start(&node, "/a"), STATUS_CORRUPT);
    stop(&node);
}
END_TEST

/* Without its checksum line, the file is taken as edited by hand. */
START_TEST(no_edit_of_the_location_leads_to_an_empty_journal)
{
    static const char path[] = "/data/journal/" JOURNAL_LOCATION_NAME;
    struct buffer good = {0};
    set_up(1, "/a");
    OK(sealed_text_read(path, RING_BYTES, &good));
    for (int i = 0; i < 2000; i++) {
        struct buffer text = {0};
        struct journal_link *link;
        buffer_append(&text, good.data, good.length);
        text.data[sim_disk_random(text.length)] = (uint8_t)"\0\n 9/-x\xff"[sim_disk_random(8)];
        text.length = i % 4 == 0 ? sim_disk_random(text.length) : text.length;
        OK(file_replace(path, (struct view){text.data, text.length}, false));
        if (journal_link_open("/data", NULL, 0, &link) == STATUS_OK) {
            ck_assert(link != NULL && link->lock != NULL);
        }
        journal_link_free(link);
        buffer_free(&text);
    }
    buffer_free(&good);
}
END_TEST

int main(void)
{
    log_set_level(LOG_OFF);
    Suite *suite = suite_create("journal_move");
    TCase *tests = tcase_create("journal_move");
    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, an_interrupted_start_loses_nothing, 0, 3 * 4);
    tcase_add_loop_test(tests, an_older_copy_is_rejected, 0, 3);
    tcase_add_test(tests, the_home_of_a_moved_journal_does_not_open_as_an_empty_one);
    tcase_add_test(tests, a_move_does_not_overwrite_a_journal_that_the_directory_has_forgotten);
    tcase_add_test(tests, no_edit_of_the_location_leads_to_an_empty_journal);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
