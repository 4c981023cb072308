/* Seeded logs: the topic index stays within its size and misses no match, and with enough memory
 * each of its spans has one. */
#include <stdio.h>
#include <stdlib.h>

#include "features/mqtt/index.h"
#include "protocol/mqtt/topic.h"
#include "tests/unit/runner.h"

enum { MESSAGES = 2000, NAME_BYTES = 32, SEARCHES = 30 };

static char topics[MESSAGES][NAME_BYTES];

static void draw(unsigned *seed, bool is_filter, char name[NAME_BYTES])
{
    int length = 0;
    for (int level = 0, last = rand_r(seed) % 4; level <= last; level++) {
        if (is_filter && rand_r(seed) % 3 == 0) {
            length +=
                snprintf(name + length, 3, "%c/", level == last && rand_r(seed) % 2 ? '#' : '+');
        } else {
            length += snprintf(name + length, 5, "%d/", rand_r(seed) % (level == 1 ? 40 : 3));
        }
    }
    name[length - 1] = '\0';
}

/* Message i has offset i * step. Returns the number of faults. */
static int search(const struct mqtt_index *index, unsigned *seed, int64_t step, bool is_exact)
{
    char names[2][NAME_BYTES];
    draw(seed, true, names[0]);
    draw(seed, true, names[1]);
    const struct view filters[] = {view_text(names[0]), view_text(names[1])};
    int64_t from = rand_r(seed) % MESSAGES * step;
    const struct span window = {from, from + 1 + rand_r(seed) % MESSAGES * step};
    struct spans found = {0};
    int64_t end = mqtt_index_search(index, filters, 2, window, &found);
    bool has_match[MQTT_INDEX_MAX_FOUND + 1] = {0};
    int faults = end <= from || end > window.to;
    ck_assert(found.count <= MQTT_INDEX_MAX_FOUND);
    for (int64_t i = from / step; i < MESSAGES && i * step < end; i++) {
        if (mqtt_filter_covers(filters[0], view_text(topics[i])) ||
            mqtt_filter_covers(filters[1], view_text(topics[i]))) {
            uint32_t at = spans_find(&found, i * step);
            faults += at == found.count || found.items[at].from > i * step;
            has_match[at] = true;
        }
    }
    for (uint32_t i = 0; i < found.count; i++) {
        faults +=
            (is_exact && !has_match[i]) || found.items[i].from < from || found.items[i].to > end;
    }
    spans_free(&found);
    return faults;
}

START_TEST(a_search_misses_nothing_at_any_size)
{
    const size_t sizes[] = {SIZE_MAX, 100000, 20000, 1000};
    const int64_t steps[] = {1, 50, INT64_C(1) << 40};
    unsigned seed = (unsigned)_i;
    size_t size = sizes[_i % 4];
    int64_t step = steps[_i % 3];
    struct mqtt_index *index = mqtt_index_new(seed);
    int faults = 0;
    for (int i = 0; i < MESSAGES; i++) {
        draw(&seed, false, topics[i]);
    }
    /* As after a change of leader: the end first, then the start, and some records twice. */
    for (int i = MESSAGES / 2; i < MESSAGES * 7 / 4; i++) {
        mqtt_index_add(index, view_text(topics[i % MESSAGES]), i % MESSAGES * step, size);
        faults += mqtt_index_bytes(index) > size;
    }
    for (int i = 0; i < SEARCHES; i++) {
        faults += search(index, &seed, step, size == SIZE_MAX);
    }
    mqtt_index_free(index);
    ck_assert_int_eq(faults, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("mqtt_index");
    TCase *cases = tcase_create("index");
    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, a_search_misses_nothing_at_any_size, 0, 24);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
