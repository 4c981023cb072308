/* Under ASan, each piece of our allocators has its own bounds. Only the layer sanitize runs it. */
#include "base/arena.h"
#include "base/block_pool.h"
#include "base/memory.h"
#include "base/memory_cache.h"
#include "tests/unit/runner.h"

/* NOLINTNEXTLINE(bugprone-reserved-identifier): of ASan's runtime, if that is linked */
int __asan_address_is_poisoned(const volatile void *address) __attribute__((weak));

static bool is_poisoned(const uint8_t *piece, ptrdiff_t at)
{
    return __asan_address_is_poisoned(piece + at) != 0;
}

START_TEST(an_arena_separates_its_pieces)
{
    struct arena arena;
    arena_init(&arena, 1 << 20);
    arena_reserve(&arena, 4096);
    for (ptrdiff_t size = 1; size < 40; size++) {
        const uint8_t *piece = arena_require(&arena, (size_t)size, 1);
        (void)arena_require(&arena, 1, 1);
        ck_assert(!is_poisoned(piece, size - 1) && is_poisoned(piece, size));
    }
    arena_free(&arena);
}
END_TEST

START_TEST(the_memory_cache_keeps_no_piece)
{
    memory_cache_start();
    uint8_t *piece = memory_new(100);
    ck_assert(!is_poisoned(piece, 99) && is_poisoned(piece, 100));
    memory_free(piece);
    ck_assert(is_poisoned(piece, 0));
    memory_cache_stop();
}
END_TEST

START_TEST(a_pooled_block_ends_with_its_last_page)
{
    enum { SIZE = 100 * BLOCK_PAGE };
    struct block_pool *pool = block_pool_new();
    struct block *block = block_pool_take(pool, SIZE);
    const uint8_t *bytes = block->bytes;
    ck_assert(!is_poisoned(bytes, SIZE - 1) && is_poisoned(bytes, SIZE));
    block_unref(block);
    ck_assert(is_poisoned(bytes, 0));
    block_pool_free(pool);
}
END_TEST

int main(void)
{
    enum { SKIPPED = 77 };
    if (__asan_address_is_poisoned == NULL) {
        return SKIPPED;
    }
    Suite *suite = suite_create("bounds");
    TCase *tests = tcase_create("bounds");
    tcase_add_test(tests, an_arena_separates_its_pieces);
    tcase_add_test(tests, the_memory_cache_keeps_no_piece);
    tcase_add_test(tests, a_pooled_block_ends_with_its_last_page);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
