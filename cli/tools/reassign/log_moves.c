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

/* The first replica that does not move, whose failure is the client's; or null. */
static const struct log_target *first_failure(struct client *client, struct log_targets targets)
{
    EACH(target, targets) {
        if (!client_check(client, target->code, VIEW_NULL)) {
            return target;
        }
    }
    return NULL;
}

static bool start_on(struct command *command, int32_t broker, struct log_targets targets,
                     struct retry *retry)
{
    struct client *client = command->client;
    const struct log_target *failed = targets.items;
    while (admin_move_logs(client, command->arena, broker, targets)) {
        failed = first_failure(client, targets);
        if (failed == NULL || failed->code != KAFKA_REPLICA_NOT_AVAILABLE ||
            !client_backoff(client, retry)) {
            break;
        }
    }
    EACH(target, targets) {
        if (target->code == KAFKA_NONE) {
            printf("Successfully started moving log directory to %s for replica %s-%d with broker "
                   "%d \n",
                   target->path, target->key.topic, target->key.partition, broker);
        }
    }
    return failed == NULL ||
           failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                       "Error: Failed to alter dir for %s-%d-%d: %s", failed->key.topic,
                       failed->key.partition, broker, client_failure(client).message);
}

bool reassign_start_logs(struct command *command, struct log_moves moves)
{
    int64_t timeout_ms = options_number(command->options, "timeout", 10000);
    assert(timeout_ms >= 0);
    struct retry retry = {clock_monotonic_ms() + (uint64_t)timeout_ms, RETRY_MS};
    struct log_targets targets = {0};
    EACH(move, moves) {
        *ARRAY_PUSH(command->arena, targets) =
            (struct log_target){move->key, move->target, KAFKA_REPLICA_NOT_AVAILABLE};
        if (move + 1 == moves.items + moves.count || move[1].broker != move->broker) {
            if (!start_on(command, move->broker, targets, &retry)) {
                return false;
            }
            targets = (struct log_targets){0};
        }
    }
    return true;
}
