/* The leader's side: bounded pipelines, contiguous messages, votes of the disk, memory at rest. */
#include "raft/raft.h"

#include "tests/unit/raft/node.h"

static const struct raft_member three[] = {{1, RAFT_VOTER}, {2, RAFT_VOTER}, {3, RAFT_VOTER}};

static void answer(struct node *node, int32_t from, uint64_t index)
{
    node_message(node, (struct raft_message){.kind = RAFT_APPEND_REPLY,
                                             .from = from,
                                             .term = 1,
                                             .accepted = true,
                                             .index = index});
}

/* Leads term 1 of three with an empty log; both peers have answered. */
static void open_leader(struct node *node, const struct raft_limits *limits)
{
    struct raft_config config = node_config(three, 3);
    config.limits = limits;
    node_open(node, &config);
    node_start(node);
    node_step(node, (struct raft_event){.kind = RAFT_EVENT_CAMPAIGN});
    node_message(node, (struct raft_message){
                           .kind = RAFT_PRE_VOTE_REPLY, .from = 2, .term = 1, .accepted = true});
    node_saved(node, 1, 1);
    node_message(node, (struct raft_message){
                           .kind = RAFT_VOTE_REPLY, .from = 2, .term = 1, .accepted = true});
    ck_assert_int_eq(raft_role(node->raft), RAFT_LEADER);
    answer(node, 2, 0);
    answer(node, 3, 0);
}

START_TEST(pipeline_is_bounded_by_bytes_and_each_message_too)
{
    struct raft_limits limits = raft_limits_default;
    limits.message_bytes = 2 * (100 + sizeof(struct raft_entry));
    limits.inflight_bytes = 4 * (100 + sizeof(struct raft_entry));
    char text[101];
    memset(text, 'x', 100);
    text[100] = '\0';
    struct node node;
    open_leader(&node, &limits);
    int sent = 0;
    for (int i = 0; i < 10; i++) {
        node_propose(&node, text);
        sent += node_sent(&node, RAFT_APPEND, 2) != NULL ? 1 : 0;
    }
    ck_assert_int_eq(sent, 4);
    answer(&node, 2, 4);
    size_t messages = 0;
    for (size_t i = 0; i < node.actions.count; i++) {
        const struct raft_action *action = &node.actions.list[i];
        if (action->kind == RAFT_ACTION_SEND) {
            ck_assert_uint_eq(action->message.entry_count, 2);
            ck_assert_uint_eq(action->message.entries[0].index, 5 + 2 * messages);
            messages++;
        }
    }
    ck_assert_uint_eq(messages, 2);
    node_close(&node);
}
END_TEST

/* Commits and releases entries with node 3 alone. Returns how many were sent to node 2. */
static int commit_without_node_2(struct node *node, int count)
{
    int sent = 0;
    for (int i = 0; i < count; i++) {
        node_propose(node, "x");
        sent += node_sent(node, RAFT_APPEND, 2) != NULL ? 1 : 0;
        uint64_t last = raft_last_index(node->raft);
        node_persisted(node, 1, last);
        answer(node, 3, last);
        ck_assert_uint_eq(raft_release(node->raft, last), last);
    }
    return sent;
}

START_TEST(released_entries_count_as_in_flight_until_they_are_acknowledged)
{
    struct raft_limits limits = raft_limits_default;
    limits.inflight_bytes = 4 * (1 + sizeof(struct raft_entry));
    struct node node;
    open_leader(&node, &limits);
    ck_assert_int_eq(commit_without_node_2(&node, 4), 4);
    answer(&node, 2, 4);
    ck_assert_int_eq(commit_without_node_2(&node, 4), 4);
    answer(&node, 2, 7);
    ck_assert_int_eq(commit_without_node_2(&node, 10), 3);
    node_close(&node);
}
END_TEST

/* Whether the latest step sent entries first..last to the peer, in one message. */
static bool sends(const struct node *node, int32_t to, uint64_t first, uint64_t last)
{
    const struct raft_message *message = node_sent(node, RAFT_APPEND, to);
    return message != NULL && message->index + 1 == first &&
           message->index + message->entry_count == last;
}

static void commit_with(struct node *node, int32_t peer, uint64_t index)
{
    node_persisted(node, 1, index);
    answer(node, peer, index);
    ck_assert_uint_eq(raft_commit_index(node->raft), index);
}

