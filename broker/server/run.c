/* The process: a broker from its start to the signal that ends it. */
#include <assert.h>
#include <event2/event.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include "base/log.h"
#include "broker/config/key_status.h"
#include "broker/http/server.h"
#include "broker/server/broker.h"
#include "broker/quorum/cluster.h"
#include "broker/server/storage_watch.h"
#include "broker/version.h"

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
static int wait_for_stop(struct broker *broker, const sigset_t *signals)
{
    assert(broker != NULL && broker->threaded);
    for (unsigned seconds = 1;; seconds++) {
        struct timespec second = {.tv_sec = 1};
        int got = sigtimedwait(signals, NULL, &second);
        if (got > 0) {
            log_info("server", "Shutting down on signal: %s.", strsignal(got));
            return 0;
        }
        if (seconds % LOG_EVENT_PERIOD_S == 0) {
            log_events_end_period();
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

int broker_run(const struct config *config, const struct ready_listener *listener)
{
    sigset_t signals;
    assert(config != NULL);
    event_set_log_callback(log_libevent);
    log_info("server", "Starting Ottla " OTTLA_VERSION ".");
    if (config_check_rejected(config) != STATUS_OK) {
        return 1;
    }
    config_log_notes(config);
    struct broker *broker = broker_new(config, true);
    server_of(broker)->ready_listener = listener;
    raise_file_limit();
    block_signals(&signals);
    struct http_server *http = NULL;
    enum status status = http_server_start(broker, &http);
    if (status == STATUS_OK) {
        status = broker_open(broker);
    }
    int code = status == STATUS_CLOSED ? 0 : 1; /* told to stop while it looked for others */
    if (status == STATUS_OK) {
        code = wait_for_stop(broker, &signals);
    }
    broker_stop(broker);
    http_server_stop(http);
    broker_free(broker);
    http_server_free(http);
    log_events_end_period();
    log_info("server", "Shutdown complete.");
    return code;
}
