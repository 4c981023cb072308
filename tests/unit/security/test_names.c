/* Wildcards in a certificate's DNS names, against a model that matches label by label. */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "security/x509/names.h"
#include "tests/unit/runner.h"

enum { MAX_LABELS = 3, LABEL_BYTES = 5, NAME_BYTES = MAX_LABELS * LABEL_BYTES };

struct name {
    int count;
    char labels[MAX_LABELS][LABEL_BYTES];
    char text[NAME_BYTES];
};

static struct name random_name(unsigned *seed, const char *alphabet)
{
    struct name name = {.count = 1 + rand_r(seed) % MAX_LABELS};
    size_t at = 0;
    for (int i = 0; i < name.count; i++) {
        int length = 1 + rand_r(seed) % (i + 1 < name.count ? LABEL_BYTES - 1 : 1);
        for (int k = 0; k < length; k++) {
            name.text[at++] = name.labels[i][k] = alphabet[rand_r(seed) % strlen(alphabet)];
        }
        name.text[at++] = i + 1 < name.count ? '.' : '\0';
    }
    return name;
}

START_TEST(wildcards_match_within_any_label_but_the_last)
{
    unsigned seed = 1;
    int covered = 0;
    for (int round = 0; round < 200000; round++) {
        struct name pattern = random_name(&seed, "aB**");
        struct name host = random_name(&seed, "Ab");
        bool is_covered =
            pattern.count == host.count && strchr(pattern.labels[pattern.count - 1], '*') == NULL;
        for (int i = 0; i < host.count && is_covered; i++) {
            is_covered = fnmatch(pattern.labels[i], host.labels[i], FNM_CASEFOLD) == 0;
        }
        if (names_pattern_covers(view_text(pattern.text), view_text(host.text)) != is_covered) {
            ck_abort_msg("%s and %s", pattern.text, host.text);
        }
        covered += is_covered;
    }
    ck_assert_int_gt(covered, 1000);
}
END_TEST

START_TEST(odd_names_cover_nothing_else)
{
    ck_assert(names_pattern_covers(VIEW_LITERAL("a.b"), VIEW_LITERAL("a.b.")));
    ck_assert(!names_pattern_covers(VIEW_LITERAL("a.b\0.c"), VIEW_LITERAL("a.b")));
    ck_assert(!names_pattern_covers(VIEW_LITERAL("*.b"), VIEW_LITERAL(".b")));
    ck_assert(!names_pattern_covers(VIEW_LITERAL("*."), VIEW_LITERAL("a.")));
    ck_assert(!names_pattern_covers(VIEW_EMPTY, VIEW_EMPTY));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("names");
    TCase *tests = tcase_create("names");
    tcase_add_test(tests, wildcards_match_within_any_label_but_the_last);
    tcase_add_test(tests, odd_names_cover_nothing_else);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
