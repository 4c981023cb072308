/* A node lives from the first thing that comes from it until it is silent for too long or its last
 * connection broke; every shard is told once, and once when it is there. */
#include "broker/peer/liveness.h"

#include <stdlib.h>

#include "broker/peer/peers.h"
#include "broker/replica/core/shard_replicas.h"
#include "server/broker.h"
#include "tests/unit/runner.h"

enum { SHARDS = 2, SILENT_MS = 500 };

static struct broker *open_world(void)
{
    struct server *server = calloc(1, sizeof *server);
    struct broker *broker = &server->node;
    server_wire(server);
    broker->node_id = 1;
    liveness_init(broker->liveness, SILENT_MS);
    broker->shard_count = SHARDS;
    broker->shards = calloc(SHARDS, sizeof *broker->shards);
    for (int i = 0; i < SHARDS; i++) {
        broker->shards[i].number = i;
        broker->shards[i].broker = broker;
    }
    return broker;
}

/* How many shards were told since the last time. */
static int told(struct broker *broker)
{
    int count = 0;
    for (int i = 0; i < SHARDS; i++) {
        struct mail *mail = mailbox_drain(&broker->shards[i].mailbox);
        while (mail != NULL) {
            struct mail *next = mail->next;
            mail->run(&broker->shards[i], mail);
            count++;
            mail = next;
        }
    }
    return count;
}

static void close_world(struct broker *broker)
{
    ck_assert_int_eq(told(broker), 0);
    free(broker->shards);
    free(server_of(broker));
}

START_TEST(each_node_has_one_place)
{
    struct broker *broker = open_world();
    ck_assert_ptr_null(liveness_find(broker->liveness, 0));
    ck_assert_ptr_null(liveness_find(broker->liveness, -1));
    ck_assert_ptr_null(liveness_find(broker->liveness, INT32_MAX));
    struct liveness_node *zero = liveness_add(broker->liveness, 0);
    struct liveness_node *seven = liveness_add(broker->liveness, 7);
    ck_assert_ptr_eq(liveness_add(broker->liveness, 0), zero);
    ck_assert_ptr_eq(liveness_find(broker->liveness, 7), seven);
    ck_assert_ptr_ne(zero, seven);
    ck_assert_int_eq(liveness_id(zero), 0);
    ck_assert_int_eq(liveness_id(seven), 7);
    for (int i = 2; i < LIVENESS_NODES; i++) {
        ck_assert_ptr_nonnull(liveness_add(broker->liveness, 1000 + i));
    }
    ck_assert_ptr_null(liveness_add(broker->liveness, 5000));
    ck_assert_ptr_null(liveness_find(broker->liveness, 5000));
    close_world(broker);
}
END_TEST

START_TEST(silence_is_told_once)
{
    struct broker *broker = open_world();
    struct liveness_node *node = liveness_add(broker->liveness, 2);
    ck_assert(!liveness_is_alive(node, 1000));
    liveness_check(broker, 100000);
    ck_assert_int_eq(told(broker), 0); /* it was never there */
    liveness_heard(node, 1000);
    ck_assert(liveness_is_alive(node, 1000 + SILENT_MS));
    ck_assert(liveness_is_alive(node, 900)); /* seen by a thread that is behind */
    liveness_check(broker, 1000 + SILENT_MS);
    ck_assert_int_eq(told(broker), SHARDS); /* that it is there */
    liveness_check(broker, 1000 + SILENT_MS);
    ck_assert_int_eq(told(broker), 0);
    ck_assert(!liveness_is_alive(node, 1001 + SILENT_MS));
    liveness_check(broker, 1001 + SILENT_MS);
    ck_assert_int_eq(told(broker), SHARDS);
    liveness_check(broker, 9000);
    ck_assert_int_eq(told(broker), 0);
    liveness_heard(node, 9000);
    ck_assert(liveness_is_alive(node, 9000));
    liveness_check(broker, 20000);
    ck_assert_int_eq(told(broker), SHARDS);
    close_world(broker);
}
END_TEST