static void propose_to_both(struct node *node, uint64_t index)
{
    node_propose(node, "a");
    ck_assert(sends(node, 2, index, index) && sends(node, 3, index, index));
}

/* A busy leader that has committed two entries with node 2; the third one waits for node 3. */
static void open_with_spare(struct node *node)
{
    static struct raft_limits limits;
    limits = raft_limits_default;
    limits.busy_commits = 2;
    limits.message_bytes = 8 * (1 + sizeof(struct raft_entry));
    open_leader(node, &limits);
    for (uint64_t index = 1; index <= 2; index++) {
        propose_to_both(node, index);
        commit_with(node, 2, index);
        answer(node, 3, index);
    }
    node_propose(node, "a");
    ck_assert(sends(node, 2, 3, 3) && node_sent(node, RAFT_APPEND, 3) == NULL);
    ck_assert_ptr_nonnull(node_find(node, RAFT_ACTION_LINGER, 0));
}

START_TEST(a_spare_gets_what_has_lingered_together)
{
    struct node node;
    open_with_spare(&node);
    commit_with(&node, 2, 3);
    node_propose(&node, "a");
    ck_assert_ptr_null(node_find(&node, RAFT_ACTION_LINGER, 0));
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_LINGERED});
    ck_assert(sends(&node, 3, 3, 4) && node_sent(&node, RAFT_APPEND, 2) == NULL);
    node_propose(&node, "a");
    ck_assert_ptr_nonnull(node_find(&node, RAFT_ACTION_LINGER, 0));
    node_close(&node);
}
END_TEST

START_TEST(half_a_message_does_not_linger)
{
    struct node node;
    open_with_spare(&node);
    for (int i = 4; i <= 6; i++) {
        node_propose(&node, "a");
    }
    ck_assert(sends(&node, 3, 3, 6));
    node_close(&node);
}
END_TEST

START_TEST(a_spare_takes_the_place_of_a_peer_that_falls_back)
{
    struct node node;
    open_with_spare(&node);
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_LINGERED});
    commit_with(&node, 3, 3);
    node_propose(&node, "a");
    ck_assert(sends(&node, 3, 4, 4) && node_sent(&node, RAFT_APPEND, 2) == NULL);
    node_close(&node);
}
END_TEST

START_TEST(nobody_is_a_spare_while_the_leaders_disk_is_behind)
{
    struct node node;
    open_with_spare(&node);
    answer(&node, 2, 3);
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_LINGERED});
    answer(&node, 3, 3);
    propose_to_both(&node, 4);
    node_close(&node);
}
END_TEST

START_TEST(all_begin_level_with_the_heartbeat_timer)
{
    struct node node;
    open_with_spare(&node);
    for (uint32_t i = 0; i < raft_limits_default.heartbeat_ticks; i++) {
        node_tick(&node);
    }
    ck_assert(sends(&node, 3, 3, 3));
    commit_with(&node, 2, 3);
    propose_to_both(&node, 4);
    node_close(&node);
}
END_TEST

static void propose_busily(struct node *node)
{
    static const struct slice empty;
    const struct raft_event event = {.kind = RAFT_EVENT_PROPOSE,
                                     .propose = {.payloads = &empty, .count = 1, .is_busy = true}};
    node_step(node, event);
}

/* A quiet group of a busy caller, whose second entry waits for node 3. */
static void open_among_busy(struct node *node)
{
    static struct raft_limits limits;
    limits = raft_limits_default;
    limits.busy_commits = 4;
    open_leader(node, &limits);
    propose_busily(node);
    commit_with(node, 2, 1);
    answer(node, 3, 1);
    propose_busily(node);
    ck_assert(sends(node, 2, 2, 2) && node_sent(node, RAFT_APPEND, 3) == NULL);
    ck_assert(raft_lingers(node->raft));
}

START_TEST(a_committed_entry_of_a_busy_caller_waits_for_the_tick)
{
    struct node node;
    open_among_busy(&node);
    commit_with(&node, 2, 2);
    ck_assert(!raft_lingers(node.raft));
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_LINGERED});
    ck_assert_ptr_null(node_sent(&node, RAFT_APPEND, 3));
    node_tick(&node);
    ck_assert(sends(&node, 3, 2, 2));
    node_close(&node);
}
END_TEST

