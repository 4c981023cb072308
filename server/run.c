/* The process: a broker from its start to the signal that ends it. */
#include <assert.h>
#include <event2/event.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/authorizer/authorizer.h"
#include "broker/config/key_status.h"
#include "broker/config/mqtt_logins.h"
#include "broker/config/process_settings.h"
#include "server/broker.h"
#include "broker/quorum/cluster.h"
#include "broker/quorum/history_guard.h"
#include "broker/quorum/recovery/recovered_quorum.h"
#include "broker/request/authorize.h"
#include "broker/security/node_security.h"
#include "server/disk_watchdog.h"
#include "server/hardening/capabilities.h"
#include "server/hardening/seccomp.h"
#include "server/journal_dirs.h"
#include "server/storage_watch.h"
#include "server/unmounted.h"
#include "broker/version.h"
#include "io/clock.h"
#include "io/crash_report.h"
#include "io/log_output.h"
#include "storage/dirs/previous_cluster.h"
#include "storage/log_dir.h"
#include "storage/space/disk_space.h"

enum { BROKER_RUN_AGAIN = -1 }; /* in place of an exit code */

/* A restart interrupts all replicas, so a secondary directory may not cause one more often. */
enum { DIR_RETRY_MS = 5 * 60 * 1000 };

static void raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

static void block_signals(sigset_t *signals)
{
    sigemptyset(signals);
    sigaddset(signals, SIGTERM);
    sigaddset(signals, SIGINT);
    pthread_sigmask(SIG_BLOCK, signals, NULL);
    signal(SIGPIPE, SIG_IGN);
}

/* Waits for a signal; meanwhile looks after a failed storage, and whether others came. Returns the
 * exit code. */
static int wait_for_stop(struct broker *broker, const sigset_t *signals, uint64_t *dir_retry_ms)
{
    assert(broker != NULL && broker->threaded);
    for (unsigned seconds = 1;; seconds++) {
        struct timespec second = {.tv_sec = 1};
        for (int i = 0; i < broker->dir_count; i++) {
            if (!data_dir_is_offline(&broker->dirs[i]) && !data_dir_is_stalled(&broker->dirs[i])) {
                disk_space_refill(broker->dirs[i].disk_space);
            }
        }
        int got = sigtimedwait(signals, NULL, &second);
        if (got > 0) {
            log_info("server", "Shutting down on signal: %s.", strsignal(got));
            return 0;
        }
        enum recovery_verdict verdict = recovered_quorum_poll(broker);
        if (verdict == RECOVERY_STOP || history_guard_must_stop(broker)) {
            bool resets = history_guard_must_reset(broker) &&
                          previous_cluster_begin(log_dir_path(broker->log_dir)) == STATUS_OK;
            return resets ? BROKER_RUN_AGAIN : 1;
        }
        if (verdict == RECOVERY_RESTART) {
            return BROKER_RUN_AGAIN;
        }
        if (seconds % LOG_EVENT_PERIOD_S == 0) {
            log_events_end_period();
        }
        if (storage_watch_secondaries(broker, clock_monotonic_ms() >= *dir_retry_ms)) {
            *dir_retry_ms = clock_monotonic_ms() + DIR_RETRY_MS;
            return BROKER_RUN_AGAIN;
        }
        if (storage_watch_recovered(broker) || cluster_is_joined(broker)) {
            return BROKER_RUN_AGAIN;
        }
    }
}

static void log_libevent(int severity, const char *message)
{
    log_at(severity >= EVENT_LOG_WARN ? LOG_WARN : LOG_DEBUG, "net", "libevent: %s", message);
}

/* Before any thread starts. */
static void harden(const struct config *config)
{
    capabilities_drop(config);
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    int error = config_bool(config, CONFIG_OTTLA_SECCOMP_ENABLE) ? seccomp_install() : 0;
    if (error != 0) {
        log_warn("server", "Running without the seccomp filter, which this system does not accept: "
                 "%s. Set ottla.seccomp.enable=false to skip it.", strerror(error));
    }
}

/* Nodes that are stopped together get their signals some milliseconds apart. Without this wait, the
 * first would transfer its leaderships to the others, and clients would see two changes of
 * leader. */
static void await_other_signals(struct broker *broker)
{
    enum { SIGNALS_MS = 30 };
    atomic_store(&broker->is_leaving, true);
    if (broker->in_cluster) {
        poll(NULL, 0, SIGNALS_MS);
    }
}

