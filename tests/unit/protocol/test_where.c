/* Conditions: the spellings of other languages, unreadable records, and seeded conditions beside a
 * model of SQL's three-valued logic. */
#include <stdlib.h>
#include <string.h>

#include "protocol/search/where.h"
#include "tests/unit/runner.h"

enum { NO, YES, INVALID };

struct example {
    const char *text;
    int result;
};

static struct arena arena;
static struct batch_builder builder;

static struct record record_of(struct view key, struct view value)
{
    const struct record_header headers[] = {{VIEW_LITERAL("region"), VIEW_LITERAL("eu")},
                                            {VIEW_LITERAL("paid"), VIEW_LITERAL("true")},
                                            {VIEW_LITERAL("tag"), VIEW_LITERAL("a")},
                                            {VIEW_LITERAL("tag"), VIEW_LITERAL("b")},
                                            {VIEW_LITERAL("int"), VIEW_LITERAL("\0\0\0\5")}};
    struct record record;
    buffer_free(&builder.records);
    batch_builder_start(&builder);
    batch_builder_add(&builder, 0, key, value, headers, 5);
    struct record_iterator iterator =
        record_iterator_start(&builder.header, buffer_view(&builder.records));
    ck_assert_int_eq(record_next(&iterator, &record), STATUS_OK);
    return record;
}

static int filter(const char *text, const struct record *record)
{
    const struct where *where;
    const char *error = where_parse_filter(&arena, view_text(text), &where);
    return error != NULL ? INVALID : where_matches(where, record);
}

static int search(const char *text, const struct record *record)
{
    const struct where *where;
    return where_parse(&arena, text, false, &where) != NULL ? INVALID
                                                            : where_matches(where, record);
}

#define CHECK_ALL(evaluate, record, examples)                                       \
    for (size_t i = 0; i < sizeof(examples) / sizeof *(examples); i++) {            \
        ck_assert_msg(evaluate((examples)[i].text, record) == (examples)[i].result, \
                      "wrong result of: %s", (examples)[i].text);                   \
    }

static const char order[] = "{\"total\": 150, \"name\": \"O'Brien\", \"paid\": true, \"no\": null,"
                            " \"items\": [\"tea\", \"cup\"], \"not\": 1, \"in\": 2, \"$id\": 3}";

START_TEST(other_spellings_mean_what_they_say)
{
    static const struct example examples[] = {
        {"headers.region = 'eu'", YES},
        {"headers.region='us'OR headers.region=='eu'", YES},
        {"headers.region <> 'eu'", NO},
        {"headers.region IN ('us', 'eu')", YES},
        {"headers.region in[\"us\",eu]", YES},
        {"headers.region in ('us,eu')", NO},
        {"headers.region NOT IN (us, uk)", YES},
        {"headers.tag not in (b, c)", NO},
        {"headers.tag != b", YES},
        {"headers.absent not in (us)", NO},
        {"not headers.absent = us", NO},
        {"not headers.absent exists and headers.absent not exists", YES},
        {"not value.items.* = cup", NO},
        {"value.name not contains 'x'", YES},
        {"not key = k and key = x", NO},
        {"NOT(key = x or key = y)", YES},
        {"value.name = 'O''Brien' and value.name = O'Brien", YES},
        {"value.paid = TRUE and headers.paid = True and value.no = NULL", YES},
        {"value.paid = 'true'", NO},
        {"value.total in (1, 1.5e2) and value.$id = 3", YES},
        {"key != '' and key != \"a|b\" and key != '100L' and key != a@b.c/d:e+f", YES},
    };
    const struct record record = record_of(VIEW_LITERAL("k"), view_text(order));
    CHECK_ALL(filter, &record, examples)
}
END_TEST

