/* The bounds of a list of losses. */
#include "base/losses.h"
#include "tests/unit/runner.h"

enum { ADDED = 150, ARENA_STEP_BYTES = 700, ARENA_SIZES = 12 };

START_TEST(every_loss_is_listed_or_counted_with_any_arena)
{
    struct arena arena;
    struct losses losses = {&arena};
    arena_init(&arena, 1 + (size_t)_i * ARENA_STEP_BYTES);
    for (int i = 1; i <= ADDED; i++) {
        losses_add(&losses, "loss %d", i);
        ck_assert_int_eq(losses.count - (losses.omitted > 0) + losses.omitted, i);
        ck_assert(losses.count <= LOSSES_MAX + 1 && losses.items[losses.count - 1].length > 0);
    }
    ck_assert(_i < ARENA_SIZES - 1 || view_is(losses.items[LOSSES_MAX], "Further losses: 50."));
    arena_free(&arena);
}
END_TEST

START_TEST(a_long_loss_is_cut_between_characters)
{
    struct arena arena;
    struct losses losses = {&arena};
    arena_init(&arena, SIZE_MAX / 2);
    losses_add(&losses, "%*s\xe2\x82\xac", LOSS_MAX_BYTES - 2, "");
    ck_assert_uint_eq(losses.items[0].length, LOSS_MAX_BYTES - 2);
    arena_free(&arena);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("losses");
    TCase *cases = tcase_create("losses");
    tcase_add_loop_test(cases, every_loss_is_listed_or_counted_with_any_arena, 0, ARENA_SIZES);
    tcase_add_test(cases, a_long_loss_is_cut_between_characters);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