static int run_once(const struct config *config, const struct feature_list *features,
                    const struct ready_listener *listener, const sigset_t *signals,
                    uint64_t *dir_retry_ms)
{
    struct broker *broker = broker_new(config, features, true);
    server_of(broker)->ready_listener = listener;
    if (listener != NULL && listener->created != NULL) {
        listener->created(listener->context, broker);
    }
    enum status status = STATUS_OK;
    if (broker->joins_new_quorum) {
        status = previous_cluster_finish(config_string(config, CONFIG_LOG_DIRS));
    }
    status = status == STATUS_OK ? broker_configure(broker) : status;
    EACH_FEATURE(feature, broker, open) {
        status =
            status == STATUS_OK ? feature->open(broker, server_of(broker)->service_memory) : status;
    }
    if (status == STATUS_OK && authorizer_super_groups(broker->authorizer) > 0 &&
        !config_is_controller_only(config) && !node_security_reads_groups(broker->security)) {
        log_warn("config", "A group in super.users has no effect: %s.", groups_obstacle(broker));
    }
    if (status == STATUS_OK) {
        status = broker_open(broker);
    }
    if (status == STATUS_OK) {
        status = disk_watchdog_start(broker, &server_of(broker)->watchdog);
    }
    int code = status == STATUS_CLOSED ? 0 : 1; /* told to stop while it looked for others */
    if (status == STATUS_OK) {
        code = wait_for_stop(broker, signals, dir_retry_ms);
    }
    disk_watchdog_set_exit_status(server_of(broker)->watchdog, code == 0 ? 0 : 1);
    if (status == STATUS_OK && code == 0) {
        await_other_signals(broker);
    }
    broker_stop(broker);
    if (listener != NULL) {
        listener->stopped(listener->context);
    }
    broker_free(broker);
    log_events_end_period();
    log_info("server", "Shutdown complete.");
    return code;
}

bool broker_check_start(const struct config *config, const struct feature_list *features,
                        bool binds_ports)
{
    enum log_level level = log_level();
    uint32_t count;
    log_set_level(level > LOG_ERROR ? level : LOG_ERROR); /* the start logs the rest */
    raise_file_limit();
    struct broker *broker = broker_new(config, features, true);
    broker->data_path = view_copy_text(config_data_directories(config, &count)[0]);
    bool can_start = broker_configure(broker) == STATUS_OK;
    EACH_FEATURE(feature, broker, check) {
        can_start = can_start && feature->check(broker, binds_ports) == STATUS_OK;
    }
    can_start = can_start && (!binds_ports || broker_bind(broker) == STATUS_OK);
    broker_stop(broker);
    broker_free(broker);
    log_set_level(level);
    return can_start;
}

static void *resize_for_libevent(void *old, size_t size)
{
    return memory_resize(old, size, 1);
}

bool broker_accepts_keys(const struct config *config)
{
    uint32_t count = 0;
    bool is_new = true;
    const struct view *paths = config_data_directories(config, &count);
    for (uint32_t i = 0; i < count && is_new; i++) {
        struct log_dir_state state;
        char *path = view_copy_text(paths[i]);
        enum status status = log_dir_inspect(path, &state);
        is_new = status == STATUS_OK && !state.has_data; /* opening it reports an error */
        free(path);
    }
    return config_check_rejected(config) == STATUS_OK &&
           (!is_new || (unmounted_check_all(config) && config_check_mistyped(config) == STATUS_OK &&
                        mqtt_logins_check(config)));
}

int broker_run(const struct config *config, const struct feature_list *features,
               const struct ready_listener *listener)
{
    sigset_t signals;
    assert(config != NULL);
    event_set_log_callback(log_libevent);
    event_set_mem_functions(memory_new, resize_for_libevent, memory_free);
    log_info("server", "Starting Ottla " OTTLA_VERSION ".");
    if (!broker_accepts_keys(config)) {
        return 1;
    }
    config_log_notes(config);
    raise_file_limit();
    block_signals(&signals);
    harden(config);
    log_output_start();
    crash_report_install(OTTLA_VERSION);
    if (listener != NULL && listener->starting != NULL) {
        listener->starting(listener->context);
    }
    enum log_level level = log_level();
    uint64_t dir_retry_ms = 0;
    int code;
    /* Storage has recovered or the cluster has grown: restart from the state on disk. It happens
     * within the process, because the seccomp filter denies execve. */
    while ((code = run_once(config, features, listener, &signals, &dir_retry_ms)) ==
           BROKER_RUN_AGAIN) {
        malloc_trim(0);
        log_set_level(level);
        log_info("server", "Starting Ottla " OTTLA_VERSION ".");
    }
    log_output_finish();
    return code;
}