START_TEST(a_late_commit_of_a_busy_caller_waits_only_for_the_linger)
{
    struct node node;
    open_among_busy(&node);
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_LINGERED});
    ck_assert(sends(&node, 3, 2, 2));
    node_close(&node);
}
END_TEST

START_TEST(the_spares_of_a_busy_caller_are_chosen_again_now_and_then)
{
    struct node node;
    int level_rounds = 0;
    open_among_busy(&node);
    for (uint64_t index = 2; index < 2 + 32; index++) {
        commit_with(&node, 2, index);
        for (uint32_t i = 0; i < raft_limits_default.heartbeat_ticks; i++) {
            node_tick(&node);
        }
        answer(&node, 3, index);
        propose_busily(&node);
        level_rounds += sends(&node, 3, index + 1, index + 1);
    }
    ck_assert_int_eq(level_rounds, 2);
    node_close(&node);
}
END_TEST

static const struct raft_member without_two[] = {{1, RAFT_VOTER}, {3, RAFT_VOTER}};
static const struct slice nothing;
static const struct raft_event needs_three[] = {
    {.kind = RAFT_EVENT_PEER_LOST, .node = 2},
    {.kind = RAFT_EVENT_TRANSFER, .node = 3},
    {.kind = RAFT_EVENT_CHANGE_MEMBERS, .change = {without_two, 2}},
    {.kind = RAFT_EVENT_PROPOSE, .propose = {.payloads = &nothing, .count = 1, .at_once = true}},
};

START_TEST(a_spare_that_is_needed_gets_everything_at_once)
{
    struct node node;
    open_with_spare(&node);
    node_step(&node, needs_three[_i]);
    ck_assert(sends(&node, 3, 3, raft_last_index(node.raft)));
    node_close(&node);
}
END_TEST

START_TEST(entries_of_all_messages_stay_valid_while_the_list_grows)
{
    struct node node;
    open_leader(&node, NULL);
    raft_actions_clear(&node.actions);
    for (int i = 0; i < 200; i++) {
        struct block *block = block_copy(VIEW_LITERAL("abc"));
        struct slice payload = slice_of(block, 0, 3);
        struct raft_event event = {.kind = RAFT_EVENT_PROPOSE};
        event.propose.payloads = &payload;
        event.propose.count = 1;
        ck_assert_int_eq(raft_step(node.raft, &event, &node.actions), RAFT_OK);
        block_unref(block);
    }
    uint64_t next[4] = {0, 0, 1, 1};
    for (size_t i = 0; i < node.actions.count; i++) {
        const struct raft_action *action = &node.actions.list[i];
        for (size_t k = 0; action->kind == RAFT_ACTION_SEND && k < action->message.entry_count;
             k++) {
            const struct raft_entry *entry = &action->message.entries[k];
            ck_assert_uint_eq(entry->index, next[action->message.to]++);
            ck_assert(view_is(slice_view(entry->payload), "abc"));
        }
    }
    ck_assert_uint_eq(next[2], 201);
    ck_assert_uint_eq(next[3], 201);
    node_close(&node);
}
END_TEST

START_TEST(majority_without_the_leaders_own_disk_commits)
{
    struct node node;
    open_leader(&node, NULL);
    node_propose(&node, "a");
    answer(&node, 2, 1);
    ck_assert_uint_eq(raft_commit_index(node.raft), 0);
    answer(&node, 3, 1);
    ck_assert_uint_eq(raft_commit_index(node.raft), 1);
    ck_assert_uint_eq(raft_durable_index(node.raft), 0);
    ck_assert_uint_eq(raft_release(node.raft, 1), 0); /* not on this disk yet */
    node_close(&node);
}
END_TEST

START_TEST(answers_that_cannot_be_are_ignored)
{
    struct node node;
    open_leader(&node, NULL);
    node_propose(&node, "a");
    answer(&node, 2, 99);
    answer(&node, 7, 1);
    struct raft_peer_info info;
    ck_assert(raft_peer_info(node.raft, 2, &info));
    ck_assert_uint_eq(info.match_index, 0);
    ck_assert(!raft_peer_info(node.raft, 7, &info));
    node_message(&node, (struct raft_message){.kind = RAFT_HEARTBEAT_REPLY,
                                              .from = 2,
                                              .term = 1,
                                              .index = 1,
                                              .hint_index = 5,
                                              .round = 0});
    ck_assert(raft_peer_info(node.raft, 2, &info));
    ck_assert_uint_eq(info.match_index, 0);
    node_close(&node);
}
END_TEST

