/* Options, times, durations, CSV and JSON plans: examples and seeded properties. */
#include <stdlib.h>
#include <time.h>

#include "tests/unit/cli/parser_properties.h"
#include "tests/unit/runner.h"

static struct arena arena;
static struct options options;

static const char *parse(const char *line)
{
    const char *error = options_parse(&arena, test_specs, text_split(&arena, line, ' '), &options);
    error = error != NULL ? error : options_check_scopes(&options, NULL);
    return error != NULL ? error : "";
}

START_TEST(option_spellings)
{
    ck_assert_str_eq(parse("--topic a -topic=b=c -t -d --cr --part -3 --state -- --x"), "");
    ck_assert_str_eq(strings_join(&arena, options_values(&options, "topic"), " "), "a b=c -d");
    ck_assert_int_eq(options_number(&options, "partitions", 0), -3);
    ck_assert(options_has(&options, "state") && options_value(&options, "state") == NULL);
    ck_assert_str_eq(strings_join(&arena, options.words, " "), "--x");
    static const char *const errors[][2] = {
        {"--top a", "ambiguous"},
        {"--other", "not a recognized"},
        {"--topic", "requires an argument"},
        {"--create=1", "takes no argument"},
        {"--partitions 1", "only be used with --create"},
        {"--partitions 2147483648", "expected a number"},
        {"--topic-id a --topic-id b", "multiple"},
    };
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        ck_assert_msg(strstr(parse(errors[i][0]), errors[i][1]) != NULL, "%s", errors[i][0]);
    }
}
END_TEST

START_TEST(times_match_the_c_library)
{
    unsigned seed = 1;
    int64_t ms = 0;
    for (int i = 0; i < 2000; i++) {
        time_t seconds = rand_r(&seed);
        int zone = rand_r(&seed) % (14 * 60);
        struct tm fields;
        char text[32];
        strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &fields));
        ck_assert(moment_parse_time(
            text_format(&arena, "%s.%03d-%02d:%02d", text, i % 1000, zone / 60, zone % 60), &ms));
        ck_assert_int_eq(ms, (seconds + zone * INT64_C(60)) * 1000 + i % 1000);
    }
    struct strings bad = text_split(&arena,
                                    "2025-02-29T00:00:00 2025-01-01T24:00:00 2025-01-01T00:00:60 "
                                    "2025-01-01 1969-12-31T23:59:59 2025-01-01T00:00:00+1",
                                    ' ');
    EACH(text, bad) {
        ck_assert_msg(!moment_parse_time(*text, &ms), "%s", *text);
    }
}
END_TEST

START_TEST(durations)
{
    int64_t ms = 0;
    ck_assert(moment_parse_duration("P1DT2H3M4.5S", &ms) && ms == 93784500);
    ck_assert(moment_parse_duration("-pt1h-30m", &ms) && ms == -1800000);
    struct strings bad = text_split(&arena, "P PT P1DT P1H PT1M1H PT1.5M 15m P999999999999D", ' ');
    EACH(text, bad) {
        ck_assert_msg(!moment_parse_duration(*text, &ms), "%s", *text);
    }
}
END_TEST

START_TEST(mutated_inputs)
{
    static const char *const samples[] = {
        "2025-01-31T08:00:00.5+01:00",
        "-P1DT2H3M4.5S",
        "a=1,b=[c,d=e]",
        "g,\"a\"\"b\",1,2\r\nt,0,5",
        "--topic=a\n-part\n3\n--create\n--\nx",
        "{\"partitions\":[{\"topic\":\"a\\\"\",\"partition\":0,\"replicas\":[1,2]}]}",
    };
    unsigned seed = 1;
    for (size_t i = 0; i < 30000; i++) {
        char *text = text_mutable(&arena, samples[i % (sizeof samples / sizeof samples[0])]);
        size_t length = strlen(text);
        for (int changes = rand_r(&seed) % 4; changes > 0; changes--) {
            char copied = text[rand_r(&seed) % length];
            text[rand_r(&seed) % length] = changes % 2 == 1 ? copied : (char)rand_r(&seed);
        }
        check_parsers(view_text(text));
    }
}
END_TEST

int main(void)
{
    array_arena_init(&arena);
    Suite *suite = suite_create("cli_parsers");
    TCase *tests = tcase_create("cli_parsers");
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, option_spellings);
    tcase_add_test(tests, times_match_the_c_library);
    tcase_add_test(tests, durations);
    tcase_add_test(tests, mutated_inputs);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
