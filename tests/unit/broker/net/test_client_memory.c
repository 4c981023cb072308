/* The rule of the clients' memory shares: which client is slowed, and when. */
#include "broker/net/clients/client_memory.h"

#include <stdio.h>

#include "base/log.h"
#include "broker/net/shard.h"
#include "broker/node.h"
#include "tests/unit/runner.h"

enum { BUDGET_BYTES = 64 << 20, STEP_BYTES = 1000 };

static struct broker broker;
static struct shard shard = {.broker = &broker};
static struct shard other_shard = {.broker = &broker, .number = 1};

static void start(void)
{
    broker.client_memory = client_memory_new(BUDGET_BYTES, 2);
}

static void end(void)
{
    client_memory_free(broker.client_memory);
}

static bool add(enum client_memory_kind kind, const char *client_id, struct client_claim *claim)
{
    const struct client_origin origin = {VIEW_LITERAL("alice"), VIEW_LITERAL("10.0.0.1:4711"),
                                         view_text(client_id)};
    const struct client_demand demand = {kind, STEP_BYTES, &origin, claim};
    bool is_admitted = client_memory_admit(&shard, &demand);
    client_memory_add(&shard, kind, is_admitted ? STEP_BYTES : 0);
    return is_admitted;
}

/* Until it is slowed. With `disguises`, no two of its names have the same stem. */
static size_t flood(enum client_memory_kind kind, bool disguises, struct client_claim *claim)
{
    char name[32];
    unsigned n = 0;
    do {
        int length = snprintf(name, sizeof name, "flood-%u", n++);
        for (int i = 0; disguises && i < length; i++) {
            name[i] = (char)(name[i] >= '0' && name[i] <= '9' ? name[i] - '0' + 'a' : name[i]);
        }
    } while (add(kind, name, claim));
    return client_memory_used(&shard, kind);
}

static void check_near(size_t bytes, size_t expected)
{
    ck_assert_uint_le(bytes, expected);
    ck_assert_uint_gt(bytes + STEP_BYTES, expected);
}

START_TEST(the_largest_client_stops_at_the_share_and_all_a_quarter_above)
{
    size_t limit = client_memory_limit(&shard, CLIENT_GROUPS);
    check_near(flood(CLIENT_GROUPS, false, NULL), limit);
    ck_assert(add(CLIENT_GROUPS, "ordinary", NULL));
    check_near(flood(CLIENT_GROUPS, true, NULL), limit + limit / 8);
    ck_assert(!add(CLIENT_GROUPS, "ordinary", NULL));
    ck_assert(client_memory_admit(
        &shard, &(struct client_demand){CLIENT_GROUPS, limit / 16, .is_member = true}));
    check_near(flood(CLIENT_TRANSACTIONS, true, NULL),
               client_memory_limit(&shard, CLIENT_TRANSACTIONS) / 4 * 5);
    ck_assert(add(CLIENT_PRODUCERS, "flood", NULL));

    const struct client_memory_figures seen =
        client_memory_sample(broker.client_memory, CLIENT_GROUPS);
    ck_assert_str_eq(seen.top.id_stem, "flood");
    ck_assert_str_eq(seen.top.user, "alice");
    ck_assert_str_eq(seen.top.host, "10.0.0.1");
    ck_assert_uint_eq(seen.rejections, 3);

    client_memory_add(&other_shard, CLIENT_GROUPS, -(int64_t)limit / 2);
    ck_assert(add(CLIENT_GROUPS, "flood", NULL));
}
END_TEST

START_TEST(a_client_is_small_again_when_its_claim_ends)
{
    struct client_claim claim = {0};
    flood(CLIENT_WAITING, false, &claim);
    ck_assert(!add(CLIENT_WAITING, "flood", &claim));
    client_memory_unclaim(&shard, CLIENT_WAITING, &claim);
    ck_assert(add(CLIENT_WAITING, "flood", &claim));
}
END_TEST

START_TEST(loaded_state_beyond_the_share_leaves_room_for_small_clients)
{
    size_t limit = client_memory_limit(&shard, CLIENT_GROUPS);
    client_memory_add(&shard, CLIENT_GROUPS, 3 * (int64_t)limit);
    client_memory_loaded(&shard, CLIENT_GROUPS);
    check_near(flood(CLIENT_GROUPS, true, NULL), 3 * limit + limit / 8);
}
END_TEST

START_TEST(a_coordinator_has_the_part_of_the_share_that_it_leads)
{
    size_t share = client_memory_limit(&shard, CLIENT_GROUPS);
    client_memory_host(&shard, CLIENT_GROUPS, 8, 1);
    ck_assert_uint_eq(client_memory_limit(&shard, CLIENT_GROUPS), share / 3);
    client_memory_host(&other_shard, CLIENT_GROUPS, 0, 3);
    ck_assert_uint_eq(client_memory_limit(&shard, CLIENT_GROUPS), share / 2);
    client_memory_host(&shard, CLIENT_GROUPS, 0, 4);
    ck_assert_uint_eq(client_memory_limit(&shard, CLIENT_GROUPS), share);
}
END_TEST

START_TEST(a_stem_has_no_counter_and_no_random_part)
{
    static const char *const cases[][2] = {
        {"producer-17", "producer"},
        {"consumer-web-fa3b91c2-77d0-1", "consumer-web"},
        {"rdkafka", "rdkafka"},
        {"worker7", "worker"},
        {"42", ""},
        {"", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert(view_is(client_id_stem(view_text(cases[i][0])), cases[i][1]));
    }
}
END_TEST

int main(void)
{
    log_set_level(LOG_OFF);
    Suite *suite = suite_create("client_memory");
    TCase *tests = tcase_create("client_memory");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, start, end);
    tcase_add_test(tests, the_largest_client_stops_at_the_share_and_all_a_quarter_above);
    tcase_add_test(tests, a_client_is_small_again_when_its_claim_ends);
    tcase_add_test(tests, loaded_state_beyond_the_share_leaves_room_for_small_clients);
    tcase_add_test(tests, a_coordinator_has_the_part_of_the_share_that_it_leads);
    tcase_add_test(tests, a_stem_has_no_counter_and_no_random_part);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