/* The nodes time out together, and are heard again after `away_ms`. Returns the time. */
static uint64_t time_out(struct broker *broker, uint64_t now_ms, uint64_t away_ms, uint8_t process)
{
    now_ms += broker->liveness->timeout_ms;
    liveness_check(broker, now_ms);
    ck_assert(liveness_is_alive(liveness_find(broker->liveness, 2), now_ms));
    liveness_check(broker, ++now_ms);
    ck_assert(!liveness_is_alive(liveness_find(broker->liveness, 2), now_ms));
    now_ms += away_ms;
    for (int32_t id = 2; id <= 3; id++) {
        ck_assert(liveness_join(broker, liveness_add(broker->liveness, id),
                                (struct uuid){{process}}, now_ms));
    }
    liveness_check(broker, now_ms);
    told(broker);
    return now_ms;
}

START_TEST(repeated_false_alarms_raise_the_timeout_for_a_while)
{
    struct broker *broker = open_world();
    uint64_t now_ms = 1000;
    for (int32_t id = 2; id <= 3; id++) {
        ck_assert(liveness_join(broker, liveness_add(broker->liveness, id), (struct uuid){{1}},
                                now_ms));
    }
    for (uint8_t process = 2; process <= 4; process++) { /* restarts and outages are real */
        now_ms = time_out(broker, now_ms, 100, process);
        now_ms = time_out(broker, now_ms, LIVENESS_GONE_MS, process);
    }
    static const uint32_t raised_ms[] = {SILENT_MS, 1000, 2000, 4000, 4000};
    for (size_t i = 0; i < sizeof raised_ms / sizeof *raised_ms; i++) {
        now_ms = time_out(broker, now_ms, 100, 4);
        ck_assert_uint_eq(broker->liveness->timeout_ms, raised_ms[i]);
    }
    for (uint32_t timeout_ms = 4000; timeout_ms > SILENT_MS; timeout_ms /= 2) {
        now_ms += FALSE_ALARMS_CALM_MS;
        liveness_check(broker, now_ms - 1);
        ck_assert_uint_eq(broker->liveness->timeout_ms, timeout_ms);
        liveness_check(broker, now_ms);
        ck_assert_uint_eq(broker->liveness->timeout_ms, timeout_ms / 2);
    }
    told(broker);
    close_world(broker);
}
END_TEST

START_TEST(a_full_table_forgets_the_node_that_is_dead_longest)
{
    struct broker *broker = open_world();
    struct liveness *liveness = broker->liveness;
    const struct uuid process = {{1}};
    for (int32_t id = 0; id < LIVENESS_NODES; id++) { /* all with the same hint */
        struct liveness_node *node = liveness_add(liveness, id * LIVENESS_HINTS);
        ck_assert(liveness_join(broker, node, process, 10 + (uint64_t)id));
        liveness_set_max_format_level(liveness, id * LIVENESS_HINTS, 7);
        liveness_is_controller(liveness, node, process);
        node->added_ms = 0;
    }
    ck_assert_ptr_null(liveness_add(liveness, 5));
    liveness_left(broker, &liveness->nodes[9]);
    liveness_left(broker, &liveness->nodes[4]);
    ck_assert_int_eq(told(broker), 2 * SHARDS);
    ck_assert_ptr_eq(liveness_add(liveness, 5), &liveness->nodes[4]);
    ck_assert_ptr_null(liveness_find(liveness, 4 * LIVENESS_HINTS));
    ck_assert_int_eq(liveness_max_format_level(liveness_find(liveness, 5)), 0);
    ck_assert(uuid_is_zero(liveness_controller(liveness, 5)));
    ck_assert(!liveness_knows_process(liveness, 5, process));
    ck_assert_ptr_eq(liveness_add(liveness, 6), &liveness->nodes[9]);
    ck_assert_ptr_null(liveness_add(liveness, 7)); /* 5 and 6 may be about to join */
    ck_assert_ptr_eq(liveness_find(liveness, 10 * LIVENESS_HINTS), &liveness->nodes[10]);
    close_world(broker);
}
END_TEST