START_TEST(a_leader_knows_who_may_not_vote)
{
    struct node node;
    struct raft_peer_info info;
    struct raft_message reply = {
        .kind = RAFT_APPEND_REPLY, .accepted = true, .from = 2, .term = 1, .withdrawn = true};
    open_leader(&node, NULL);
    node_message(&node, reply);
    ck_assert(raft_peer_info(node.raft, 2, &info) && info.withdrawn);
    reply = (struct raft_message){.kind = RAFT_HEARTBEAT_REPLY, .from = 2, .term = 1};
    node_message(&node, reply);
    ck_assert(raft_peer_info(node.raft, 2, &info) && !info.withdrawn);
    node_close(&node);
}
END_TEST

START_TEST(eager_commit_tells_idle_peers_at_once)
{
    struct raft_limits limits = raft_limits_default;
    limits.eager_commit = true;
    struct node node;
    open_leader(&node, &limits);
    node_propose(&node, "a");
    node_persisted(&node, 1, 1);
    answer(&node, 2, 1);
    const struct raft_message *told = node_sent(&node, RAFT_APPEND, 2);
    ck_assert_ptr_nonnull(told);
    ck_assert_uint_eq(told->commit, 1);
    ck_assert_uint_eq(told->entry_count, 0);
    ck_assert_ptr_null(node_sent(&node, RAFT_APPEND, 3)); /* it is still taking the entry */
    answer(&node, 3, 1);
    ck_assert_ptr_nonnull(node_sent(&node, RAFT_APPEND, 3));
    node_close(&node);
}
END_TEST

START_TEST(follower_at_rest_is_small)
{
    struct raft_config config = node_config(three, 3);
    struct node node;
    node_open(&node, &config);
    node_start(&node);
    ck_assert_uint_lt(raft_memory_bytes(node.raft), 500);
    node_close(&node);
    open_leader(&node, NULL);
    ck_assert_uint_lt(raft_memory_bytes(node.raft), 700);
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_WITHDRAW});
    ck_assert_uint_lt(raft_memory_bytes(node.raft), 500);
    node_close(&node);
}
END_TEST

START_TEST(a_transfer_finds_a_voter_right_after_the_quorum_check)
{
    struct node node;
    open_leader(&node, NULL);
    for (uint32_t i = 0; i < raft_limits_default.election_ticks; i++) {
        node_propose(&node, "a");
        node_tick(&node);
    }
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_TRANSFER, .node = RAFT_NO_NODE});
    ck_assert_int_eq(node.result, RAFT_OK);
    node_close(&node);
}
END_TEST

START_TEST(a_dropped_append_is_resent_when_the_follower_is_no_longer_busy)
{
    struct node node;
    open_leader(&node, &raft_limits_default);
    node_propose(&node, "dropped");
    for (int round = 0; round < 3; round++) {
        do {
            node_tick(&node);
        } while (node_sent(&node, RAFT_HEARTBEAT, 2) == NULL);
        struct raft_message reply = {.kind = RAFT_HEARTBEAT_REPLY, .from = 2, .term = 1};
        reply.round = node_sent(&node, RAFT_HEARTBEAT, 2)->round;
        reply.busy = round < 2;
        node_message(&node, reply);
        ck_assert_int_eq(node_sent(&node, RAFT_APPEND, 2) == NULL, reply.busy);
    }
    node_close(&node);
}
END_TEST

/* Ticks until a heartbeat goes to node 2, and returns its reply. */
static struct raft_message heartbeat_reply(struct node *node)
{
    do {
        node_tick(node);
    } while (node_sent(node, RAFT_HEARTBEAT, 2) == NULL);
    return (struct raft_message){.kind = RAFT_HEARTBEAT_REPLY,
                                 .from = 2,
                                 .term = 1,
                                 .round = node_sent(node, RAFT_HEARTBEAT, 2)->round};
}

