/* Meters, precedence and the ledger: examples with Kafka's figures, and seeded properties. */
#include <pthread.h>
#include <stdlib.h>

#include "broker/metadata/security_image.h"
#include "broker/quota/ledger.h"
#include "tests/unit/runner.h"

static const struct quota_window usual = {11, 1000};

static uint32_t draw(uint64_t *seed, uint32_t bound)
{
    *seed = *seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(*seed >> 33) % bound;
}

static int32_t use(struct rate_meter *meter, double amount, uint64_t now_ms)
{
    return rate_meter_charge(meter, usual, 500, amount, QUOTA_PERMISSIVE, now_ms).throttle_ms;
}

/* 6,300 bytes in 10.5 s are 600 a second, a fifth above the quota. */
START_TEST(the_throttle_time_brings_the_average_back_to_the_quota)
{
    struct rate_meter meter = {0};
    for (uint64_t second = 0; second < 10; second++) {
        ck_assert_int_eq(use(&meter, 400, second * 1000), 0);
    }
    ck_assert_int_eq(use(&meter, 2300, 10500), 2100);
    ck_assert_int_eq(use(&meter, 0, 21000), 0);
    ck_assert_int_eq(use(&meter, 1e300, 21000), INT32_MAX);
}
END_TEST

START_TEST(a_strict_meter_counts_only_what_it_admits)
{
    struct rate_meter meter = {0};
    ck_assert(rate_meter_charge(&meter, usual, 500, 4000, QUOTA_STRICT, 0).is_admitted);
    struct quota_verdict verdict = rate_meter_charge(&meter, usual, 500, 2000, QUOTA_STRICT, 0);
    ck_assert(!verdict.is_admitted);
    ck_assert_int_eq(verdict.throttle_ms, 2000);
    ck_assert(rate_meter_charge(&meter, usual, 500, 1000, QUOTA_STRICT, 0).is_admitted);
    verdict = rate_meter_charge(&meter, usual, 500, 6000, QUOTA_STRICT, 0);
    ck_assert(verdict.is_admitted); /* above the burst: it would never fit */
    ck_assert_int_eq(verdict.throttle_ms, 12000);
    ck_assert(!rate_meter_charge(&meter, usual, 500, 6000, QUOTA_STRICT, 0).is_admitted);
}
END_TEST

/* A greedy client that obeys the throttle times. Its requests are at most a tenth of a sample. */
START_TEST(a_client_gets_its_rate_in_the_long_run)
{
    uint64_t seed = (uint64_t)_i;
    struct quota_window window = quota_window_fit(
        (struct quota_window){2 + draw(&seed, 50), (1 + (uint64_t)draw(&seed, 3)) * 1000});
    enum quota_mode mode = _i % 2 == 0 ? QUOTA_STRICT : QUOTA_PERMISSIVE;
    uint32_t rate = 1000 + draw(&seed, 1000000);
    struct rate_meter meter = {0};
    double total = 0;
    uint64_t now_ms = 0;
    while (now_ms < window.sample_ms * window.samples * 50) {
        double amount = 1 + draw(&seed, rate / 10);
        struct quota_verdict verdict =
            rate_meter_charge(&meter, window, rate, amount, mode, now_ms);
        total += verdict.is_admitted ? amount : 0;
        now_ms += (uint64_t)verdict.throttle_ms;
    }
    ck_assert_double_eq_tol(total / (double)now_ms * 1000 / rate, 1, 0.07);
}
END_TEST

START_TEST(a_bucket_admits_one_overdraft)
{
    struct token_bucket bucket = {0};
    struct quota_verdict verdict = token_bucket_charge(&bucket, usual, 2, 30, QUOTA_STRICT, 0);
    ck_assert(verdict.is_admitted && verdict.throttle_ms == 0);
    verdict = token_bucket_charge(&bucket, usual, 2, 1, QUOTA_STRICT, 1000);
    ck_assert(!verdict.is_admitted && verdict.throttle_ms == 3000);
    verdict = token_bucket_charge(&bucket, usual, 2, 2, QUOTA_PERMISSIVE, 1000);
    ck_assert(verdict.is_admitted && verdict.throttle_ms == 4000);
    ck_assert(token_bucket_charge(&bucket, usual, 2, 1, QUOTA_STRICT, 5000).is_admitted);
    verdict = token_bucket_charge(&bucket, usual, 2, 24, QUOTA_PERMISSIVE, 900000);
    ck_assert_int_eq(verdict.throttle_ms, 1000); /* idle time saves no more than the burst */
}
END_TEST

/* "-": the entity has no such part. Null: the default. */
static void set(struct security_image *image, const char *user, const char *client_id,
                enum quota_type type, double value)
{
    struct client_quota_record_entity_data parts[2];
    struct client_quota_record record = {parts, 0, view_text(quota_key(type)), value, false};
    const char *names[] = {client_id, user};
    for (int i = 0; i < 2; i++) {
        if (names[i] == NULL || names[i][0] != '-') {
            parts[record.entity_count++] = (struct client_quota_record_entity_data){
                view_text(i == 0 ? QUOTA_CLIENT_ID : QUOTA_USER), view_text(names[i])};
        }
    }
    security_image_apply(image, &client_quota_record_type, &record);
}

