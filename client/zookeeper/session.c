/* One request is in flight at a time. The session needs no pings, because its users read the node
 * more often than it can expire. */
#include "client/zookeeper/session.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "base/bytes.h"
#include "client/zookeeper/digest.h"
#include "client/zookeeper/wire.h"
#include "io/clock.h"
#include "security/tls_context.h"

#define ROOT "/ottla"

enum {
    DEFAULT_PORT = 2181,
    SESSION_MS = 18000,
    CLOSE_MS = 100,
    PERMIT_READ = 1,
    PERMIT_ALL = 31,
    CONNECT_MAX_BYTES = 4096,
};

/* Each chroot has its own cluster, and so its own node. */
static const char *node_path(struct arena *arena, const char *chroot)
{
    const char *path = ROOT "/cluster";
    for (size_t i = 0; chroot[i] != '\0'; i++) {
        unsigned char letter = (unsigned char)chroot[i];
        path = isalnum(letter) || strchr("-_.", letter) != NULL
                   ? text_format(arena, "%s%c", path, letter)
                   : text_format(arena, "%s%%%02X", path, letter);
    }
    return path;
}

static const char *open_tls(struct arena *arena, struct props *props, struct zookeeper *session)
{
    struct tls_setting settings[TLS_KEY_COUNT];
    struct security_failure failure;
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        const char *name = text_format(arena, "zookeeper.%s", tls_key_name((enum tls_key)i));
        settings[i] = (struct tls_setting){name, props_take(props, name)};
    }
    session->tls = tls_context_new(settings, false, &failure);
    return session->tls != NULL ? NULL : text_format(arena, "%s", failure.text);
}

const char *zookeeper_open(struct arena *arena, const char *connect, struct props *props,
                           struct zookeeper *session)
{
    *session = (struct zookeeper){.interrupt_fd = -1, .socket.fd = -1};
    if (strlen(connect) > CONNECT_MAX_BYTES) {
        return text_format(arena, "ZooKeeper's address is longer than %d bytes", CONNECT_MAX_BYTES);
    }
    connect = text_trim(arena, connect);
    size_t length = strcspn(connect, "/");
    size_t end = strlen(connect);
    while (end > length && connect[end - 1] == '/') {
        end--;
    }
    session->chroot = text_format(arena, "%.*s", (int)(end - length), connect + length);
    session->path = node_path(arena, session->chroot);
    struct strings items = text_split(arena, text_format(arena, "%.*s", (int)length, connect), ',');
    EACH(item, items) {
        const char *colon = strrchr(*item, ':');
        bool has_port = colon != NULL && strchr(colon, ']') == NULL;
        const char *text = has_port ? *item : text_format(arena, "%s:%d", *item, DEFAULT_PORT);
        if ((*item)[0] != '\0' &&
            !client_parse_address(arena, text, ARRAY_PUSH(arena, session->servers))) {
            session->servers.count = 0;
            break;
        }
    }
    if (session->servers.count == 0) {
        return text_format(arena, "ZooKeeper's address %s must look like HOST:PORT,...[/CHROOT]",
                           connect);
    }
    bool has_tls = false;
    const char *error = props_take_bool(arena, props, "zookeeper.ssl.client.enable", &has_tls);
    if (error == NULL) {
        error = props_take_bool(arena, props, "zookeeper.set.acl", &session->sets_acl);
    }
    return error == NULL && has_tls ? open_tls(arena, props, session) : error;
}

static bool transfer(struct zookeeper *session, uint8_t *bytes, size_t length, bool is_write,
                     uint64_t deadline)
{
    struct client_socket *socket = &session->socket;
    while (length > 0) {
        ssize_t done = is_write ? client_socket_write(socket, bytes, length, &session->failure)
                                : client_socket_read(socket, bytes, length, &session->failure);
        struct pollfd fds[2] = {{.fd = socket->fd, .events = is_write ? POLLOUT : POLLIN}};
        if (done < 0 || (done == 0 && !client_socket_poll(fds, 1, deadline, session->interrupt_fd,
                                                          &session->failure))) {
            client_socket_close(socket);
            return false;
        }
        bytes += done;
        length -= (size_t)done;
    }
    return true;
}

