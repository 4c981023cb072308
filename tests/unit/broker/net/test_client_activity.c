/* A connection's topics: their bound, and that the summary never rules out a true writer. */
#include "broker/net/clients/activity.h"

#include "tests/unit/runner.h"

enum { WRITES = 2000 };

static uint32_t below(uint64_t *seed, uint32_t bound)
{
    *seed = *seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(*seed >> 33) % bound;
}

static const struct client_topic *find(const struct client_activity *activity, int number)
{
    for (int i = 0; i < activity->topic_count; i++) {
        if (activity->topics[i].id.bytes[0] == number) {
            return &activity->topics[i];
        }
    }
    return NULL;
}

START_TEST(every_written_record_fits_its_writer)
{
    struct client_activity activity = {0};
    struct client_write writes[WRITES];
    uint8_t topics[WRITES];
    uint64_t seed = (uint64_t)_i;
    for (int i = 0; i < WRITES; i++) {
        topics[i] = (uint8_t)below(&seed, CLIENT_MAX_TOPICS);
        writes[i].partition = (int32_t)below(&seed, 200);
        writes[i].offset = below(&seed, 1000);
        writes[i].records = 1 + below(&seed, 9);
        writes[i].producer_id = below(&seed, 50) == 0 ? -1 : 7;
        client_activity_write(&activity, (struct uuid){{topics[i]}}, writes[i], i);
    }
    for (int i = 0; i < WRITES; i++) {
        writes[i].offset += below(&seed, (uint32_t)writes[i].records);
        ck_assert(client_topic_may_have_written(find(&activity, topics[i]), writes[i]));
        writes[i].offset += 2000;
        ck_assert(!client_topic_may_have_written(find(&activity, topics[i]), writes[i]));
    }
    client_activity_free(&activity);
}
END_TEST

START_TEST(the_least_recently_used_topic_is_dropped_but_not_for_an_empty_fetch)
{
    struct client_activity activity = {0};
    for (int i = 1; i <= 100; i++) {
        client_activity_read(&activity, (struct uuid){{0}}, i);
        client_activity_read(&activity, (struct uuid){{(uint8_t)i}}, i);
    }
    client_activity_read(&activity, (struct uuid){{101}}, -1);
    for (int i = 0; i <= 101; i++) {
        bool is_recent = i == 0 || (i > 101 - CLIENT_MAX_TOPICS && i <= 100);
        ck_assert_int_eq(find(&activity, i) != NULL, is_recent);
    }
    client_activity_free(&activity);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("client_activity");
    TCase *tests = tcase_create("client_activity");
    tcase_add_loop_test(tests, every_written_record_fits_its_writer, 0, 3);
    tcase_add_test(tests, the_least_recently_used_topic_is_dropped_but_not_for_an_empty_fetch);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
