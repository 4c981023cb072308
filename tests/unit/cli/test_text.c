/* Units, and the search that ignores case. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "client/util/units.h"
#include "protocol/search/fold.h"

static struct arena arena;

static void set_up(void)
{
    array_arena_init(&arena);
}

static void tear_down(void)
{
    arena_free(&arena);
}

START_TEST(only_a_fitting_unit_is_resolved)
{
    ck_assert_str_eq(units_resolve(&arena, "a.ms", "1.25 h"), "4500000");
    ck_assert_str_eq(units_resolve(&arena, "a.bytes", "2gib"), "2147483648");
    ck_assert_str_eq(units_resolve(&arena, "a.bytes", "2GB"), "2000000000");
    ck_assert_str_eq(units_resolve(&arena, "a.name", "3d"), "3d");
    struct strings others = text_split(
        &arena,
        "-1,7,,d,3M,1.d,1..2d,0.5ms,1.0001d,3dd,1GiB,-3d,999999999999999w,99999999999999999999ms",
        ',');
    EACH(text, others) {
        ck_assert_str_eq(units_resolve(&arena, "a.ms", *text), *text);
    }
}
END_TEST

START_TEST(letters_match_in_either_case_at_every_position)
{
    static uint8_t bytes[9000];
    const struct view upper = VIEW_LITERAL("ÄZ ŁŸŠȘ ΟΔΌΣ ЯЇҐ €");
    const struct folded_text text = fold_prepare(&arena, VIEW_LITERAL("äz łÿšș οδός яїґ €"));
    for (size_t at = 0; at + upper.length <= sizeof bytes; at++) {
        memset(bytes, 'x', sizeof bytes);
        memcpy(bytes + at, upper.data, upper.length);
        ck_assert(fold_contains((struct view){bytes, at + upper.length}, &text) &&
                  !fold_contains((struct view){bytes, at + upper.length - 1}, &text));
    }
    ck_assert(fold_equal(VIEW_LITERAL("ՀԱՅ ƠӘ"), VIEW_LITERAL("հայ ơә")));
    ck_assert(!fold_equal(VIEW_LITERAL("×"), VIEW_LITERAL("÷")));
    ck_assert(!fold_equal(VIEW_LITERAL("["), VIEW_LITERAL("{")));
    ck_assert(!fold_equal(VIEW_NULL, VIEW_EMPTY));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_text");
    TCase *cases = tcase_create("text");
    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, only_a_fitting_unit_is_resolved);
    tcase_add_test(cases, letters_match_in_either_case_at_every_position);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_set_tap(runner, "-");
    srunner_run_all(runner, CK_SILENT);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