static bool fail_malformed(struct zookeeper *session)
{
    client_socket_close(&session->socket);
    return failure_set(&session->failure, FAILURE_PROTOCOL, "the response is not ZooKeeper's");
}

static bool send_frame(struct zookeeper *session, uint64_t deadline)
{
    wire_end_frame(&session->frame, 0);
    return transfer(session, session->frame.data, session->frame.length, true, deadline);
}

static bool receive_frame(struct zookeeper *session, uint64_t deadline, struct wire_reader *reader)
{
    uint8_t head[sizeof(int32_t)];
    if (!transfer(session, head, sizeof head, false, deadline)) {
        return false;
    }
    uint32_t length = load_be32(head);
    if (length == 0 || length > 2 * WIRE_FRAME_MAX_BYTES) {
        return fail_malformed(session);
    }
    session->frame.length = 0;
    bool is_read =
        transfer(session, buffer_extend(&session->frame, length), length, false, deadline);
    *reader = (struct wire_reader){buffer_view(&session->frame)};
    return is_read;
}

static struct buffer *begin_request(struct zookeeper *session, enum wire_operation operation,
                                    const char *path)
{
    struct buffer *frame = &session->frame;
    frame->length = 0;
    wire_begin_frame(frame);
    session->xid = session->xid % INT32_MAX + 1;
    buffer_append_be32(frame, (uint32_t)session->xid);
    buffer_append_be32(frame, (uint32_t)operation);
    if (path != NULL) {
        wire_put_bytes(frame, view_text(path));
    }
    return frame;
}

/* Errors other than those of a lost race end the connection. */
static bool check_error(struct zookeeper *session, int32_t error)
{
    if (error == WIRE_OK || error == WIRE_NO_NODE || error == WIRE_NODE_EXISTS ||
        error == WIRE_BAD_VERSION) {
        return true;
    }
    client_socket_close(&session->socket);
    if (error != WIRE_NO_AUTH && error != WIRE_AUTH_FAILED && error != WIRE_LOGIN_REQUIRED) {
        return failure_set(&session->failure, FAILURE_PROTOCOL, "it responded with error %d",
                           error);
    }
    session->needs_login = true;
    return failure_set(&session->failure, KAFKA_SASL_AUTHENTICATION_FAILED,
                       "it denies access to %s; check the username and password in the Client "
                       "section of the JAAS file",
                       session->path);
}

/* Sends the request in the session's frame; the reader is then at the response's body. */
static bool call(struct zookeeper *session, struct wire_reader *reader, int32_t *error)
{
    uint64_t deadline = clock_monotonic_ms() + ZOOKEEPER_CALL_MS;
    if (!send_frame(session, deadline)) {
        return false;
    }
    while (receive_frame(session, deadline, reader)) {
        int32_t xid = wire_take_int(reader);
        wire_take(reader, sizeof(int64_t));
        *error = wire_take_int(reader);
        if (reader->is_short || (xid != session->xid && xid != WIRE_XID_EVENT) ||
            clock_monotonic_ms() > deadline + ZOOKEEPER_CALL_MS) {
            return fail_malformed(session);
        }
        if (xid == session->xid) {
            return check_error(session, *error);
        }
        session->has_event = true;
    }
    return false;
}

static bool log_in(struct zookeeper *session)
{
    struct wire_reader reader;
    struct arena arena;
    int32_t error = WIRE_OK;
    begin_request(session, WIRE_SASL, "");
    if (!call(session, &reader, &error)) {
        return false;
    }
    array_arena_init(&arena);
    const char *response = digest_respond(&arena, wire_take_bytes(&reader), session->user,
                                          session->password, &session->failure);
    if (response != NULL) {
        begin_request(session, WIRE_SASL, response);
    }
    arena_free(&arena);
    return response != NULL && call(session, &reader, &error);
}