START_TEST(an_append_that_a_heartbeat_has_overtaken_is_resent_only_if_it_is_lost)
{
    struct node node;
    open_leader(&node, &raft_limits_default);
    node_propose(&node, "slow");
    ck_assert(node_sent(&node, RAFT_APPEND, 2)->is_first);
    node_message(&node, heartbeat_reply(&node));
    const struct raft_message *check = node_sent(&node, RAFT_APPEND, 2);
    ck_assert(check->entry_count == 0 && check->index == 1 && !check->is_first);
    node_message(&node, heartbeat_reply(&node));
    ck_assert_ptr_null(node_sent(&node, RAFT_APPEND, 2));
    node_message(&node, (struct raft_message){
                            .kind = RAFT_APPEND_REPLY, .from = 2, .term = 1, .index = 1});
    ck_assert_uint_eq(node_sent(&node, RAFT_APPEND, 2)->entry_count, 1);
    node_close(&node);
}
END_TEST

static bool has_room(void *context, int32_t node, uint64_t bytes, bool is_first)
{
    ck_assert(bytes > 0 && is_first);
    return node == *(int32_t *)context;
}

START_TEST(entries_wait_in_the_window_until_their_link_has_room)
{
    struct node node;
    int32_t ready = RAFT_NO_NODE;
    open_leader(&node, &raft_limits_default);
    node.actions.has_room = has_room;
    node.actions.context = &ready;
    node_propose(&node, "one");
    node_propose(&node, "two");
    ck_assert_ptr_null(node_find(&node, RAFT_ACTION_SEND, 0));
    ck_assert(raft_has_unsent(node.raft, 0) && !raft_has_unsent(node.raft, 1000));
    ready = 3;
    node_step(&node, (struct raft_event){.kind = RAFT_EVENT_PEER_READY, .node = 3});
    ck_assert_uint_eq(node_sent(&node, RAFT_APPEND, 3)->entry_count, 2);
    ck_assert_ptr_null(node_sent(&node, RAFT_APPEND, 2));
    ck_assert(!raft_has_unsent(node.raft, 0));
    node_close(&node);
}
END_TEST

START_TEST(a_follower_that_a_late_message_has_woken_is_quiesced_again)
{
    struct node node;
    struct raft_limits limits = raft_limits_default;
    limits.hibernate_ticks = 1;
    open_leader(&node, &limits);
    struct raft_message reply = heartbeat_reply(&node);
    reply.sleep = true;
    for (reply.from = 2; reply.from <= 3; reply.from++) {
        node_message(&node, reply);
    }
    ck_assert(!raft_needs_ticks(node.raft));
    node_message(&node, (struct raft_message){.kind = _i ? RAFT_APPEND_REPLY : RAFT_HEARTBEAT_REPLY,
                                              .accepted = true,
                                              .from = 2,
                                              .term = 1});
    ck_assert(raft_needs_ticks(node.raft));
    heartbeat_reply(&node);
    ck_assert(node_sent(&node, RAFT_HEARTBEAT, 2)->sleep);
    node_close(&node);
}
END_TEST

static bool needs_snapshot(const struct node *node)
{
    return node_find(node, RAFT_ACTION_SNAPSHOT_NEEDED, 0) != NULL;
}

/* Node 4 rejects the leader's probe after `probe`, and has the entries up to `last`. */
static void reject_probe(struct node *node, uint64_t probe, uint64_t last)
{
    node_message(node, (struct raft_message){.kind = RAFT_APPEND_REPLY,
                                             .from = 4,
                                             .term = 1,
                                             .index = probe,
                                             .hint_index = last,
                                             .log_term = 1});
}

static void learner_heartbeat(struct node *node)
{
    node_message(node, (struct raft_message){.kind = RAFT_HEARTBEAT_REPLY, .from = 4, .term = 1});
}

/* Ten entries, of which six are committed, and then the entry that adds node 4 as a learner. The
 * limit covers the entries from 9 on. */
