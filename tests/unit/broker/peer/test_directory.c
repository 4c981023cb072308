/* Everybody sees who leads a group; a group nobody told of has no leader. */
#include "broker/net/shard_map.h"
#include "broker/peer/directory.h"

#include <stdlib.h>

#include "tests/unit/runner.h"

START_TEST(leaders_are_as_last_told)
{
    struct directory *directory = calloc(1, sizeof *directory);
    uint64_t far = (uint64_t)DIRECTORY_PAGE_GROUPS * 7 + 3;
    ck_assert_int_eq(directory_get(directory, 5).leader, -1);
    directory_add(directory, 5);
    directory_add(directory, far);
    ck_assert_int_eq(directory_get(directory, 5).leader, -1);
    ck_assert_int_eq(directory_get(directory, 5).epoch, -1);
    directory_set(directory, 5, 1, 3);
    directory_set(directory, far, 2, 9);
    directory_set(directory, 5, -1, 4);
    ck_assert_int_eq(directory_get(directory, 5).leader, -1);
    ck_assert_int_eq(directory_get(directory, 5).epoch, 4);
    ck_assert_int_eq(directory_get(directory, far).leader, 2);
    ck_assert_int_eq(directory_get(directory, UINT64_MAX).leader, -1);
    directory_free(directory);
    free(directory);
}
END_TEST

START_TEST(what_another_node_says_holds_unless_it_is_old)
{
    struct directory *directory = calloc(1, sizeof *directory);
    ck_assert_uint_eq(directory_lag(directory, 2000), 0);
    directory_set_told(directory, 2000, 3, 0, 4); /* its page is made */
    ck_assert_int_eq(directory_get(directory, 2000).leader, 3);
    directory_set_told(directory, 2000, 2, 7, 5);
    directory_set_told(directory, 2000, 3, 6, 6);
    ck_assert_uint_eq(directory_lag(directory, 2000), 5);
    ck_assert_int_eq(directory_get(directory, 2000).leader, 2);
    ck_assert_int_eq(directory_get(directory, 2000).epoch, 7);
    directory_set(directory, 2000, -1, 8);
    ck_assert_uint_eq(directory_lag(directory, 2000), 5);
    directory_set_told(directory, 2000, 3, 8, 1); /* the leader of an epoch that is known already */
    ck_assert_int_eq(directory_get(directory, 2000).leader, 3);
    directory_free(directory);
    free(directory);
}
END_TEST

START_TEST(the_term_of_a_removed_replica_hides_no_leader)
{
    struct directory *directory = calloc(1, sizeof *directory);
    directory_forget_own_term(directory, 2000); /* a group that is not known */
    directory_set_told(directory, 2000, 2, 5, 0);
    directory_set(directory, 2000, -1, 100000018);
    directory_set_told(directory, 2000, 3, 6, 0);
    ck_assert_int_eq(directory_get(directory, 2000).leader, -1);
    directory_forget_own_term(directory, 2000);
    ck_assert_int_eq(directory_announced_leader(directory, 2000), 3);
    ck_assert_int_eq(directory_get(directory, 2000).epoch, 6);

    directory_set(directory, 2000, 1, 7); /* this node leads, and then leaves */
    directory_set(directory, 2000, -1, 9);
    directory_forget_own_term(directory, 2000);
    ck_assert_int_eq(directory_get(directory, 2000).leader, -1);
    ck_assert_int_eq(directory_get(directory, 2000).epoch, 7);
    directory_free(directory);
    free(directory);
}
END_TEST

START_TEST(who_leads_no_more_says_so_of_one_epoch)
{
    struct directory *directory = calloc(1, sizeof *directory);
    directory_set_ended(directory, 2000, 3, 7); /* a group that is not known */
    directory_set_told(directory, 2000, 3, 7, 5);
    directory_set_ended(directory, 2000, 3, 6);
    directory_set_ended(directory, 2000, 2, 7);
    ck_assert_int_eq(directory_get(directory, 2000).leader, 3);
    directory_set_ended(directory, 2000, 3, 7);
    ck_assert_int_eq(directory_get(directory, 2000).leader, -1);
    ck_assert_int_eq(directory_get(directory, 2000).epoch, 7);
    directory_set_told(directory, 2000, 2, 8, 5);
    directory_set_ended(directory, 2000, 3, 7);
    ck_assert_int_eq(directory_get(directory, 2000).leader, 2);
    directory_free(directory);
    free(directory);
}
END_TEST

START_TEST(what_a_node_leads_is_found)
{
    struct directory *directory = calloc(1, sizeof *directory);
    uint64_t last = (uint64_t)DIRECTORY_PAGE_GROUPS * DIRECTORY_TABLE_PAGES * DIRECTORY_TABLES - 1;
    ck_assert_uint_eq(directory_next_led(directory, 0, 0, 1, 3), DIRECTORY_NO_GROUP);
    directory_set_told(directory, 5, 3, 1, 0);
    directory_set_told(directory, 6, 2, 1, 0);
    directory_set_told(directory, 2000, 3, 1, 0);
    directory_set_told(directory, last, 3, 1, 0);
    ck_assert_uint_eq(directory_next_led(directory, 0, 0, 1, 3), 5);
    ck_assert_uint_eq(directory_next_led(directory, 5, 0, 1, 3), 5);
    ck_assert_uint_eq(directory_next_led(directory, 6, 0, 1, 3), 2000);
    ck_assert_uint_eq(directory_next_led(directory, 2001, 0, 1, 3), last);
    ck_assert_uint_eq(directory_next_led(directory, last + 1, 0, 1, 3), DIRECTORY_NO_GROUP);
    ck_assert_uint_eq(directory_next_led(directory, 0, 0, 1, 4), DIRECTORY_NO_GROUP);
    for (unsigned count = 2; count <= 64; count++) { /* also across missing pages and tables */
        unsigned shard = shard_map_of(last, count);
        ck_assert_uint_eq(directory_next_led(directory, 2001, shard, count, 3), last);
        ck_assert_uint_eq(directory_next_led(directory, 2001, (shard + 1) % count, count, 3),
                          DIRECTORY_NO_GROUP);
    }
    directory_free(directory);
    free(directory);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("directory");
    TCase *tests = tcase_create("directory");
    tcase_add_test(tests, leaders_are_as_last_told);
    tcase_add_test(tests, what_another_node_says_holds_unless_it_is_old);
    tcase_add_test(tests, the_term_of_a_removed_replica_hides_no_leader);
    tcase_add_test(tests, who_leads_no_more_says_so_of_one_epoch);
    tcase_add_test(tests, what_a_node_leads_is_found);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
