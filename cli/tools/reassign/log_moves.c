/* kafka-reassign-partitions: the "log_dirs" of a plan. */
#include <assert.h>
#include <string.h>

#include "client/admin/log_dirs.h"
#include "cli/tools/reassign/actions.h"
#include "io/clock.h"

enum { RETRY_MS = 100 };

static int compare_moves(const void *a, const void *b)
{
    const struct log_move *left = a;
    const struct log_move *right = b;
    int order = client_compare_ids(&left->broker, &right->broker);
    return order != 0 ? order : admin_compare_partitions(&left->key, &right->key);
}

struct log_moves reassign_log_moves(struct arena *arena, struct plan plan)
{
    struct log_moves moves = {0};
    EACH(entry, plan) {
        assert(entry->log_dirs.count == entry->replicas.count);
        for (int32_t i = 0; i < entry->replicas.count; i++) {
            if (strcmp(entry->log_dirs.items[i], PLAN_ANY_LOG_DIR) != 0) {
                *ARRAY_PUSH(arena, moves) = (struct log_move){entry->replicas.items[i], entry->key,
                                                              entry->log_dirs.items[i]};
            }
        }
    }
    ARRAY_SORT(moves, compare_moves);
    return moves;
}

bool reassign_find_logs(struct command *command, struct log_moves moves)
{
    struct log_dir_infos dirs = {0};
    EACH(move, moves) {
        if ((move == moves.items || move[-1].broker != move->broker) &&
            !admin_describe_log_dirs(command->client, command->arena, move->broker, &dirs)) {
            return false;
        }
        move->current = admin_find_log_dir(dirs, move->key, false);
        move->future = admin_find_log_dir(dirs, move->key, true);
    }
    return true;
}

bool reassign_print_logs(struct log_moves moves)
{
    bool is_active = false;
    EACH(move, moves) {
        assert(move->target != NULL);
        const char *topic = move->key.topic;
        int32_t index = move->key.partition;
        is_active |= move->current == NULL || move->future != NULL;
        if (move->current == NULL) {
            printf("Partition %s-%d is not found in any live log dir on broker %d. There is likely "
                   "an offline log directory on the broker.\n",
                   topic, index, move->broker);
        } else if (strcmp(move->future != NULL ? move->future : move->current, move->target) == 0) {
            printf("Reassignment of replica %s-%d-%d %s.\n", topic, index, move->broker,
                   move->future != NULL ? "is still in progress" : "completed successfully");
        } else if (move->future != NULL) {
            printf("Partition %s-%d on broker %d is being moved to log dir %s instead of %s.\n",
                   topic, index, move->broker, move->future, move->target);
        } else {
            printf("Partition %s-%d on broker %d is not being moved from log dir %s to %s.\n",
                   topic, index, move->broker, move->current, move->target);
        }
    }
    if (moves.count == 0) {
        putchar('\n');
    }
    return is_active;
}

bool reassign_start_logs(struct command *command, struct log_moves moves)
{
    struct client *client = command->client;
    int64_t timeout_ms = options_number(command->options, "timeout", 10000);
    assert(timeout_ms >= 0);
    struct retry retry = {clock_monotonic_ms() + (uint64_t)timeout_ms, RETRY_MS};
    EACH(move, moves) {
        while (!admin_move_log(client, command->arena, move->broker, move->key, move->target)) {
            if (client_failure(client).code != KAFKA_REPLICA_NOT_AVAILABLE ||
                !client_backoff(client, &retry)) {
                return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                                   "Error: Failed to alter dir for %s-%d-%d: %s", move->key.topic,
                                   move->key.partition, move->broker,
                                   client_failure(client).message);
            }
        }
        printf(
            "Successfully started moving log directory to %s for replica %s-%d with broker %d \n",
            move->target, move->key.topic, move->key.partition, move->broker);
    }
    return true;
}
