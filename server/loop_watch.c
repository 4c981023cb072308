/* A start may block a loop for long, and so may a hung disk, which has its own rules. A shutdown
 * has long turns too, so it ends early only for a loop that was stuck before it. */
#include "server/loop_watch.h"

#include <signal.h>
#include <stdlib.h>

#include "base/log.h"
#include "broker/net/shard.h"
#include "io/problems.h"

enum { GIVE_UP_MS = 5 * 60 * 1000, SHUTDOWN_MS = 3000, REPORT_MS = 5000 };

static bool may_block(const struct broker *broker)
{
    for (int i = 0; i < broker->dir_count; i++) {
        if (data_dir_is_stalled(&broker->dirs[i])) {
            return true;
        }
    }
    return !atomic_load(&broker->serving) && !atomic_load(&broker->stopping);
}

/* The thread may be unable to take the signal. */
static void give_up(struct shard *shard, int stuck_ms)
{
    log_error("server", "Ending the process, because shard %d has been stuck for %d s.",
              shard->number, stuck_ms / 1000);
    pthread_kill(shard->thread, SIGABRT);
    nanosleep(&(struct timespec){.tv_sec = REPORT_MS / 1000}, NULL);
    abort();
}

void loop_watch_check(struct broker *broker, int interval_ms, int64_t stopping_ms)
{
    for (int i = 0; i < broker->shard_count; i++) {
        struct shard *shard = &broker->shards[i];
        int before_ms = atomic_load(&shard->health.stuck_ms);
        int stuck_ms = shard_has_turned(shard) || may_block(broker) ? 0 : before_ms + interval_ms;
        atomic_store(&shard->health.stuck_ms, stuck_ms);
        if (stuck_ms >= GIVE_UP_MS ||
            (stopping_ms >= SHUTDOWN_MS && stuck_ms - stopping_ms >= SHARD_STUCK_MS)) {
            give_up(shard, stuck_ms);
        } else if (before_ms < SHARD_STUCK_MS && stuck_ms >= SHARD_STUCK_MS && stopping_ms == 0) {
            problem_hold(PROBLEM_SYSTEM_LOOP, ABOUT(shard, VIEW_LITERAL("shard")),
                         "The event loop of shard %d is stuck, so this node is not ready. After %d "
                         "minutes of that, the process ends with a crash report.",
                         i, GIVE_UP_MS / 60000);
        } else if (before_ms >= SHARD_STUCK_MS && stuck_ms == 0 && stopping_ms == 0) {
            problem_clear(PROBLEM_SYSTEM_LOOP, shard);
            log_info("server", "Shard %d no longer counts as stuck.", i);
        }
    }
}
