/* Each connection of the tool's client is a socket pair with a thread at its other end. The threads
 * take turns at the session. */
#include "client/zookeeper/relay.h"

#include <assert.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/random.h"
#include "io/threads.h"
#include "messages/api_keys.h"
#include "protocol/codec.h"

enum {
    TUNNELS_MAX = 64,
    RESPONSE_WAIT_MS = 20000,
    QUEUE_WAIT_MS = 3000,
    RETRY_MS = 200,
    ABANDONED_MAX = 16,
};

/* The header of a queued request: key, version 0, correlation id 0, no client id, no tags. */
static const uint8_t users_header[] = {
    0, API_ALTER_USER_SCRAM_CREDENTIALS, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0};

struct tunnel {
    struct relay *relay;
    pthread_t thread;
    int fd;
};

struct relay {
    pthread_mutex_t lock;
    struct zookeeper session;
    struct tunnel tunnels[TUNNELS_MAX];
    int tunnel_count;
};

/* One request on its way through the roster. */
struct errand {
    struct roster_request request;
    uint64_t deadline;
    bool was_stored;
    bool is_done;
    struct buffer response;
};

bool relay_allows(struct view frame)
{
    static const int16_t keys[] = {API_API_VERSIONS,
                                   API_METADATA,
                                   API_DESCRIBE_CLUSTER,
                                   API_DESCRIBE_TOPIC_PARTITIONS,
                                   API_CREATE_TOPICS,
                                   API_DELETE_TOPICS,
                                   API_CREATE_PARTITIONS,
                                   API_DESCRIBE_CONFIGS,
                                   API_ALTER_CONFIGS,
                                   API_INCREMENTAL_ALTER_CONFIGS,
                                   API_LIST_CONFIG_RESOURCES,
                                   API_DESCRIBE_ACLS,
                                   API_CREATE_ACLS,
                                   API_DELETE_ACLS,
                                   API_DESCRIBE_CLIENT_QUOTAS,
                                   API_ALTER_CLIENT_QUOTAS,
                                   API_DESCRIBE_USER_SCRAM_CREDENTIALS,
                                   API_ALTER_USER_SCRAM_CREDENTIALS,
                                   API_LIST_PARTITION_REASSIGNMENTS,
                                   API_ELECT_LEADERS};
    for (size_t i = 0; i < sizeof keys / sizeof *keys && frame.length >= sizeof(int16_t); i++) {
        if (load_be16(frame.data) == keys[i]) {
            return true;
        }
    }
    return false;
}

/* A tool that was killed leaves its request behind. */
static void drop_abandoned(struct roster *roster)
{
    int taken = 0;
    EACH(request, roster->requests) {
        taken += request->is_taken;
    }
    EACH(request, roster->requests) {
        if (taken >= ABANDONED_MAX && request->is_taken) {
            roster_remove_request(roster, request);
            return;
        }
    }
}

/* Stores the request, or looks for its end. A write may succeed although it seems to fail. */
static void advance(struct zookeeper *session, struct arena *arena, struct errand *errand)
{
    struct roster roster;
    if (!roster_read(session, arena, &roster)) {
        return;
    }
    struct roster_request *stored = roster_find_request(&roster, errand->request.id);
    bool is_late = clock_monotonic_ms() >= errand->deadline;
    errand->was_stored |= stored != NULL;
    if (!errand->was_stored) {
        drop_abandoned(&roster);
        *ARRAY_PUSH(arena, roster.requests) = errand->request;
        bool is_useful = errand->request.is_queued || (!is_late && roster_members(&roster, -1) > 0);
        errand->was_stored = is_useful && roster_write(session, arena, &roster);
    } else if (stored == NULL || stored->is_queued) {
        errand->is_done = stored == NULL || roster_members(&roster, -1) == 0;
    } else if (stored->response.data != NULL || is_late) {
        errand->response.length = 0;
        if (stored->response.length > 0) {
            buffer_append(&errand->response, stored->response.data, stored->response.length);
        }
        roster_remove_request(&roster, stored);
        errand->is_done = roster_write(session, arena, &roster);
    }
}

static void run_errand(struct relay *relay, struct errand *errand, int32_t wait_ms)
{
    char id[UUID_TEXT_LENGTH + 1];
    uuid_text(random_uuid(), id);
    errand->request.id = id;
    pthread_mutex_lock(&relay->lock);
    errand->deadline = clock_monotonic_ms() + (uint64_t)wait_ms;
    relay->session.failure.code = 0;
    for (bool is_last = false; !is_last && !errand->is_done;) {
        struct arena arena;
        is_last = clock_monotonic_ms() >= errand->deadline;
        array_arena_init(&arena);
        advance(&relay->session, &arena, errand);
        arena_free(&arena);
        if (!is_last && !errand->is_done) {
            zookeeper_wait(&relay->session, RETRY_MS);
        }
    }
    pthread_mutex_unlock(&relay->lock);
    errand->request.id = NULL;
}

