/* All filters and topics of up to three levels: the tree, the prefix of a retained lookup and the
 * relations between filters must agree with the matching of single topics. */
#include <stdio.h>
#include <string.h>

#include "features/mqtt/filter_tree.h"
#include "protocol/mqtt/topic.h"
#include "tests/unit/runner.h"

enum { WORDS = 6, COUNT = WORDS + WORDS * WORDS + WORDS * WORDS * WORDS };

static char texts[COUNT][16];
static struct filter_entry entries[COUNT];

static struct view name(int index)
{
    static const char *const words[WORDS] = {"a", "ab", "", "$a", "+", "#"};
    if (texts[index][0] == '\0') {
        struct view parent = index < WORDS ? VIEW_EMPTY : name(index / WORDS - 1);
        char text[sizeof *texts];
        ck_assert(snprintf(text, sizeof text, "%.*s%s%s", VIEW_PRINT(parent),
                           index < WORDS ? "" : "/", words[index % WORDS]) < (int)sizeof text);
        memcpy(texts[index], text, sizeof text);
    }
    return view_text(texts[index]);
}

static void count_visit(void *visits, struct filter_entry *entry)
{
    ((int *)visits)[entry - entries]++;
}

START_TEST(the_tree_finds_each_matching_filter_once)
{
    struct filter_tree tree = {0};
    int wrong = 0;
    for (int f = 0; f < COUNT; f++) {
        if (mqtt_filter_is_valid(name(f))) {
            filter_tree_add(&tree, name(f), &entries[f]);
        }
    }
    for (int step = 3; step > 0; step--) {
        for (int t = 0; t < COUNT; t++) {
            int visits[COUNT] = {0};
            if (!mqtt_topic_is_valid(name(t))) {
                continue;
            }
            filter_tree_match(&tree, name(t), count_visit, visits);
            for (int f = 0; f < COUNT; f++) {
                wrong +=
                    visits[f] != (entries[f].node != NULL && mqtt_filter_covers(name(f), name(t)));
                wrong += visits[f] > 0 && !view_starts_with(name(t), mqtt_filter_prefix(name(f)));
            }
        }
        for (int f = 0; f < COUNT; f += step) {
            if (entries[f].node != NULL) {
                filter_tree_remove(&tree, &entries[f]);
            }
        }
    }
    ck_assert_int_eq(wrong, 0);
    ck_assert(tree.nodes == NULL && tree.bytes == 0);
}
END_TEST

START_TEST(relations_between_filters_miss_no_topic)
{
    int wrong = 0;
    for (int pair = 0; pair < COUNT * COUNT; pair++) {
        struct view filter = name(pair / COUNT);
        struct view topic = name(pair % COUNT);
        bool matches = mqtt_filter_is_valid(filter) && mqtt_topic_is_valid(topic) &&
                       mqtt_filter_covers(filter, topic);
        for (int i = 0; matches && i < COUNT; i++) {
            if (mqtt_filter_is_valid(name(i))) {
                wrong += mqtt_filter_covers(name(i), topic) ? !mqtt_filters_overlap(name(i), filter)
                                                            : mqtt_filter_covers(name(i), filter);
            }
        }
    }
    ck_assert_int_eq(wrong, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("mqtt_filters");
    TCase *cases = tcase_create("filters");
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, the_tree_finds_each_matching_filter_once);
    tcase_add_test(cases, relations_between_filters_miss_no_topic);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
