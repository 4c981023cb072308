/* The choice of the replica that an unclean election makes the leader. */
#include "broker/api/grants/survivor.h"
#include "messages/errors.h"
#include "raft/raft.h"
#include "tests/unit/runner.h"

static struct peer_survey_response_member two_voters[] = {{1, RAFT_VOTER}, {2, RAFT_VOTER}};
static struct peer_survey_response_member one_voter[] = {{1, RAFT_VOTER}, {2, RAFT_LEARNER}};

static struct surveyed_replica replica(int32_t node, int64_t last_index,
                                       struct peer_survey_response_member *members)
{
    return (struct surveyed_replica){.node = node,
                                     .is_reachable = true,
                                     .state = {.can_vote = true,
                                               .last_term = 1,
                                               .last_index = last_index,
                                               .members = members,
                                               .members_count = 2}};
}

static struct surveyed_group chosen(struct surveyed_replica *replicas)
{
    static const struct partition_group place = {.replica_count = 2};
    struct surveyed_group group = {.place = &place, .replicas = replicas};
    survivor_choose(&group);
    return group;
}

START_TEST(a_majority_needs_no_unclean_election)
{
    struct surveyed_replica replicas[] = {replica(1, 5, two_voters), replica(2, 9, two_voters)};
    const struct surveyed_group group = chosen(replicas);
    ck_assert(group.has_majority);
    ck_assert_ptr_null(group.survivor);
}
END_TEST

/* Node 1 has returned from an older disk, and node 2 denies it the vote. */
START_TEST(a_learner_with_the_newer_log_is_no_part_of_a_majority)
{
    struct surveyed_replica replicas[] = {replica(1, 5, two_voters), replica(2, 9, one_voter)};
    const struct surveyed_group group = chosen(replicas);
    ck_assert(!group.has_majority);
    ck_assert_ptr_eq(group.survivor, &replicas[1]);
}
END_TEST

START_TEST(only_an_unreachable_replica_is_passed_over)
{
    struct surveyed_replica replicas[] = {replica(1, 5, two_voters), {.node = 2}};
    replicas[1].state.error_code = KAFKA_REPLICA_NOT_AVAILABLE;
    ck_assert_ptr_eq(chosen(replicas).survivor, &replicas[0]);
    replicas[1].is_reachable = true;
    ck_assert_ptr_null(chosen(replicas).survivor);
}
END_TEST

START_TEST(a_sole_voter_that_may_lack_its_tail_is_no_majority)
{
    struct surveyed_replica replicas[] = {replica(1, 5, one_voter), {.node = 2}};
    replicas[1].state.error_code = KAFKA_REPLICA_NOT_AVAILABLE;
    ck_assert(chosen(replicas).has_majority);
    replicas[0].state.lost_tail = true;
    ck_assert_ptr_eq(chosen(replicas).survivor, &replicas[0]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("survivor");
    TCase *tests = tcase_create("survivor");
    tcase_add_test(tests, a_majority_needs_no_unclean_election);
    tcase_add_test(tests, a_learner_with_the_newer_log_is_no_part_of_a_majority);
    tcase_add_test(tests, only_an_unreachable_replica_is_passed_over);
    tcase_add_test(tests, a_sole_voter_that_may_lack_its_tail_is_no_majority);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
