/* Each turn reads the roster, makes at most one change, and waits for the next one. */
#include "cli/container/zookeeper/presence.h"

#include <assert.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "cli/container/zookeeper/member.h"
#include "client/zookeeper/relay.h"
#include "io/clock.h"
#include "io/threads.h"

enum {
    RETRY_MS = 400, /* well below the time that a new broker waits before it creates a cluster */
    READ_MS = 2000, /* keeps the session alive */
    PENDING_MS = 100,
    ABSENT_AFTER_MS = 600000,
    ABSENT_MS = 10000,
    STOP_WAIT_NS = 300 * 1000 * 1000,
    RESPONSE_HEADER_BYTES = 5,
};

struct presence {
    struct member *member;
    pthread_t thread;
    pthread_t main_thread;
    atomic_bool has_stopped_broker;
    bool has_warned;
    bool is_stored;
    uint64_t contact_ms;
    char *taken_id; /* of the request whose response is to be written */
    struct buffer response;
    pthread_mutex_t lock;           /* for the fields below */
    struct node_security *security; /* null while the broker is not ready */
    const struct listener *listener;
    struct early_target target;
};

static bool is_ready(struct presence *presence)
{
    pthread_mutex_lock(&presence->lock);
    bool has_broker = presence->security != NULL;
    pthread_mutex_unlock(&presence->lock);
    return has_broker;
}

/* Leaves the response empty on a failure. */
static void run_request(struct presence *presence, struct view frame)
{
    struct view body;
    presence->response.length = 0;
    pthread_mutex_lock(&presence->lock);
    if (presence->security != NULL && relay_allows(frame)) {
        presence->target.dial = node_security_dial(presence->security, presence->listener->name,
                                                   presence->listener->protocol);
        if (!early_question_ask(&(struct early_question){.frame = frame}, &presence->target,
                                &presence->response, &body)) {
            presence->response.length = 0;
        }
    }
    pthread_mutex_unlock(&presence->lock);
}

/* Returns whether the request is settled. Running it twice does no harm. */
static bool run_queued(struct presence *presence, struct arena *arena, struct view frame)
{
    struct alter_user_scram_credentials_request request;
    struct alter_user_scram_credentials_response response;
    if (!relay_read_users(frame, arena, &request)) {
        return true;
    }
    run_request(presence, frame);
    struct view bytes = buffer_view(&presence->response);
    if (bytes.length <= RESPONSE_HEADER_BYTES ||
        message_decode_whole(
            &alter_user_scram_credentials_response_type, 0,
            view_slice(bytes, RESPONSE_HEADER_BYTES, bytes.length - RESPONSE_HEADER_BYTES), arena,
            &response) != STATUS_OK) {
        return false;
    }
    EACH_FIELD(result, response.results) {
        if (result->error_code != KAFKA_NONE && kafka_error_is_retriable(result->error_code)) {
            return false;
        }
        log_at(result->error_code != KAFKA_NONE ? LOG_WARN : LOG_INFO, MEMBER_LOG,
               "Changing the SCRAM user %.*s for kafka-configs --zookeeper: %s.",
               VIEW_PRINT(result->user),
               result->error_code != KAFKA_NONE ? kafka_error_name(result->error_code) : "done");
    }
    return true;
}

static void respond(struct presence *presence, struct arena *arena, struct roster *roster)
{
    struct zookeeper *session = &presence->member->session;
    struct roster_request *request = roster_find_request(roster, presence->taken_id);
    if (request != NULL) {
        request->response = buffer_view(&presence->response);
    }
    if (request == NULL || roster_write(session, arena, roster)) {
        free(presence->taken_id);
        presence->taken_id = NULL;
        buffer_free(&presence->response);
    } else if (session->failure.code == FAILURE_ARGUMENT) {
        presence->response.length = 0; /* it is too large */
    }
    session->has_event = true;
}

/* Returns the time to wait for a change. Queued requests run in their order. */
static int32_t serve_tools(struct presence *presence, struct arena *arena, struct roster *roster)
{
    struct zookeeper *session = &presence->member->session;
    bool is_queue_held = false;
    if (presence->taken_id != NULL) {
        respond(presence, arena, roster);
        return READ_MS;
    }
    EACH(request, roster->requests) {
        if (request->is_taken || (request->is_queued && is_queue_held)) {
            continue;
        }
        if (!is_ready(presence)) {
            return PENDING_MS;
        }
        if (!request->is_queued) {
            request->is_taken = true;
            if (roster_write(session, arena, roster)) {
                presence->taken_id = memory_copy_text(request->id);
                run_request(presence, request->request);
            }
            break;
        }
        if (run_queued(presence, arena, request->request)) {
            roster_remove_request(roster, request);
            roster_write(session, arena, roster);
            break;
        }
        is_queue_held = true;
    }
    return READ_MS;
}

