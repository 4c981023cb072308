/* Patterns: RE2's syntax, linear time, and random patterns against PCRE2. */
#include "broker/coordinator/common/pattern.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/coordinator/common/pattern_program.h"
#include "tests/unit/runner.h"

static enum status match(const char *expression, const char *id)
{
    struct id_pattern *pattern = id_pattern_new(view_text(expression));
    ck_assert_msg(pattern != NULL, "%s is rejected", expression);
    enum status status = id_pattern_match(pattern, view_text(id));
    id_pattern_free(pattern);
    return status;
}

START_TEST(the_syntax_is_that_of_re2)
{
    static const char *const rows[][3] = {
        /* a pattern, an id that it matches, and one that it does not */
        {"([a-z]+\\.?)+\\.events", "shop.orders.events", "customeraddresschangelogcompacted"},
        {"[\\w-.]+", "a-b.c", "a,b"},
        {"[]a-]+", "]-a", "b"},
        {"[^[:digit:]_]+", "ab", "a1"},
        {"(?i)log-(?-i:X)", "LOG-X", "log-x"},
        {"(?P<a>x)(?<b>y)", "xy", "x"},
        {"\\Qa.(\\E+b\\Q|", "a.((b|", "ax(b|"},
        {"\\x41\\x{e9}\\101\\0?\\t\\-",
         "A\xc3\xa9"
         "A\t-",
         "A"},
        {"\\p{Greek}\\PL.",
         "\xce\xb1"
         "1\xff",
         "a1x"},
        {"a{,2}b{", "a{,2}b{", "ab{"},
        {"(?m)a$\\n^b\\z", "a\nb", "a\nb\n"},
        {"a.(?s).", "ax\n", "a\n\n"},
        {"", "", "a"},
    };
    static const char *const invalid[] = {
        "(",       ")",       "[a",     "[b-a]",     "*",        "a**",          "a++",
        "a{2}{3}", "a{1001}", "(?=a)",  "(?!a)",     "(?<=a)",   "(?>a)",        "(a)\\1",
        "\\",      "\\y",     "a{3,2}", "\\p{Nope}", "(?x)a",    "(?i",          "(?-)",
        "(*UTF)a", "\\x4",    "\xff",   "(?<>a)",    "[[:no:]]", "(a{1000}){99}"};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        ck_assert_msg(match(rows[i][0], rows[i][1]) == STATUS_OK, "%s", rows[i][0]);
        ck_assert_msg(match(rows[i][0], rows[i][2]) == STATUS_NOT_FOUND, "%s", rows[i][0]);
    }
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        ck_assert_msg(id_pattern_new(view_text(invalid[i])) == NULL, "%s", invalid[i]);
    }
}
END_TEST

START_TEST(nested_repetitions_stay_within_the_budget)
{
    static char id[INT16_MAX + 1];
    memset(id, 'a', INT16_MAX);
    ck_assert_int_eq(match("(a*)*[bc]", id), STATUS_NOT_FOUND);
    ck_assert_int_eq(match("(a|aa)+(.*a){20}", id), STATUS_OK);
    ck_assert_int_eq(match("(\\w+-?)+\\.dlq", id), STATUS_NOT_FOUND);
    ck_assert_int_eq(match(".*(a{1000}){60}", id), STATUS_LIMIT);
}
END_TEST

/* The automaton has 2^16 states, more than the cache holds. */
START_TEST(results_are_right_after_the_cache_is_cleared)
{
    struct id_pattern *pattern = id_pattern_new(VIEW_LITERAL(".*a.{15}"));
    unsigned seed = 1;
    for (int round = 0; round < 1000; round++) {
        uint8_t id[40];
        for (size_t i = 0; i < sizeof id; i++) {
            id[i] = (uint8_t)"ab"[rand_r(&seed) % 2];
        }
        ck_assert_int_eq(id_pattern_match(pattern, (struct view){id, sizeof id}),
                         id[sizeof id - 16] == 'a' ? STATUS_OK : STATUS_NOT_FOUND);
    }
    id_pattern_free(pattern);
}
END_TEST

