/* Kept memory is reused, never handed out twice, and bounded. */
#include "base/memory_cache.h"

#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/sanitizer.h"
#include "tests/unit/runner.h"

enum { KEEPS = !HAS_ADDRESS_SANITIZER };

enum { PIECES = 500, PIECE_BYTES = 1024, LIMIT_BYTES = 4 * 1024 * 1024 };

static void start(void)
{
    memory_cache_set_limit(LIMIT_BYTES);
    memory_cache_start();
}

static void allocate_all(void **pieces, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        pieces[i] = memory_new(PIECE_BYTES);
    }
}

static void free_all(void **pieces, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        memory_free(pieces[i]);
    }
}

START_TEST(every_size_is_reused_and_large_enough)
{
    for (size_t size = 1; size <= MEMORY_CACHE_PIECE_MAX_BYTES; size += 1 + size / 300) {
        memory_free(memory_new(size));
        uint64_t before = memory_allocations();
        uint8_t *piece = memory_new(size);
        ck_assert_uint_ge(malloc_usable_size(piece), size);
        /* malloc may return a few bytes more, which can reach the next of the small classes. */
        ck_assert(size <= 256 || memory_allocations() - before == !KEEPS);
        memory_free(piece);
    }
}
END_TEST

START_TEST(random_use_keeps_all_contents)
{
    static uint8_t *pieces[PIECES];
    static size_t sizes[PIECES];
    unsigned seed = 1;
    for (int step = 0; step < 50000; step++) {
        int at = rand_r(&seed) % PIECES;
        size_t size = 1 + (size_t)rand_r(&seed) % ((size_t)8 << (unsigned)rand_r(&seed) % 15);
        size_t kept = 0;
        if (rand_r(&seed) % 2 == 0) {
            pieces[at] = memory_resize(pieces[at], size, 1);
            kept = sizes[at] < size ? sizes[at] : size;
        } else {
            memory_free(pieces[at]);
            pieces[at] = memory_new_zero(size, 1);
            ck_assert(pieces[at][0] == 0 && pieces[at][size - 1] == 0);
        }
        ck_assert(kept == 0 || (pieces[at][0] == (uint8_t)at &&
                                memcmp(pieces[at], pieces[at] + 1, kept - 1) == 0));
        memset(pieces[at], at, size);
        sizes[at] = size;
    }
    free_all((void **)pieces, PIECES);
    ck_assert_uint_le(memory_cache_depot_bytes(), LIMIT_BYTES);
}
END_TEST

static void *free_elsewhere(void *pieces)
{
    memory_cache_start();
    free_all(pieces, PIECES);
    memory_cache_stop();
    return NULL;
}

START_TEST(pieces_return_from_another_thread)
{
    void *pieces[PIECES];
    pthread_t thread;
    allocate_all(pieces, PIECES);
    ck_assert_int_eq(pthread_create(&thread, NULL, free_elsewhere, pieces), 0);
    pthread_join(thread, NULL);
    uint64_t before = memory_allocations();
    allocate_all(pieces, PIECES);
    ck_assert_uint_eq(memory_allocations() - before, KEEPS ? 0 : PIECES);
    free_all(pieces, PIECES);
}
END_TEST

START_TEST(the_depot_is_bounded_and_drops_what_is_unused)
{
    static void *pieces[2 * LIMIT_BYTES / PIECE_BYTES];
    allocate_all(pieces, sizeof pieces / sizeof pieces[0]);
    free_all(pieces, sizeof pieces / sizeof pieces[0]);
    memory_cache_flush();
    memory_cache_trim(false);
    ck_assert_uint_eq(memory_cache_depot_bytes(), KEEPS ? LIMIT_BYTES : 0);
    allocate_all(pieces, 64);
    free_all(pieces, 64);
    memory_cache_flush();
    memory_cache_trim(false);
    ck_assert_uint_eq(memory_cache_depot_bytes(), KEEPS ? 64 * PIECE_BYTES : 0);
    memory_cache_trim(true);
    ck_assert_uint_eq(memory_cache_depot_bytes(), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("memory_cache");
    TCase *tests = tcase_create("memory_cache");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, start, memory_cache_stop);
    tcase_add_test(tests, every_size_is_reused_and_large_enough);
    tcase_add_test(tests, random_use_keeps_all_contents);
    tcase_add_test(tests, pieces_return_from_another_thread);
    tcase_add_test(tests, the_depot_is_bounded_and_drops_what_is_unused);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
