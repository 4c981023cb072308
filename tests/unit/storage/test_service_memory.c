/* The services' shared memory account: its limits, its minimums and the turns of large requests. */
#include <pthread.h>
#include <sched.h>

#include "io/service_memory.h"
#include "tests/unit/runner.h"

#define MIB ((size_t)1 << 20)

enum { WAIT_MS = 50000, ROUNDS = 200, THREADS = 9 };

static struct service_memory *account;
static const atomic_bool never = false;
static const atomic_bool always = true;

static void setup(void)
{
    account = service_memory_new(256 * MIB);
}

static void teardown(void)
{
    service_memory_unref(account);
}

static struct memory_pool *pool(enum memory_service service, enum memory_use use)
{
    return service_memory_pool(account, service, use);
}

static bool try(struct memory_reservation *reservation, size_t bytes)
{
    return memory_reserve(reservation, bytes, 0, &never);
}

START_TEST(a_service_that_is_alone_has_all_of_its_pools)
{
    static const enum memory_use uses[] = {MEMORY_STORED, MEMORY_CLIENTS, MEMORY_INPUT, MEMORY_WORK,
                                           MEMORY_OUTPUT, MEMORY_CACHE,   MEMORY_INDEX};
    for (size_t i = 0; i < sizeof uses / sizeof *uses; i++) {
        struct memory_pool *one = pool(MEMORY_MQTT, uses[i]);
        ck_assert_uint_eq(memory_pool_limit(one), one->max_bytes);
        memory_pool_add(one, one->max_bytes);
    }
    ck_assert_uint_eq(service_memory_used(account, MEMORY_MQTT), 152 * MIB);
}
END_TEST

START_TEST(limits_fall_to_their_minimum_and_recover)
{
    struct memory_pool *unsent = pool(MEMORY_REGISTRY, MEMORY_OUTPUT);
    size_t stored = 0;
    memory_pool_add(unsent, 10 * MIB);
    memory_pool_charge(pool(MEMORY_MQTT, MEMORY_STORED), &stored, 96 * MIB);
    ck_assert_uint_eq(memory_pool_limit(unsent), 32 * MIB);
    memory_pool_charge(pool(MEMORY_MQTT, MEMORY_STORED), &stored, 120 * MIB);
    ck_assert_uint_eq(memory_pool_limit(unsent), 8 * MIB);
    memory_pool_charge(pool(MEMORY_MQTT, MEMORY_STORED), &stored, 999 * MIB);
    ck_assert_uint_eq(memory_pool_limit(unsent), 2 * MIB);
    memory_pool_charge(pool(MEMORY_MQTT, MEMORY_STORED), &stored, 0);
    ck_assert_uint_eq(memory_pool_limit(unsent), 32 * MIB);
}
END_TEST

START_TEST(a_full_account_admits_small_requests_and_one_large_one)
{
    struct memory_reservation small[9];
    struct memory_reservation first = {account, MEMORY_REST_PROXY};
    struct memory_reservation second = {account, MEMORY_REGISTRY};
    memory_pool_add(pool(MEMORY_MQTT, MEMORY_STORED), 200 * MIB);
    ck_assert(try(&first, 64 * MIB) && !try(&second, 8 * MIB));
    for (int i = 0; i < 9; i++) {
        small[i] = (struct memory_reservation){account, MEMORY_REST_PROXY};
        ck_assert(try(&small[i], MIB));
    }
    ck_assert(!try(&small[8], MIB + 1));
    memory_release(&first);
    ck_assert(try(&first, 8 * MIB)); /* a request that has given up keeps no turn */
    memory_release(&first);
    ck_assert(try(&second, 64 * MIB) && !try(&first, 8 * MIB));
    memory_release(&first);
    memory_release(&second);
    for (int i = 0; i < 9; i++) {
        memory_release(&small[i]);
    }
    ck_assert_uint_eq(service_memory_used(account, MEMORY_REST_PROXY), 0);
}
END_TEST

START_TEST(each_service_runs_one_large_request_while_there_is_room)
{
    struct memory_reservation large[3];
    struct memory_reservation other_port = {account, MEMORY_HTTP_API};
    for (enum memory_service service = 0; service < 3; service++) {
        large[service] = (struct memory_reservation){account, service};
        ck_assert(try(&large[service], 64 * MIB));
    }
    ck_assert(!try(&other_port, 3 * MIB) && try(&other_port, 2 * MIB));
    ck_assert(!memory_reserve(&other_port, 3 * MIB, WAIT_MS, &always));
    memory_release(&other_port);
    for (int i = 0; i < 3; i++) {
        memory_release(&large[i]);
    }
}
END_TEST

static void *grow(void *argument)
{
    struct memory_reservation *reservation = argument;
    for (int round = 0; round < ROUNDS; round++) {
        for (size_t bytes = MIB; bytes <= 64 * MIB; bytes *= 4) {
            if (!memory_reserve(reservation, bytes, WAIT_MS, &never)) {
                return reservation;
            }
        }
        memory_release(reservation);
    }
    return NULL;
}

START_TEST(growing_requests_wait_and_do_not_deadlock)
{
    struct memory_reservation holder = {account, MEMORY_HTTP_API};
    struct memory_reservation reservations[THREADS];
    pthread_t threads[THREADS];
    memory_pool_add(pool(MEMORY_MQTT, MEMORY_STORED), 100 * MIB);
    ck_assert(try(&holder, 64 * MIB) && !service_memory_is_wanted(account, MEMORY_HTTP_API));
    for (int i = 0; i < THREADS; i++) {
        reservations[i] = (struct memory_reservation){account, (enum memory_service)(i % 3)};
        ck_assert_int_eq(pthread_create(&threads[i], NULL, grow, &reservations[i]), 0);
    }
    while (!service_memory_is_wanted(account, MEMORY_HTTP_API)) {
        sched_yield();
    }
    memory_release(&holder);
    for (int i = 0; i < THREADS; i++) {
        void *failed;
        pthread_join(threads[i], &failed);
        ck_assert_ptr_null(failed);
    }
    for (enum memory_service service = 0; service < 3; service++) {
        ck_assert_uint_eq(service_memory_used(account, service), 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("service_memory");
    TCase *tests = tcase_create("service_memory");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, a_service_that_is_alone_has_all_of_its_pools);
    tcase_add_test(tests, limits_fall_to_their_minimum_and_recover);
    tcase_add_test(tests, a_full_account_admits_small_requests_and_one_large_one);
    tcase_add_test(tests, each_service_runs_one_large_request_while_there_is_room);
    tcase_add_test(tests, growing_requests_wait_and_do_not_deadlock);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