static bool start_session(struct zookeeper *session, uint64_t deadline)
{
    static const uint8_t zeros[WIRE_PASSWORD_BYTES] = {0};
    struct buffer *frame = &session->frame;
    struct wire_reader reader;
    frame->length = 0;
    wire_begin_frame(frame);
    buffer_append(frame, zeros, sizeof(int32_t) + sizeof(int64_t)); /* version, last zxid */
    buffer_append_be32(frame, SESSION_MS);
    buffer_append_be64(frame, 0); /* a new session */
    wire_put_bytes(frame, (struct view){zeros, sizeof zeros});
    buffer_append(frame, zeros, 1); /* not read-only */
    if (!send_frame(session, deadline) || !receive_frame(session, deadline, &reader)) {
        return false;
    }
    int32_t version = wire_take_int(&reader);
    return (version == 0 && wire_take_int(&reader) > 0) || fail_malformed(session);
}

/* Each attempt begins with another server, because one without a quorum accepts connections. */
static bool connect_server(struct zookeeper *session)
{
    struct arena arena;
    struct addresses order = {0};
    int32_t chosen = 0;
    uint64_t deadline = clock_monotonic_ms() + ZOOKEEPER_CALL_MS;
    array_arena_init(&arena);
    for (int32_t i = 0; i < session->servers.count; i++) {
        *ARRAY_PUSH(&arena, order) =
            session->servers.items[(session->next_server + i) % session->servers.count];
    }
    session->next_server = (session->next_server + 1) % session->servers.count;
    bool is_open = client_socket_connect(&session->socket, order, deadline, session->interrupt_fd,
                                         &chosen, &session->failure);
    session->has_connected |= is_open;
    if (is_open && session->tls != NULL) {
        is_open = client_socket_secure(&session->socket, session->tls, &order.items[chosen],
                                       deadline, session->interrupt_fd, &session->failure);
    }
    arena_free(&arena);
    return is_open && start_session(session, deadline);
}

static void put_acl(struct buffer *frame, uint32_t rights, const char *scheme, const char *id)
{
    buffer_append_be32(frame, rights);
    wire_put_bytes(frame, view_text(scheme));
    wire_put_bytes(frame, view_text(id));
}

static void put_acls(struct buffer *frame, bool is_protected)
{
    buffer_append_be32(frame, is_protected ? 2 : 1);
    put_acl(frame, is_protected ? PERMIT_READ : PERMIT_ALL, "world", "anyone");
    if (is_protected) {
        put_acl(frame, PERMIT_ALL, "auth", "");
    }
}

/* Another client may have created the node without an ACL. */
static bool protect(struct zookeeper *session, const char *path)
{
    struct wire_reader reader;
    int32_t error = WIRE_OK;
    put_acls(begin_request(session, WIRE_SET_ACL, path), true);
    buffer_append_be32(&session->frame, UINT32_MAX); /* any version */
    return call(session, &reader, &error);
}

/* The sync keeps a lagging server from showing an older node than this client has seen. */
static bool ensure_connected(struct zookeeper *session)
{
    struct wire_reader reader;
    int32_t error = WIRE_OK;
    if (session->socket.fd >= 0) {
        return true;
    }
    session->has_protected = false;
    bool logs_in = session->user != NULL && (session->needs_login || session->sets_acl);
    if (!connect_server(session) || (logs_in && !log_in(session))) {
        client_socket_close(&session->socket);
        return false;
    }
    begin_request(session, WIRE_SYNC, "/");
    return call(session, &reader, &error);
}

static bool watch(struct zookeeper *session, enum wire_operation operation,
                  struct wire_reader *reader, int32_t *error)
{
    buffer_append(begin_request(session, operation, session->path), "\1", 1);
    return call(session, reader, error);
}

bool zookeeper_read(struct zookeeper *session, struct view *data, int32_t *version)
{
    struct wire_reader reader;
    int32_t error = WIRE_OK;
    session->has_event = false;
    if (!ensure_connected(session)) {
        return false;
    }
    if (session->sets_acl && !session->has_protected) {
        session->has_protected = protect(session, ROOT) && protect(session, session->path);
    }
    if (session->socket.fd < 0 || !watch(session, WIRE_GET_DATA, &reader, &error)) {
        return false;
    }
    if (error != WIRE_OK) {
        session->has_protected = false;
        *data = VIEW_EMPTY;
        *version = ZOOKEEPER_NO_VERSION;
        bool is_watched = watch(session, WIRE_EXISTS, &reader, &error);
        session->has_event |= error == WIRE_OK;
        return is_watched;
    }
    *data = wire_take_bytes(&reader);
    wire_take(&reader, WIRE_STAT_VERSION_AT);
    *version = wire_take_int(&reader);
    return (!reader.is_short && *version >= 0) || fail_malformed(session);
}

