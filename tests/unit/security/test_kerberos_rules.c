/* sasl.kerberos.principal.to.local.rules: which rule applies, its result, and invalid rules. */
#include <string.h>

#include "security/kerberos/rules.h"
#include "tests/unit/runner.h"

/* `expected` is null if the principal is to be rejected. */
static void maps(const char *text, const char *principal, const char *expected)
{
    struct security_failure failure = {0};
    struct kerberos_rules *rules = kerberos_rules_new(view_text(text), "A.COM", &failure);
    ck_assert_msg(rules != NULL, "%s: %s", text, failure.text);
    char *user = kerberos_rules_apply(rules, view_text(principal));
    ck_assert_pstr_eq(user, expected);
    free(user);
    kerberos_rules_free(rules);
}

static void is_rejected(const char *text, const char *reason)
{
    struct security_failure failure = {0};
    ck_assert_ptr_null(kerberos_rules_new(view_text(text), NULL, &failure));
    ck_assert_msg(strstr(failure.text, reason) != NULL, "%s: %s", text, failure.text);
}

START_TEST(default_takes_only_the_default_realm)
{
    maps("DEFAULT", "alice@A.COM", "alice");
    maps("DEFAULT", "kafka/host@A.COM", "kafka");
    maps("DEFAULT", "alice@B.COM", NULL);
    maps("DEFAULT", "a/b/c@A.COM", NULL);
    maps("DEFAULT", "admin\\/x@A.COM", NULL);
    maps("DEFAULT", "@A.COM", NULL);
    maps("DEFAULT", "alice", NULL);
}
END_TEST

START_TEST(the_first_rule_that_applies_decides)
{
    const char *rules = "RULE:[1:$1@$0](.*@B\\.COM)s/@.*///L , RULE:[2:$2-$1](app.*)/U,DEFAULT";
    maps(rules, "Bob@B.COM", "bob");
    maps(rules, "Bob@B.COMPANY", NULL);
    maps(rules, "web/app1@C.COM", "APP1-WEB");
    maps(rules, "web/db1@A.COM", "web");
    maps("RULE:[1:$1]s/a/x/", "banana@C", "bxnana");
    maps("RULE:[1:$1]s/a/x/g", "banana@C", "bxnxnx");
    maps("RULE:[1:$1](App\\..*)s/App\\.(.*)/$1/g", "App.one@C", "one");
    maps("RULE:[1:$1]s/z/x/", "bob@C", "bob");
}
END_TEST

START_TEST(a_bad_result_ends_the_search)
{
    maps("RULE:[1:$1@$0],DEFAULT", "alice@A.COM", NULL);
    maps("RULE:[1:$1]s/.*//,DEFAULT", "alice@A.COM", NULL);
    maps("RULE:[1:$2],DEFAULT", "alice@A.COM", NULL);
    maps("RULE:[1:a$],DEFAULT", "alice@A.COM", NULL);
    maps("RULE:[1:$1]s/a/$7/,DEFAULT", "alice@A.COM", NULL);
}
END_TEST

START_TEST(invalid_rules_are_named)
{
    is_rejected("DEFAULT,default", "rule 2: it must be");
    is_rejected("RULE:[1:$1]x", "rule 1: it must be");
    is_rejected("RULE:[1:$1]s/a/b", "rule 1: it must be");
    is_rejected("RULE:[1:$1]([)", "a pattern is invalid");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("kerberos_rules");
    TCase *tests = tcase_create("all");
    tcase_add_test(tests, default_takes_only_the_default_realm);
    tcase_add_test(tests, the_first_rule_that_applies_decides);
    tcase_add_test(tests, a_bad_result_ends_the_search);
    tcase_add_test(tests, invalid_rules_are_named);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
