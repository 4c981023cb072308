/* A removed file is shrunk in steps, unless it has another name or reader; on a real disk. */
#include "io/file_whole.h"
#include "storage/flush/paced_removal.h"

#include <stdio.h>
#include <unistd.h>

#include "io/file.h"
#include "tests/unit/runner.h"
#include "tests/unit/storage/path_exists.h"
#include "tests/unit/storage/support.h"

enum { STEP = PACED_REMOVAL_STEP_BYTES, SIZE = 3 * STEP + 5 };

static struct write_pacer pacer = {.step_bytes = 1, .journal_until_ms = UINT64_MAX};
static const char *directory;
static char path[FILENAME_MAX];
static uint64_t truncations;
static bool is_synced;

// NOLINTBEGIN(*-reserved-identifier,cert-dcl*,readability-identifier-naming): the linker's names
enum status __real_file_truncate(struct file *file, uint64_t size_bytes);
enum status __wrap_file_truncate(struct file *file, uint64_t size_bytes);
enum status __real_file_sync_directory(const char *name);
enum status __wrap_file_sync_directory(const char *name);

enum status __wrap_file_truncate(struct file *file, uint64_t size_bytes)
{
    ck_assert(is_synced);
    ck_assert_uint_eq(size_bytes, (3 - truncations) * STEP);
    truncations++;
    return __real_file_truncate(file, size_bytes);
}

enum status __wrap_file_sync_directory(const char *name)
{
    is_synced = !path_exists(path);
    return __real_file_sync_directory(name);
}

static void set_up(void)
{
    struct file *file;
    directory = support_directory();
    snprintf(path, sizeof path, "%s/0.log", directory);
    ck_assert_int_eq(file_open(path, FILE_WRITE | FILE_CREATE, &file), STATUS_OK);
    ck_assert_int_eq(__real_file_truncate(file, SIZE), STATUS_OK);
    file_unref(file);
}
// NOLINTEND(*-reserved-identifier,cert-dcl*,readability-identifier-naming)

static void tear_down(void)
{
    ck_assert(!path_exists(path));
    support_clean(directory);
}

START_TEST(an_orphan_shrinks_in_steps)
{
    ck_assert_int_eq(paced_removal_remove(&pacer, directory, path), STATUS_OK);
    ck_assert_uint_eq(truncations, 3);
    ck_assert_int_eq(paced_removal_remove(&pacer, directory, path), STATUS_NOT_FOUND);
}
END_TEST

START_TEST(a_deleted_partition_shrinks_in_steps)
{
    enum { SEGMENTS = 40 };
    int steps = 0;
    for (int i = 0; i < SEGMENTS; i++) {
        char name[32];
        snprintf(name, sizeof name, "%d.log", 100 + i);
        ck_assert_int_eq(file_replace(support_path(directory, name), VIEW_LITERAL("x"), false),
                         STATUS_OK);
    }
    for (bool has_more = true; has_more; steps++) {
        ck_assert_int_eq(paced_removal_step(&pacer, directory, &has_more), STATUS_OK);
    }
    ck_assert_int_ge(steps, SEGMENTS / 4);
    ck_assert_uint_eq(truncations, 3);
    ck_assert(!path_exists(directory));
    ck_assert_int_eq(file_make_directory(directory), STATUS_OK);
}
END_TEST

START_TEST(a_reader_keeps_all_bytes)
{
    struct file *reader;
    ck_assert_int_eq(file_open(path, FILE_READ, &reader), STATUS_OK);
    ck_assert_int_eq(paced_removal_remove(&pacer, directory, path), STATUS_OK);
    ck_assert_uint_eq(truncations, 0);
    file_unref(reader);
}
END_TEST

START_TEST(a_hard_link_keeps_all_bytes)
{
    ck_assert_int_eq(link(path, support_path(directory, "backup")), 0);
    ck_assert_int_eq(paced_removal_remove(&pacer, directory, path), STATUS_OK);
    ck_assert_uint_eq(support_size(support_path(directory, "backup")), SIZE);
}
END_TEST

START_TEST(a_symbolic_link_s_target_keeps_all_bytes)
{
    ck_assert_int_eq(file_rename(path, support_path(directory, "target")), STATUS_OK);
    ck_assert_int_eq(symlink("target", path), 0);
    ck_assert_int_eq(paced_removal_remove(&pacer, directory, path), STATUS_OK);
    ck_assert_uint_eq(support_size(support_path(directory, "target")), SIZE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("paced_removal");
    TCase *tests = tcase_create("paced_removal");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, an_orphan_shrinks_in_steps);
    tcase_add_test(tests, a_deleted_partition_shrinks_in_steps);
    tcase_add_test(tests, a_reader_keeps_all_bytes);
    tcase_add_test(tests, a_hard_link_keeps_all_bytes);
    tcase_add_test(tests, a_symbolic_link_s_target_keeps_all_bytes);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