static bool query(struct zookeeper *session, enum wire_operation operation, const char *path,
                  struct wire_reader *reader, int32_t *error)
{
    assert(path[0] == '/');
    if (!ensure_connected(session)) {
        return false;
    }
    const char *own = session->path;
    session->path = path;                                          /* for the message of a denial */
    buffer_append(begin_request(session, operation, path), "", 1); /* no watch */
    bool is_answered = call(session, reader, error);
    session->path = own;
    return is_answered;
}

bool zookeeper_get(struct zookeeper *session, const char *path, struct arena *arena,
                   struct view *data)
{
    struct wire_reader reader;
    int32_t error = WIRE_OK;
    if (!query(session, WIRE_GET_DATA, path, &reader, &error)) {
        return false;
    }
    *data = error == WIRE_OK ? arena_copy(arena, wire_take_bytes(&reader)) : VIEW_NULL;
    return !reader.is_short || fail_malformed(session);
}

bool zookeeper_list(struct zookeeper *session, const char *path, struct arena *arena,
                    struct strings *names)
{
    struct wire_reader reader;
    int32_t error = WIRE_OK;
    if (!query(session, WIRE_GET_CHILDREN, path, &reader, &error)) {
        return false;
    }
    int32_t count = error == WIRE_OK ? wire_take_int(&reader) : 0;
    for (int32_t i = 0; i < count && !reader.is_short; i++) {
        strings_add(arena, names, text_of(arena, wire_take_bytes(&reader)));
    }
    return !reader.is_short || fail_malformed(session);
}

static bool create(struct zookeeper *session, const char *path, struct view data, int32_t *error)
{
    struct wire_reader reader;
    struct buffer *frame = begin_request(session, WIRE_CREATE, path);
    wire_put_bytes(frame, data);
    put_acls(frame, session->sets_acl);
    buffer_append_be32(frame, 0); /* persistent */
    return call(session, &reader, error);
}

bool zookeeper_write(struct zookeeper *session, struct view data, int32_t version, bool *is_written)
{
    struct wire_reader reader;
    int32_t error = WIRE_OK;
    assert(version >= ZOOKEEPER_NO_VERSION);
    *is_written = false;
    if (!ensure_connected(session)) {
        return false;
    }
    bool is_answered;
    if (version == ZOOKEEPER_NO_VERSION) {
        is_answered = create(session, ROOT, VIEW_EMPTY, &error) &&
                      create(session, session->path, data, &error);
    } else {
        struct buffer *frame = begin_request(session, WIRE_SET_DATA, session->path);
        wire_put_bytes(frame, data);
        buffer_append_be32(frame, (uint32_t)version);
        is_answered = call(session, &reader, &error);
    }
    *is_written = is_answered && error == WIRE_OK;
    session->has_event |= is_answered; /* the node has changed, by this write or another */
    return is_answered;
}

bool zookeeper_wait(struct zookeeper *session, int32_t wait_ms)
{
    struct last_failure ending = {0};
    bool is_open = session->socket.fd >= 0;
    bool is_due = is_open && (session->has_event || client_socket_has_input(&session->socket));
    struct pollfd fds[2] = {{.fd = session->socket.fd, .events = POLLIN}};
    client_socket_poll(fds, 1, clock_monotonic_ms() + (is_due ? 0 : (uint64_t)wait_ms),
                       session->interrupt_fd, &ending);
    return ending.code != FAILURE_INTERRUPTED;
}

void zookeeper_close(struct zookeeper *session)
{
    if (session->socket.fd >= 0) {
        begin_request(session, WIRE_CLOSE, NULL);
        (void)send_frame(session, clock_monotonic_ms() + CLOSE_MS);
    }
    client_socket_close(&session->socket);
    buffer_free(&session->frame);
    tls_context_free(session->tls);
    session->tls = NULL;
}
