/* Time is counted in checks, not read from a clock, so a pause of the process or of its machine
 * counts as one interval at most.
 *
 * A directory is stalled if one of its system calls (io/file_watch.h) has lasted since the
 * previous check, while no sync has completed or appends have had to wait for the directory. A full
 * journal, a wait for space and a long job of many calls are therefore no stall. */
#include "server/disk_watchdog.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "server/broker.h"
#include "server/loop_watch.h"
#include "io/file_watch.h"
#include "io/log_output.h"
#include "io/problems.h"
#include "io/threads.h"

enum {
    STACK_BYTES = 256 * 1024,
    SHUTDOWN_CHECKS = 3,       /* for leadership transfers and the other directories' checkpoints */
    SHUTDOWN_STALL_MS = 10000, /* of a directory that has not failed yet */
};

struct disk_watchdog {
    struct broker *broker;
    pthread_t thread;
    int stop_event;
    atomic_int exit_status;
};

void disk_watchdog_check(struct broker *broker)
{
    int64_t timeout_ms = config_long(broker->config, CONFIG_OTTLA_LOG_DIR_IO_TIMEOUT_MS);
    for (int i = 0; i < broker->dir_count; i++) {
        struct data_dir *dir = &broker->dirs[i];
        bool journal_hangs = dir->link != NULL && dir->journal_path != NULL &&
                             file_watch_is_stalled(dir->journal_path, true);
        bool is_behind = atomic_exchange(&dir->was_behind, false);
        int64_t stalled_ms = file_watch_is_stalled(dir->path, !is_behind) || journal_hangs
                                 ? atomic_load(&dir->stalled_ms) + DISK_WATCHDOG_INTERVAL_MS
                                 : 0;
        atomic_store(&dir->stalled_ms, stalled_ms);
        if (stalled_ms >= DATA_DIR_STUCK_MS && !data_dir_is_offline(dir)) {
            problem_hold(PROBLEM_DISK_STALLED,
                         ABOUT(dir, view_text(dir->path), .lasted_ms = stalled_ms),
                         "The I/O of %s makes no progress.", dir->path);
        } else {
            problem_clear(PROBLEM_DISK_STALLED, dir);
        }
        if (timeout_ms > 0 && stalled_ms >= timeout_ms && !data_dir_is_offline(dir)) {
            log_error("storage",
                      "The %s directory %s hangs: its I/O has made no progress for %" PRId64
                      " ms (ottla.log.dir.io.timeout.ms).",
                      journal_hangs ? "journal" : "data",
                      journal_hangs ? dir->journal_path : dir->path, stalled_ms);
            log_writer_fail(dir->writer, STATUS_IO);
        }
    }
}

static const struct data_dir *find_hung(const struct broker *broker)
{
    for (int i = 0; i < broker->dir_count; i++) {
        const struct data_dir *dir = &broker->dirs[i];
        if (atomic_load(&dir->stalled_ms) >= SHUTDOWN_STALL_MS ||
            (data_dir_is_stalled(dir) && data_dir_is_offline(dir))) {
            return dir;
        }
    }
    return NULL;
}

/* The main thread takes these signals, unless it is blocked on the disk. */
static bool has_stop_signal(void)
{
    sigset_t pending;
    return sigpending(&pending) == 0 &&
           (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

static void *watch(void *context)
{
    struct disk_watchdog *watchdog = context;
    struct broker *broker = watchdog->broker;
    struct pollfd stop = {.fd = watchdog->stop_event, .events = POLLIN};
    int shutdown_checks = 0;
    pthread_setname_np(pthread_self(), "disk-watchdog");
    do {
        disk_watchdog_check(broker);
        const struct data_dir *hung = find_hung(broker);
        if (hung != NULL && has_stop_signal()) {
            broker_begin_shutdown(broker);
        }
        if (atomic_load(&broker->stopping) && ++shutdown_checks > SHUTDOWN_CHECKS && hung != NULL) {
            log_warn("server",
                     "Exiting without closing %s, which hangs. The next start recovers "
                     "as after a crash.",
                     hung->path);
            log_output_finish();
            _exit(atomic_load(&watchdog->exit_status));
        }
        loop_watch_check(broker, DISK_WATCHDOG_INTERVAL_MS,
                         (int64_t)shutdown_checks * DISK_WATCHDOG_INTERVAL_MS);
    } while (poll(&stop, 1, DISK_WATCHDOG_INTERVAL_MS) <= 0);
    return NULL;
}

enum status disk_watchdog_start(struct broker *broker, struct disk_watchdog **watchdog)
{
    struct disk_watchdog *made = memory_new_zero(1, sizeof *made);
    made->broker = broker;
    made->stop_event = eventfd(0, EFD_CLOEXEC);
    if (made->stop_event >= 0 && thread_start(&made->thread, STACK_BYTES, watch, made)) {
        *watchdog = made;
        return STATUS_OK;
    }
    log_error("server", "Cannot start the disk watchdog. Raise the limits on processes and on "
                        "open files.");
    if (made->stop_event >= 0) {
        close(made->stop_event);
    }
    free(made);
    return STATUS_LIMIT;
}

void disk_watchdog_set_exit_status(struct disk_watchdog *watchdog, int status)
{
    if (watchdog != NULL) {
        atomic_store(&watchdog->exit_status, status);
    }
}

void disk_watchdog_stop(struct disk_watchdog *watchdog)
{
    if (watchdog != NULL) {
        eventfd_write(watchdog->stop_event, 1);
        pthread_join(watchdog->thread, NULL);
        close(watchdog->stop_event);
        free(watchdog);
    }
}