START_TEST(gone_is_who_is_lost_for_long)
{
    struct broker *broker = open_world();
    struct liveness_node *node = liveness_add(broker->liveness, 2);
    ck_assert(liveness_is_dead(liveness_find(broker->liveness, 3), 0));
    ck_assert(liveness_is_dead(node, LIVENESS_GONE_MS + 1));
    liveness_heard(node, 1000);
    ck_assert(!liveness_is_dead(node, 100000)); /* not seen to be lost */
    liveness_check(broker, 100000);
    ck_assert(!liveness_is_dead(node, 1000 + LIVENESS_GONE_MS));
    ck_assert(liveness_is_dead(node, 1001 + LIVENESS_GONE_MS));
    ck_assert_int_eq(told(broker), SHARDS);
    liveness_heard(node, 200000);
    ck_assert(!liveness_is_dead(node, 200000));
    liveness_check(broker, 200000);
    ck_assert_int_eq(told(broker), SHARDS); /* those who rested without it wake */
    close_world(broker);
}
END_TEST

START_TEST(the_last_connection_decides)
{
    struct broker *broker = open_world();
    struct liveness_node *node = liveness_add(broker->liveness, 2);
    struct uuid first = {.bytes = {1}};
    struct uuid second = {.bytes = {2}};
    ck_assert(liveness_join(broker, node, first, 10));
    ck_assert(liveness_join(broker, node, first, 10));
    liveness_left(broker, node);
    ck_assert_int_eq(told(broker), 0);
    ck_assert(liveness_is_alive(node, 11));
    liveness_left(broker, node);
    ck_assert_int_eq(told(broker), SHARDS);
    ck_assert(!liveness_is_alive(node, 11));
    ck_assert(liveness_join(broker, node, second, 12));
    ck_assert(liveness_is_alive(node, 12));
    atomic_store(&broker->stopping, true);
    liveness_left(broker, node);
    ck_assert_int_eq(told(broker), 0); /* nobody is left who would care */
    close_world(broker);
}
END_TEST

START_TEST(controllers_are_known_for_a_while)
{
    struct broker *broker = open_world();
    struct liveness *liveness = broker->liveness;
    struct uuid directory = {.bytes = {7}};
    int32_t nodes[LIVENESS_NODES];
    for (int32_t id = 2; id <= 3; id++) {
        struct liveness_node *node = liveness_add(liveness, id);
        ck_assert(liveness_join(broker, node, (struct uuid){.bytes = {1}}, 1000));
        liveness_is_controller(liveness, node, id == 3 ? directory : (struct uuid){0});
    }
    ck_assert(uuid_is_zero(liveness_controller(liveness, 2)));
    ck_assert(uuid_equal(liveness_controller(liveness, 3), directory));
    ck_assert(uuid_is_zero(liveness_controller(liveness, 4)));
    ck_assert_int_eq(liveness_controllers(liveness, 1000 + LIVENESS_LEFT_MS, nodes), 1);
    ck_assert_int_eq(nodes[0], 3);
    ck_assert_int_eq(liveness_controllers(liveness, 1001 + LIVENESS_LEFT_MS, nodes), 0);
    liveness_forget_controller(liveness, 3);
    liveness_forget_controller(liveness, 4);
    ck_assert_int_eq(liveness_controllers(liveness, 1000, nodes), 0);
    close_world(broker);
}
END_TEST

START_TEST(two_processes_cannot_be_one_node)
{
    struct broker *broker = open_world();
    struct liveness_node *node = liveness_add(broker->liveness, 2);
    struct uuid first = {.bytes = {1}};
    struct uuid second = {.bytes = {2}};
    ck_assert(liveness_join(broker, node, first, 10));
    ck_assert(!liveness_join(broker, node, second, 10));
    ck_assert(liveness_join(broker, node, first, 20));
    ck_assert_int_eq(told(broker), 0);
    /* The first was cut off, though its connections are not closed yet. */
    ck_assert(liveness_join(broker, node, second, 21 + SILENT_MS));
    ck_assert(!liveness_join(broker, node, first, 21 + SILENT_MS));
    ck_assert_int_eq(told(broker), SHARDS); /* that the first is lost */
    close_world(broker);
}
END_TEST