START_TEST(other_spellings_are_rejected)
{
    static const char *const texts[] = {"key = 'a",
                                        "key = a'",
                                        "key = 'a\\n'",
                                        "key = b'a'",
                                        "key = `a`",
                                        "key = \u2018a\u2019",
                                        "key = \u201ca\u201d",
                                        "key =\u00a0a",
                                        "key = a,b",
                                        "key = a|b",
                                        "key = a*",
                                        "key = a;",
                                        "key = $name",
                                        "key = [a]",
                                        "key = {}",
                                        "key =~ a",
                                        "key === a",
                                        "key = a&&value.b",
                                        "key = a && key = b",
                                        "key = a || key = b",
                                        "!(key = a)",
                                        "key = a | not",
                                        "key like 'a%'",
                                        "key is null",
                                        "key = null",
                                        "key between 1 and 2",
                                        "key in a",
                                        "key in ()",
                                        "key in (a,)",
                                        "key in (a]",
                                        "key in (a b)",
                                        "'a' in value.items",
                                        "key > 100L",
                                        "key = 0x1F",
                                        "key < 1.5f",
                                        "key > 2*3",
                                        "key > 1 + 2",
                                        "value.a > value.b",
                                        "value.a = key",
                                        "key = headers.a",
                                        "value.items[0] = tea",
                                        "value.items[] = tea",
                                        "headers['region'] == 'eu'",
                                        "headers.'region' = eu",
                                        "value.a? = 1",
                                        "value.items|length > 1",
                                        "value.a%2 = 0",
                                        "value.a+value.b > 1",
                                        "value.name.startsWith('O')",
                                        "size(value.items) > 1",
                                        "has(value.a)",
                                        ".total > 1",
                                        "region = 'eu'",
                                        "value.paid",
                                        "not",
                                        "not not"};
    const struct record record = record_of(VIEW_LITERAL("k"), view_text(order));
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        ck_assert_msg(filter(texts[i], &record) == INVALID, "accepted: %s", texts[i]);
    }
    static const struct example examples[] = {{"not = 1 and not exists and in in (2)", YES},
                                              {"not not = 1", NO},
                                              {"name != value", YES},
                                              {"$.total > 1", INVALID},
                                              {"'total' > 1", INVALID}};
    CHECK_ALL(search, &record, examples)
}
END_TEST

START_TEST(a_filter_passes_what_it_cannot_read)
{
    static const struct example unreadable[] = {
        {"value.total > 1", YES},   {"not value.total > 1", YES},
        {"value.a exists", YES},    {"not value.a exists", YES},
        {"headers.int = 5", YES},   {"headers.int = \"\\u0000\\u0000\\u0000\\u0006\"", NO},
        {"value contains xyz", NO}, {"value.total > 1 and headers.region = us", NO}};
    const struct view values[] = {VIEW_LITERAL("\0\0\0\0\1\2\6tea"), VIEW_LITERAL("\0\0\0\0\1"),
                                  VIEW_LITERAL("\0\0\0\0\1{"), VIEW_LITERAL("{\"total\": 0"),
                                  VIEW_LITERAL("text")};
    for (size_t v = 0; v < sizeof values / sizeof *values; v++) {
        const struct record record = record_of(VIEW_NULL, values[v]);
        CHECK_ALL(filter, &record, unreadable)
        ck_assert_int_eq(search("total >= 0 or not total exists", &record), NO);
    }
    struct record record = record_of(VIEW_NULL, VIEW_LITERAL("\0\0\0\0\1{\"total\": 2}"));
    ck_assert(filter("value.total = 2", &record) == YES &&
              filter("value.total = 3", &record) == NO);
    record = record_of(VIEW_NULL, VIEW_NULL);
    ck_assert(filter("value.a != 1", &record) == NO && filter("not value exists", &record) == YES);
    ck_assert_int_eq(search("not a exists", &record), NO);
}
END_TEST

