/* JAAS text: Java's syntax, the place of an error, and any password surviving its quoting. */
#include <string.h>

#include "security/jaas.h"
#include "tests/unit/runner.h"

static struct arena arena;

static void set_up(void)
{
    arena_init(&arena, SIZE_MAX / 2);
}

static void tear_down(void)
{
    arena_free(&arena);
}

static const char *option_of(struct view text, const char *name)
{
    struct security_failure failure = {0};
    const struct jaas_entry *entries;
    ck_assert_msg(jaas_parse_value(text, &arena, &entries, &failure), "%s", failure.text);
    return jaas_option(jaas_find(entries, SASL_PLAIN), name);
}

START_TEST(values_are_read_as_java_reads_them)
{
    struct view text = view_text("shaded.PlainLoginModule REQUIRED a = 'x \"y\"' b=word.1 c=\"\"\n"
                                 "d=\"\\101\\t\\\\\\q\" /* e=1 */ f=1 f=2 // g=1\n h=\"//;\";");
    ck_assert_str_eq(option_of(text, "a"), "x \"y\"");
    ck_assert_str_eq(option_of(text, "b"), "word.1");
    ck_assert_str_eq(option_of(text, "c"), "");
    ck_assert_str_eq(option_of(text, "d"), "A\t\\q");
    ck_assert_str_eq(option_of(text, "f"), "2");
    ck_assert_str_eq(option_of(text, "h"), "//;");
    ck_assert_ptr_null(option_of(text, "e"));
    ck_assert_ptr_null(option_of(text, "g"));
}
END_TEST

START_TEST(an_error_names_its_line_and_no_password)
{
    static const char *const cases[][2] = {
        {";", "the name of a section is missing in line 1"},
        {"S {\nM;\n};", "'required' after the login module is missing in line 2"},
        {"S {\nM required\np=\"secret\"\n};", "';' after the last option is missing in line 4"},
        {"S {\nM required p=\"secret\n\";};", "line 2 has a control character or a string without"},
        {"S { M required p=\"secret\\0\"; };", "line 1 has a control character"},
        {"S { M required p=secret secret; };", "the '=' of an option"},
        {"S { M required; } T { };", "the ';' after a section"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct security_failure failure = {0};
        const struct jaas_entry *entries;
        ck_assert(!jaas_parse_file(view_text(cases[i][0]), &arena, &entries, &failure));
        ck_assert_msg(strstr(failure.text, cases[i][1]) != NULL, "%zu: %s", i, failure.text);
        ck_assert_ptr_null(strstr(failure.text, "secret"));
    }
}
END_TEST

START_TEST(any_password_survives_its_quoting)
{
    uint32_t state = 19;
    for (int round = 0; round < 2000; round++) {
        char password[24] = {0};
        struct buffer text = {0};
        buffer_append(&text, "PlainLoginModule required p=\"", 29);
        for (int i = 0; i < round % 23; i++) {
            state = state * 1664525 + 1013904223;
            password[i] = (char)(1 + (state >> 16) % 255);
            if (strchr("\"\\\n", password[i]) != NULL) {
                buffer_append(&text, "\\", 1);
            }
            buffer_append(&text, password[i] == '\n' ? "n" : &password[i], 1);
        }
        buffer_append(&text, "\";", 2);
        ck_assert_str_eq(option_of(buffer_view(&text), "p"), password);
        buffer_free(&text);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("jaas");
    TCase *tests = tcase_create("jaas");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, values_are_read_as_java_reads_them);
    tcase_add_test(tests, an_error_names_its_line_and_no_password);
    tcase_add_test(tests, any_password_survives_its_quoting);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
