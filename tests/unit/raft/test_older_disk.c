/* Elections in a group of two after one of them has returned from an older disk. */
#include "raft/raft.h"
#include "tests/unit/raft/node.h"

enum { TERM = 9, LAST_TERM = 3, LAST_INDEX = 20, NONCE = 77, MANY_TICKS = 500 };

static struct raft_config config_of(const struct raft_member members[2])
{
    struct raft_config config = node_config(members, 2);
    config.term = TERM;
    config.start_index = LAST_INDEX;
    config.start_term = LAST_TERM;
    return config;
}

static const struct {
    struct raft_grant grant;
    uint32_t own_nonce;
    uint32_t voter_nonce;
    bool may_have_lost;
} elections[] = {
    {{.holder = 2, .term = LAST_TERM + 1}, 0, NONCE, true},
    {{.holder = 1, .term = LAST_TERM + 1}, NONCE, 0, true},
    {{.holder = 2, .term = LAST_TERM + 1}, 0, 0, false},
    {{.holder = 2, .term = LAST_TERM}, 0, NONCE, false},
};

START_TEST(the_holder_of_a_grant_may_have_lost_what_it_committed_alone)
{
    static const struct raft_member members[] = {{1, RAFT_VOTER}, {2, RAFT_VOTER}};
    struct raft_config config = config_of(members);
    config.grant = elections[_i].grant;
    config.tail_nonce = elections[_i].own_nonce;
    struct raft_message reply = {.kind = RAFT_PRE_VOTE_REPLY,
                                 .from = 2,
                                 .term = TERM + 1,
                                 .accepted = true,
                                 .commit = elections[_i].voter_nonce};
    struct node node;
    node_open(&node, &config);
    node_start(&node);
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_CAMPAIGN});
    node_message(&node, reply);
    node_saved(&node, TERM + 1, 1);
    reply.kind = RAFT_VOTE_REPLY;
    node_message(&node, reply);
    ck_assert_int_eq(raft_role(node.raft), RAFT_LEADER);
    ck_assert_int_eq(raft_election_may_have_lost(node.raft), elections[_i].may_have_lost);
    node_close(&node);
}
END_TEST

/* The requests are of an old term, so they are all denied. */
START_TEST(a_sole_voter_waits_while_a_longer_log_asks_for_votes)
{
    static const struct raft_member members[] = {{1, RAFT_VOTER}, {2, RAFT_LEARNER}};
    const struct raft_config config = config_of(members);
    const bool is_longer = _i == 1;
    struct node node;
    node_open(&node, &config);
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_START, .hold = true});
    for (int tick = 0; tick < MANY_TICKS; tick++) {
        node_message(&node, (struct raft_message){.kind = RAFT_PRE_VOTE,
                                                  .from = 2,
                                                  .term = TERM - 1,
                                                  .log_term = LAST_TERM,
                                                  .index = LAST_INDEX + is_longer});
        node_tick(&node);
    }
    ck_assert_int_eq(raft_role(node.raft) == RAFT_FOLLOWER, is_longer);
    for (int tick = 0; tick < MANY_TICKS; tick++) {
        node_tick(&node);
    }
    ck_assert_int_eq(raft_role(node.raft), RAFT_CANDIDATE);
    node_close(&node);
}
END_TEST

static const struct {
    uint8_t learner_flags; /* in its own log */
    uint64_t learner_index;
    uint64_t learner_commit;
    bool may_lead;
} learners[] = {
    {RAFT_LEARNER, LAST_INDEX, LAST_INDEX, true},
    {RAFT_VOTER, LAST_INDEX, LAST_INDEX, true},
    {RAFT_LEARNER, LAST_INDEX + 1, LAST_INDEX, true},
    {RAFT_LEARNER, LAST_INDEX + 1, LAST_INDEX + 1, false},
    {RAFT_VOTER, LAST_INDEX + 1, LAST_INDEX, false},
};

static void start_learner(struct node *node, int row)
{
    const struct raft_member members[] = {{1, RAFT_VOTER}, {2, learners[row].learner_flags}};
    struct raft_config config = config_of(members);
    config.id = 2;
    config.term = LAST_TERM;
    config.start_index = learners[row].learner_commit;
    node_open(node, &config);
    if (learners[row].learner_index > config.start_index) {
        const struct raft_entry entry = {
            .index = learners[row].learner_index, .term = LAST_TERM, .kind = RAFT_ENTRY_NOOP};
        ck_assert_int_eq(raft_restore_entry(node->raft, &entry), STATUS_OK);
    }
    node_start(node);
}

START_TEST(a_sole_voter_that_may_lack_its_tail_needs_its_learner)
{
    static const struct raft_member members[] = {{1, RAFT_VOTER}, {2, RAFT_LEARNER}};
    struct raft_config config = config_of(members);
    config.tail_nonce = NONCE;
    struct node voter;
    struct node learner;
    node_open(&voter, &config);
    node_start(&voter);
    for (int tick = 0; tick < MANY_TICKS; tick++) {
        node_tick(&voter);
    }
    node_step(&voter, (struct raft_event){.kind = RAFT_EVENT_CAMPAIGN});
    ck_assert_int_eq(raft_role(voter.raft), RAFT_PRE_CANDIDATE);
    start_learner(&learner, _i);
    node_message(&learner, *node_sent(&voter, RAFT_PRE_VOTE, 2));
    node_message(&voter, *node_sent(&learner, RAFT_PRE_VOTE_REPLY, 1));
    ck_assert_int_eq(raft_role(voter.raft) == RAFT_CANDIDATE, learners[_i].may_lead);
    node_close(&voter);
    node_close(&learner);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("older_disk");
    TCase *tests = tcase_create("older_disk");
    tcase_add_loop_test(tests, the_holder_of_a_grant_may_have_lost_what_it_committed_alone, 0,
                        sizeof elections / sizeof *elections);
    tcase_add_loop_test(tests, a_sole_voter_waits_while_a_longer_log_asks_for_votes, 0, 2);
    tcase_add_loop_test(tests, a_sole_voter_that_may_lack_its_tail_needs_its_learner, 0,
                        sizeof learners / sizeof *learners);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