static void yield_to(struct presence *presence, const struct roster *roster)
{
    const struct member *member = presence->member;
    bool stops = member->origin != MEMBER_SINGLE;
    if (stops || !presence->has_warned) {
        log_at(stops ? LOG_ERROR : LOG_WARN, MEMBER_LOG,
               "ZooKeeper at %s has the brokers of cluster %s, and this broker's data is from "
               "another cluster. %s To join them, start it with an empty volume. To keep this "
               "cluster instead, stop them and delete the node %s in ZooKeeper.",
               member->connect, roster->cluster_id,
               stops ? "It stops, and deletes nothing." : "It runs as a single node.",
               member->session.path);
    }
    presence->has_warned = true;
    if (stops) {
        atomic_store(&presence->has_stopped_broker, true);
        // NOLINTNEXTLINE(bugprone-bad-signal-to-kill-thread): that thread waits for the signal.
        pthread_kill(presence->main_thread, SIGTERM);
    }
}

/* The directory of a single node gets its copy only when another broker waits. */
static void remember(struct presence *presence, struct arena *arena, const struct roster *roster)
{
    struct member *member = presence->member;
    bool is_single = member->origin == MEMBER_SINGLE;
    if ((!member_remember(member, arena, roster) && presence->is_stored) ||
        (is_single && roster->brokers.count == 1)) {
        return;
    }
    presence->is_stored = true;
    if (member_store(member) && is_single) {
        log_warn(MEMBER_LOG,
                 "Other brokers wait in ZooKeeper to join this one, which runs in "
                 "single-node mode. Restart it to make it the first node of a cluster.");
    }
}

static int32_t take_turn(struct presence *presence, struct arena *arena)
{
    struct member *member = presence->member;
    struct roster roster;
    member->session.failure.code = 0;
    if (!roster_read(&member->session, arena, &roster)) {
        return clock_monotonic_ms() - presence->contact_ms < ABSENT_AFTER_MS ? RETRY_MS : ABSENT_MS;
    }
    presence->contact_ms = clock_monotonic_ms();
    switch (member_reconcile(member, arena, &roster)) {
    case MEMBER_FOREIGN:
        yield_to(presence, &roster);
        return READ_MS;
    case MEMBER_CHANGED:
        roster_write(&member->session, arena, &roster);
        return RETRY_MS;
    default:
        remember(presence, arena, &roster);
        return member->self.relays ? serve_tools(presence, arena, &roster) : READ_MS;
    }
}

static void *run(void *context)
{
    struct presence *presence = context;
    struct zookeeper *session = &presence->member->session;
    bool was_reported = false;
    int32_t wait_ms = 0;
    while (!atomic_load(&presence->has_stopped_broker) && zookeeper_wait(session, wait_ms)) {
        struct arena arena;
        array_arena_init(&arena);
        wait_ms = take_turn(presence, &arena);
        arena_free(&arena);
        bool has_failed =
            session->failure.code != 0 && session->failure.code != FAILURE_INTERRUPTED;
        if (has_failed && !was_reported) {
            log_info(MEMBER_LOG,
                     "Cannot use ZooKeeper at %s: %s. Only new brokers and tools need it.",
                     presence->member->connect, session->failure.message);
        }
        was_reported = has_failed;
    }
    return NULL;
}

static void presence_free(struct presence *presence)
{
    close(presence->member->session.interrupt_fd);
    presence->member->session.interrupt_fd = -1;
    member_release(presence->member);
    pthread_mutex_destroy(&presence->lock);
    buffer_free(&presence->response);
    free(presence->taken_id);
    free(presence);
}

struct presence *presence_start(struct member *member)
{
    struct presence *presence = memory_new_zero(1, sizeof *presence);
    assert(member->origin != MEMBER_NEW);
    presence->member = member;
    presence->main_thread = pthread_self();
    presence->contact_ms = clock_monotonic_ms();
    pthread_mutex_init(&presence->lock, NULL);
    atomic_fetch_add(&member->references, 1);
    member->session.interrupt_fd = eventfd(0, EFD_CLOEXEC);
    if (member->session.interrupt_fd < 0 || !thread_start(&presence->thread, 0, run, presence)) {
        log_error(MEMBER_LOG,
                  "Cannot start a thread, so this broker does not register in ZooKeeper.");
        presence_free(presence);
        return NULL;
    }
    return presence;
}

void presence_ready(struct presence *presence, struct node_security *security,
                    const struct listener *listener, struct early_target target)
{
    if (presence != NULL) {
        pthread_mutex_lock(&presence->lock);
        presence->security = security;
        presence->listener = listener;
        presence->target = target;
        pthread_mutex_unlock(&presence->lock);
    }
}

void presence_unready(struct presence *presence)
{
    presence_ready(presence, NULL, NULL, (struct early_target){0});
}

/* A name lookup cannot be interrupted. A thread in one keeps its state until the process ends. */
bool presence_stop(struct presence *presence)
{
    struct timespec deadline;
    if (presence == NULL) {
        return true;
    }
    bool has_stopped_broker = atomic_load(&presence->has_stopped_broker);
    eventfd_write(presence->member->session.interrupt_fd, 1);
    clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_nsec += STOP_WAIT_NS;
    deadline.tv_sec += deadline.tv_nsec / 1000000000;
    deadline.tv_nsec %= 1000000000;
    if (pthread_timedjoin_np(presence->thread, NULL, &deadline) == 0) {
        presence_free(presence);
    }
    return !has_stopped_broker;
}