static void append_random(struct buffer *out, const char *const *choices, size_t choice_count,
                          int count, unsigned *seed)
{
    for (int i = 0; i < count; i++) {
        const char *choice = choices[(size_t)rand_r(seed) % choice_count];
        buffer_append(out, choice, strlen(choice));
    }
}

static int compare_with_pcre2(struct view expression, unsigned *seed)
{
    static const char *const letters[] = {"a", "a", "b", "B", "-", "\xc3\xa9"};
    int error;
    int matches = 0;
    PCRE2_SIZE offset;
    struct id_pattern *pattern = id_pattern_new(expression);
    pcre2_code *code = pcre2_compile(expression.data, expression.length,
                                     PCRE2_UTF | PCRE2_ANCHORED | PCRE2_ENDANCHORED |
                                         PCRE2_NO_AUTO_POSSESS | PCRE2_NO_START_OPTIMIZE,
                                     &error, &offset, NULL);
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    for (int i = 0; i < 30 && pattern != NULL && code != NULL; i++) {
        struct buffer text = {0};
        append_random(&text, letters, sizeof letters / sizeof *letters, i % 6, seed);
        struct view id = buffer_view(&text);
        bool is_expected = pcre2_match(code, id.data, id.length, 0, 0, data, NULL) >= 0;
        if ((id_pattern_match(pattern, id) == STATUS_OK) != is_expected) {
            ck_abort_msg("%.*s and %.*s", VIEW_PRINT(expression), VIEW_PRINT(id));
        }
        matches += is_expected;
        buffer_free(&text);
    }
    pcre2_match_data_free(data);
    pcre2_code_free(code);
    id_pattern_free(pattern);
    return matches;
}

START_TEST(random_patterns_match_as_in_pcre2)
{
    static const char *const parts[] = {
        "a", "b", "-",   ".",   "(",     "(",     ")",    ")",    "(?i:", "|", "*",   "+",
        "?", "^", "{2}", "{0}", "{0,2}", "{1,3}", "{2,}", "[^a]", "\\w",  "$", "\\b", "\xc3\xa9"};
    unsigned seed = 1;
    int matches = 0;
    for (int round = 0; round < 100000; round++) {
        struct buffer expression = {0};
        append_random(&expression, parts, sizeof parts / sizeof *parts, 1 + round % 9, &seed);
        matches += compare_with_pcre2(buffer_view(&expression), &seed);
        buffer_free(&expression);
    }
    ck_assert_int_gt(matches, 10000);
}
END_TEST

START_TEST(random_bytes_compile_or_are_rejected)
{
    static const char bytes[] = "\\\\\\[]()?:^-{},019xpPQEdi<>|*+.\0\xc3\xa9";
    unsigned seed = 1;
    int valid = 0;
    for (int round = 0; round < 200000; round++) {
        size_t length = 1 + (size_t)round % 10;
        uint8_t *text = malloc(length); /* exact, so that a sanitizer sees a read past the end */
        for (size_t i = 0; i < length; i++) {
            text[i] = (uint8_t)bytes[(size_t)rand_r(&seed) % (sizeof bytes - 1)];
        }
        struct id_pattern *pattern = id_pattern_new((struct view){text, length});
        valid += pattern != NULL &&
                 id_pattern_match(pattern, (struct view){text, length}) != STATUS_LIMIT;
        id_pattern_free(pattern);
        free(text);
    }
    ck_assert_int_gt(valid, 10000);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pattern");
    TCase *tests = tcase_create("pattern");
    tcase_set_timeout(tests, 120);
    tcase_add_test(tests, the_syntax_is_that_of_re2);
    tcase_add_test(tests, nested_repetitions_stay_within_the_budget);
    tcase_add_test(tests, results_are_right_after_the_cache_is_cleared);
    tcase_add_test(tests, random_patterns_match_as_in_pcre2);
    tcase_add_test(tests, random_bytes_compile_or_are_rejected);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