START_TEST(a_process_is_known_since_it_was_met)
{
    struct broker *broker = open_world();
    struct liveness_node *node = liveness_add(broker->liveness, 2);
    struct uuid first = {.bytes = {1}};
    struct uuid second = {.bytes = {2}};
    ck_assert_uint_eq(liveness_known_ms(node, 5), 0);
    ck_assert(liveness_join(broker, node, first, 10));
    ck_assert(liveness_join(broker, node, first, 60));
    ck_assert_uint_eq(liveness_known_ms(node, 110), 100);
    ck_assert_uint_eq(liveness_known_ms(node, 61 + SILENT_MS), 0);
    ck_assert(liveness_join(broker, node, second, 2000));
    ck_assert_uint_eq(liveness_known_ms(node, 2010), 10);
    ck_assert_int_eq(told(broker), SHARDS); /* that the first is lost */
    close_world(broker);
}
END_TEST

START_TEST(this_node_lives)
{
    struct broker *broker = open_world();
    ck_assert(peers_is_alive(broker, 1));
    ck_assert(!peers_is_alive(broker, 2));
    ck_assert(!peers_is_alive(broker, -1));
    ck_assert(!peers_any(broker));
    close_world(broker);
}
END_TEST

/* However quickly it comes: what the process before held is gone. */
START_TEST(another_process_of_a_node_means_that_it_was_lost)
{
    struct broker *broker = open_world();
    struct liveness_node *node = liveness_add(broker->liveness, 2);
    const struct uuid first = {{1}};
    const struct uuid second = {{2}};
    liveness_heard(node, 10);
    liveness_told(broker, 2, first, true);
    liveness_told(broker, 2, first, true);
    ck_assert_int_eq(told(broker), 0);
    liveness_told(broker, 2, second, true);
    ck_assert_int_eq(told(broker), SHARDS);
    ck_assert(liveness_join(broker, node, second, 11));
    ck_assert(liveness_is_alive(node, 11));
    close_world(broker);
}
END_TEST

/* The new process's first connection keeps the node alive, so no timeout would end the lockout. */
START_TEST(a_late_hello_of_a_dead_process_does_not_lock_out_its_successor)
{
    struct broker *broker = open_world();
    struct liveness_node *node = liveness_add(broker->liveness, 2);
    const struct uuid dead = {{1}};
    const struct uuid successor = {{2}};
    ck_assert(liveness_join(broker, node, successor, 10));
    liveness_told(broker, 2, dead, true);
    liveness_told(broker, 2, successor, true);
    ck_assert(liveness_join(broker, node, dead, 11));
    liveness_left(broker, node);
    ck_assert(liveness_join(broker, node, successor, 12));
    ck_assert(!liveness_join(broker, node, dead, 13));
    ck_assert_int_gt(told(broker), 0);
    close_world(broker);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("liveness");
    TCase *tests = tcase_create("liveness");
    tcase_add_test(tests, each_node_has_one_place);
    tcase_add_test(tests, another_process_of_a_node_means_that_it_was_lost);
    tcase_add_test(tests, a_late_hello_of_a_dead_process_does_not_lock_out_its_successor);
    tcase_add_test(tests, a_full_table_forgets_the_node_that_is_dead_longest);
    tcase_add_test(tests, silence_is_told_once);
    tcase_add_test(tests, repeated_false_alarms_raise_the_timeout_for_a_while);
    tcase_add_test(tests, gone_is_who_is_lost_for_long);
    tcase_add_test(tests, the_last_connection_decides);
    tcase_add_test(tests, controllers_are_known_for_a_while);
    tcase_add_test(tests, two_processes_cannot_be_one_node);
    tcase_add_test(tests, a_process_is_known_since_it_was_met);
    tcase_add_test(tests, this_node_lives);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