START_TEST(a_filter_may_be_empty_and_its_terms_are_bounded)
{
    ck_assert_ptr_null(where_check_filter(&arena, VIEW_EMPTY));
    ck_assert_ptr_null(
        where_check_filter(&arena, VIEW_LITERAL("key = \"it's not in\" or (key != in)")));
    struct view list = VIEW_LITERAL("0");
    struct view negated = VIEW_LITERAL("key = a");
    for (int terms = 1; terms <= WHERE_MAX_TERMS + 1; terms++) {
        struct view text = arena_format(&arena, "key in (%.*s)", VIEW_PRINT(list));
        bool fits = terms <= WHERE_MAX_TERMS;
        ck_assert((where_check_filter(&arena, text) == NULL) == fits);
        ck_assert((where_check_filter(&arena, negated) == NULL) == fits);
        list = arena_format(&arena, "%.*s,%d", VIEW_PRINT(list), terms);
        negated = arena_format(&arena, "not %.*s", VIEW_PRINT(negated));
    }
}
END_TEST

/* In this order `and` is the minimum, `or` the maximum, and `not` the negative. */
enum { IS_FALSE = -1, IS_UNKNOWN, IS_TRUE };

struct drawn {
    const char *text;
    int truth;
};

#define FORMAT(...) ((const char *)arena_format(&arena, __VA_ARGS__).data)

/* The record is {"0": 0, "1": 1, "2": 2}, and has no field "3". */
static struct drawn draw_comparison(unsigned *seed)
{
    int field = rand_r(seed) % 4;
    int a = rand_r(seed) % 3;
    int b = rand_r(seed) % 3;
    const struct drawn forms[] = {{FORMAT("= %d", a), field == a},
                                  {FORMAT("<> %d", a), field != a},
                                  {FORMAT("<= %d", a), field <= a},
                                  {FORMAT("in (%d, %d)", a, b), field == a || field == b},
                                  {FORMAT("NOT IN [%d,%d]", a, b), field != a && field != b},
                                  {"exists", field != 3}};
    int form = rand_r(seed) % 6;
    int truth = forms[form].truth ? IS_TRUE : IS_FALSE;
    return (struct drawn){FORMAT("value.%d %s", field, forms[form].text),
                          field == 3 && form != 5 ? IS_UNKNOWN : truth};
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by `depth`
static struct drawn draw(unsigned *seed, int depth)
{
    int form = depth > 0 ? rand_r(seed) % 4 : 0;
    if (form == 0) {
        return draw_comparison(seed);
    }
    struct drawn left = draw(seed, depth - 1);
    if (form == 1) {
        return (struct drawn){FORMAT("not %s", left.text), -left.truth};
    }
    struct drawn right = draw(seed, depth - 1);
    bool takes_left = (left.truth < right.truth) == (form == 2);
    return (struct drawn){FORMAT("(%s %s %s)", left.text, form == 2 ? "and" : "or", right.text),
                          takes_left ? left.truth : right.truth};
}

START_TEST(seeded_conditions_follow_the_model)
{
    unsigned seed = (unsigned)_i;
    struct record record = record_of(VIEW_NULL, VIEW_LITERAL("{\"0\": 0, \"1\": 1, \"2\": 2}"));
    struct record unreadable = {.value = VIEW_LITERAL("\0\0\0\0\1\2")};
    for (int i = 0; i < 200; i++) {
        struct drawn one = draw(&seed, 3);
        ck_assert_msg(filter(one.text, &record) == (one.truth == IS_TRUE), "%s", one.text);
        ck_assert_msg(filter(one.text, &unreadable) == YES, "%s", one.text);
    }
}
END_TEST

static void set_up(void)
{
    arena_init(&arena, SIZE_MAX / 2);
}

static void tear_down(void)
{
    arena_free(&arena);
    buffer_free(&builder.records);
}

int main(void)
{
    Suite *suite = suite_create("where");
    TCase *tests = tcase_create("where");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, other_spellings_mean_what_they_say);
    tcase_add_test(tests, other_spellings_are_rejected);
    tcase_add_test(tests, a_filter_passes_what_it_cannot_read);
    tcase_add_test(tests, a_filter_may_be_empty_and_its_terms_are_bounded);
    tcase_add_loop_test(tests, seeded_conditions_follow_the_model, 0, 10);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
