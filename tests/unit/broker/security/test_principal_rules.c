/* ssl.principal.mapping.rules: which rule applies, the name it gives, and invalid rules. */
#include <string.h>

#include "broker/security/principal_rules.h"
#include "tests/unit/runner.h"

#define ALICE "CN=Alice,OU=Staff,O=Example"

/* `expected` is null if no rule may apply. */
static void maps(const char *text, const char *subject, const char *expected)
{
    struct security_failure failure = {0};
    struct principal_rules *rules = principal_rules_new(view_text(text), &failure);
    ck_assert_msg(rules != NULL, "%s: %s", text, failure.text);
    struct buffer name = {0};
    ck_assert_int_eq(principal_rules_apply(rules, view_text(subject), &name), expected != NULL);
    if (expected != NULL) {
        buffer_append(&name, "", 1);
        ck_assert_str_eq((const char *)name.data, expected);
    }
    buffer_free(&name);
    principal_rules_free(rules);
}

static void is_rejected(const char *text, const char *reason)
{
    struct security_failure failure = {0};
    ck_assert_ptr_null(principal_rules_new(view_text(text), &failure));
    ck_assert_msg(strstr(failure.text, reason) != NULL, "%s: %s", text, failure.text);
}

START_TEST(the_first_matching_rule_applies)
{
    maps("DEFAULT", ALICE, ALICE);
    maps("RULE:^CN=(.*?),OU=Staff.*$/$1/, DEFAULT", ALICE, "Alice");
    maps("RULE:^CN=(.*?),OU=Guests.*$/$1/, DEFAULT", ALICE, ALICE);
    maps("RULE:CN=(\\w+),OU=(\\w+),.*/$1@$2/L,RULE:.*/other/", ALICE, "alice@staff");
    maps("RULE:CN=(\\w+).*/$1/U", ALICE, "ALICE");
}
END_TEST

START_TEST(a_pattern_must_match_the_whole_subject)
{
    maps("RULE:CN=Alice/admin/", ALICE, NULL);
    maps("RULE:O=Example/admin/", ALICE, NULL);
    maps("RULE:^CN=admin$/admin/", "CN=admin\n", NULL);
    maps("RULE:CN=ab|CN=a/x/", "CN=ab", "x");
}
END_TEST

START_TEST(replacements_follow_java)
{
    maps("RULE:CN=(a)\\/(b)/$1\\/$2/", "CN=a/b", "a/b");
    maps("RULE:CN=(a)/$10/", "CN=a", "a0");
    maps("RULE:CN=(a)/\\$1$0$2/", "CN=a", "$1CN=a$2");
    maps("RULE:CN=(a)(b)?/$2$1/", "CN=a", "a");
    maps("RULE:^CN=(?<user>[^,]+),.*$/${user}/", ALICE, "Alice");
    maps("RULE:^CN=(?<user>[^,]+),.*$/${name}/,DEFAULT", ALICE, NULL);
    maps("RULE:^CN=.*$/$1/,DEFAULT", ALICE, NULL);
    maps("RULE:CN=a|CN=ab/x/", "CN=ab", "xb");
    maps("RULE:.*/x/", ALICE, "xx");
}
END_TEST

START_TEST(an_undecided_rule_does_not_fall_through)
{
    maps("RULE:CN=(a|aa)+[bc]/x/,DEFAULT", "CN=aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa,b",
         NULL);
}
END_TEST

START_TEST(a_name_is_bounded)
{
    char subject[PRINCIPAL_MAX_BYTES + 1] = {0};
    memset(subject, 'x', PRINCIPAL_MAX_BYTES);
    maps("DEFAULT", subject, subject);
    maps("RULE:.*/$0y/", subject, NULL);
}
END_TEST

START_TEST(invalid_text_names_the_rule)
{
    is_rejected("default", "rule 1: it must be DEFAULT or RULE");
    is_rejected("DEFAULT,RULE:a/b", "rule 2: it must be DEFAULT or RULE");
    is_rejected("RULE:a/b/X", "rule 1: a comma must follow it");
    is_rejected("RULE:(/b/", "rule 1: its pattern is invalid");
    struct buffer many = {0};
    for (int i = 0; i <= PRINCIPAL_RULES_MAX; i++) {
        buffer_append(&many, "DEFAULT,", strlen("DEFAULT,"));
    }
    buffer_append(&many, "", 1);
    is_rejected((const char *)many.data, "more rules");
    buffer_free(&many);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("principal_rules");
    TCase *tests = tcase_create("principal_rules");
    tcase_add_test(tests, the_first_matching_rule_applies);
    tcase_add_test(tests, a_pattern_must_match_the_whole_subject);
    tcase_add_test(tests, replacements_follow_java);
    tcase_add_test(tests, an_undecided_rule_does_not_fall_through);
    tcase_add_test(tests, a_name_is_bounded);
    tcase_add_test(tests, invalid_text_names_the_rule);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