static const char *cause(const struct relay *relay)
{
    return relay->session.failure.code != 0 ? relay->session.failure.message
                                            : "no broker has run it";
}

static bool receive_all(int fd, void *bytes, size_t length)
{
    return recv(fd, bytes, length, MSG_WAITALL) == (ssize_t)length;
}

/* False when the connection is to end. */
static bool relay_frame(struct tunnel *tunnel, struct buffer *frame)
{
    uint8_t head[sizeof(int32_t)];
    frame->length = 0;
    if (!receive_all(tunnel->fd, head, sizeof head) || load_be32(head) > ROSTER_MAX_BYTES ||
        !receive_all(tunnel->fd, buffer_extend(frame, load_be32(head)), load_be32(head))) {
        return false;
    }
    struct errand errand = {.request.request = buffer_view(frame)};
    run_errand(tunnel->relay, &errand, RESPONSE_WAIT_MS);
    size_t length = errand.response.length;
    store_be32(head, (uint32_t)length);
    if (length == 0) {
        fprintf(stderr, "WARN A request through ZooKeeper failed: %s. Try --bootstrap-server.\n",
                cause(tunnel->relay));
    }
    bool is_sent = length > 0 && send(tunnel->fd, head, sizeof head, MSG_NOSIGNAL) > 0 &&
                   send(tunnel->fd, errand.response.data, length, MSG_NOSIGNAL) == (ssize_t)length;
    buffer_free(&errand.response);
    return is_sent;
}

static void *run_tunnel(void *context)
{
    struct tunnel *tunnel = context;
    struct buffer frame = {0};
    while (relay_frame(tunnel, &frame)) {
    }
    buffer_free(&frame);
    close(tunnel->fd);
    return NULL;
}

int relay_connect(void *context)
{
    struct relay *relay = context;
    int fds[2];
    if (relay->tunnel_count == TUNNELS_MAX ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0) {
        return -1;
    }
    struct tunnel *tunnel = &relay->tunnels[relay->tunnel_count];
    *tunnel = (struct tunnel){.relay = relay, .fd = fds[1]};
    if (fcntl(fds[0], F_SETFL, O_NONBLOCK) != 0 ||
        !thread_start(&tunnel->thread, 0, run_tunnel, tunnel)) {
        close(fds[0]);
        close(fds[1]);
        return -1;
    }
    relay->tunnel_count++;
    return fds[0];
}

bool relay_queue_users(struct relay *relay,
                       const struct alter_user_scram_credentials_request *request,
                       struct last_failure *failure)
{
    struct buffer frame = {0};
    buffer_append(&frame, users_header, sizeof users_header);
    if (message_encode_to(&alter_user_scram_credentials_request_type, 0, request, &frame) !=
        STATUS_OK) {
        buffer_free(&frame);
        return failure_set(failure, FAILURE_ARGUMENT, "The user name is too long.");
    }
    struct errand errand = {.request = {.is_queued = true, .request = buffer_view(&frame)}};
    run_errand(relay, &errand, QUEUE_WAIT_MS);
    buffer_free(&frame);
    assert(errand.response.data == NULL);
    return errand.was_stored ||
           failure_set(failure, FAILURE_ARGUMENT, "Cannot store the user in ZooKeeper: %s.",
                       cause(relay));
}

bool relay_read_users(struct view frame, struct arena *arena,
                      struct alter_user_scram_credentials_request *request)
{
    size_t skip = sizeof users_header;
    return frame.length > skip && memcmp(frame.data, users_header, skip) == 0 &&
           message_decode_whole(&alter_user_scram_credentials_request_type, 0,
                                view_slice(frame, skip, frame.length - skip), arena,
                                request) == STATUS_OK;
}

struct relay *relay_new(const struct zookeeper *session)
{
    struct relay *relay = memory_new_zero(1, sizeof *relay);
    pthread_mutex_init(&relay->lock, NULL);
    relay->session = *session;
    return relay;
}

void relay_free(struct relay *relay)
{
    if (relay == NULL) {
        return;
    }
    for (int i = 0; i < relay->tunnel_count; i++) {
        pthread_join(relay->tunnels[i].thread, NULL);
    }
    zookeeper_close(&relay->session);
    pthread_mutex_destroy(&relay->lock);
    free(relay);
}