static void add_learner(struct node *node, struct raft_limits *limits)
{
    static const struct raft_member four[] = {
        {1, RAFT_VOTER}, {2, RAFT_VOTER}, {3, RAFT_VOTER}, {4, RAFT_LEARNER}};
    char text[101] = {0};
    memset(text, 'x', 100);
    *limits = raft_limits_default;
    limits->learner_bytes = 3 * (100 + sizeof(struct raft_entry));
    open_leader(node, limits);
    for (int i = 0; i < 10; i++) {
        node_propose(node, text);
    }
    answer(node, 2, 6);
    answer(node, 3, 6);
    struct raft_event event = {.kind = RAFT_EVENT_CHANGE_MEMBERS};
    event.change.members = four;
    event.change.count = 4;
    node_step(node, event);
    node_persisted(node, 1, 11);
    ck_assert_ptr_nonnull(node_sent(node, RAFT_APPEND, 4));
}

START_TEST(a_learner_within_the_limit_gets_entries)
{
    struct raft_limits limits;
    struct node node;
    add_learner(&node, &limits);
    reject_probe(&node, 10, 8);
    ck_assert_uint_eq(node_sent(&node, RAFT_APPEND, 4)->entry_count, 3);
    node_close(&node);
}
END_TEST

START_TEST(a_learner_beyond_the_limit_needs_a_snapshot_that_reaches_it)
{
    struct raft_limits limits;
    struct node node;
    add_learner(&node, &limits);
    reject_probe(&node, 10, 7);
    ck_assert(!needs_snapshot(&node) && node_sent(&node, RAFT_APPEND, 4) == NULL);
    answer(&node, 2, 8);
    learner_heartbeat(&node);
    ck_assert(needs_snapshot(&node));
    learner_heartbeat(&node);
    ck_assert(!needs_snapshot(&node) && node_sent(&node, RAFT_APPEND, 4) == NULL);
    struct raft_event done = {.kind = RAFT_EVENT_SNAPSHOT_DONE};
    done.snapshot.node = 4;
    done.snapshot.index = 8;
    node_step(&node, done);
    ck_assert_uint_eq(node_sent(&node, RAFT_APPEND, 4)->entry_count, 3);
    node_close(&node);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replication");
    TCase *tests = tcase_create("replication");
    tcase_add_test(tests, pipeline_is_bounded_by_bytes_and_each_message_too);
    tcase_add_test(tests, released_entries_count_as_in_flight_until_they_are_acknowledged);
    tcase_add_test(tests, a_spare_gets_what_has_lingered_together);
    tcase_add_test(tests, half_a_message_does_not_linger);
    tcase_add_test(tests, a_spare_takes_the_place_of_a_peer_that_falls_back);
    tcase_add_test(tests, nobody_is_a_spare_while_the_leaders_disk_is_behind);
    tcase_add_test(tests, all_begin_level_with_the_heartbeat_timer);
    tcase_add_test(tests, a_committed_entry_of_a_busy_caller_waits_for_the_tick);
    tcase_add_test(tests, a_late_commit_of_a_busy_caller_waits_only_for_the_linger);
    tcase_add_test(tests, the_spares_of_a_busy_caller_are_chosen_again_now_and_then);
    tcase_add_loop_test(tests, a_spare_that_is_needed_gets_everything_at_once, 0,
                        sizeof needs_three / sizeof *needs_three);
    tcase_add_test(tests, entries_of_all_messages_stay_valid_while_the_list_grows);
    tcase_add_test(tests, majority_without_the_leaders_own_disk_commits);
    tcase_add_test(tests, answers_that_cannot_be_are_ignored);
    tcase_add_test(tests, a_leader_knows_who_may_not_vote);
    tcase_add_test(tests, eager_commit_tells_idle_peers_at_once);
    tcase_add_test(tests, follower_at_rest_is_small);
    tcase_add_test(tests, a_transfer_finds_a_voter_right_after_the_quorum_check);
    tcase_add_test(tests, a_dropped_append_is_resent_when_the_follower_is_no_longer_busy);
    tcase_add_test(tests, an_append_that_a_heartbeat_has_overtaken_is_resent_only_if_it_is_lost);
    tcase_add_test(tests, entries_wait_in_the_window_until_their_link_has_room);
    tcase_add_loop_test(tests, a_follower_that_a_late_message_has_woken_is_quiesced_again, 0, 2);
    tcase_add_test(tests, a_learner_within_the_limit_gets_entries);
    tcase_add_test(tests, a_learner_beyond_the_limit_needs_a_snapshot_that_reaches_it);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