/* Every subset of the eight levels for one key, and its complement for another. */
START_TEST(the_most_specific_entity_wins_for_each_key)
{
    static const char *const levels[8][2] = {{"u", "c"},   {"u", NULL}, {"u", "-"}, {NULL, "c"},
                                             {NULL, NULL}, {NULL, "-"}, {"-", "c"}, {"-", NULL}};
    for (unsigned subset = 1; subset < 255; subset++) {
        struct security_image image = {0};
        struct quota_limit limits[QUOTA_CLIENT_TYPES];
        set(&image, "other", "c", QUOTA_PRODUCE, 99);
        set(&image, "u", "other", QUOTA_REQUEST, 99);
        for (int i = 0; i < 8; i++) {
            set(&image, levels[i][0], levels[i][1], subset >> i & 1 ? QUOTA_PRODUCE : QUOTA_FETCH,
                i + 1);
        }
        ck_assert(quota_rules_find(image.quotas, view_text("u"), view_text("c"), limits));
        int level = __builtin_ctz(subset);
        ck_assert_double_eq(limits[QUOTA_PRODUCE].rate, level + 1);
        ck_assert_double_eq(limits[QUOTA_FETCH].rate, __builtin_ctz(~subset) + 1);
        ck_assert_double_eq(limits[QUOTA_REQUEST].rate, 0);
        ck_assert_int_eq(limits[QUOTA_PRODUCE].is_per_user, level < 6);
        ck_assert_int_eq(limits[QUOTA_PRODUCE].is_per_client_id, level != 2 && level != 5);
        security_image_free(&image);
    }
}
END_TEST

static struct quota_account account_of(const struct quota_ledger *ledger, const char *user,
                                       struct view client_id, bool is_per_client_id)
{
    return quota_ledger_account(ledger, QUOTA_PRODUCE,
                                (struct quota_limit){1000, true, is_per_client_id}, view_text(user),
                                client_id);
}

static int32_t charge(struct quota_ledger *ledger, struct quota_account account, double amount)
{
    return quota_ledger_charge(ledger, &account, amount, QUOTA_PERMISSIVE, 1).throttle_ms;
}

START_TEST(clients_share_a_meter_only_if_their_entity_does_not_part_them)
{
    struct quota_ledger *ledger = quota_ledger_new(usual, usual, 7);
    ck_assert_int_eq(charge(ledger, account_of(ledger, "u", view_text("a"), false), 8000), 0);
    ck_assert_int_eq(charge(ledger, account_of(ledger, "u", view_text("b"), false), 8000), 6000);
    ck_assert_int_eq(charge(ledger, account_of(ledger, "v", view_text("b"), false), 8000), 0);
    ck_assert_int_eq(charge(ledger, account_of(ledger, "u", view_text("b"), true), 8000), 0);
    ck_assert_int_eq(charge(ledger, account_of(ledger, "u", VIEW_NULL, true), 8000), 0);
    quota_ledger_free(ledger);
}
END_TEST

START_TEST(many_client_ids_stay_within_the_bound_and_keep_an_active_meter)
{
    struct quota_ledger *ledger = quota_ledger_new(usual, usual, 7);
    struct quota_account active = account_of(ledger, "active", VIEW_EMPTY, true);
    charge(ledger, active, 11000);
    for (uint32_t i = 0; i < 3 * QUOTA_MAX_METERS; i++) {
        charge(ledger, account_of(ledger, "u", (struct view){(uint8_t *)&i, sizeof i}, true), 1);
        if (i % 1000 == 0) {
            ck_assert_int_eq(charge(ledger, active, 0), 1000);
        }
    }
    ck_assert_uint_eq(quota_ledger_count(ledger), QUOTA_MAX_METERS);
    quota_ledger_free(ledger);
}
END_TEST

static void *charge_often(void *ledger)
{
    for (int i = 0; i < 10000; i++) {
        charge(ledger, account_of(ledger, "u", VIEW_EMPTY, false), 1);
    }
    return NULL;
}

START_TEST(threads_share_one_quota)
{
    struct quota_ledger *ledger = quota_ledger_new(usual, usual, 7);
    pthread_t threads[4];
    for (int i = 0; i < 4; i++) {
        ck_assert_int_eq(pthread_create(&threads[i], NULL, charge_often, ledger), 0);
    }
    for (int i = 0; i < 4; i++) {
        pthread_join(threads[i], NULL);
    }
    ck_assert_int_eq(charge(ledger, account_of(ledger, "u", VIEW_EMPTY, false), 0), 30000);
    quota_ledger_free(ledger);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("quota");
    TCase *tests = tcase_create("quota");
    tcase_add_test(tests, the_throttle_time_brings_the_average_back_to_the_quota);
    tcase_add_test(tests, a_strict_meter_counts_only_what_it_admits);
    tcase_add_loop_test(tests, a_client_gets_its_rate_in_the_long_run, 0, 20);
    tcase_add_test(tests, a_bucket_admits_one_overdraft);
    tcase_add_test(tests, the_most_specific_entity_wins_for_each_key);
    tcase_add_test(tests, clients_share_a_meter_only_if_their_entity_does_not_part_them);
    tcase_add_test(tests, many_client_ids_stay_within_the_bound_and_keep_an_active_meter);
    tcase_add_test(tests, threads_share_one_quota);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
