/* TCP sockets for the client, plain or with TLS. */
#include "client/socket.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/clock.h"
#include "security/tls_stream.h"

enum { MAX_ATTEMPTS = 32, ATTEMPT_DELAY_MS = 250 };

/* Concurrent connection attempts. A name is resolved only when its turn comes. */
struct dialer {
    struct addresses addresses;
    int32_t next_address;
    struct resolution resolved; /* of the address before next_address */
    int next;
    bool has_resolved_any;
    struct pollfd attempts[MAX_ATTEMPTS + 1];
    int32_t address_of[MAX_ATTEMPTS];
    union ip_address targets[MAX_ATTEMPTS];
    int attempt_count;
    uint64_t deadline;
    int interrupt_fd;
    struct last_failure *failure;
};

bool client_socket_poll(struct pollfd *fds, int count, uint64_t deadline, int interrupt_fd,
                        struct last_failure *failure)
{
    assert(count >= 0);
    fds[count] = (struct pollfd){.fd = interrupt_fd, .events = POLLIN};
    for (;;) {
        uint64_t now = clock_monotonic_ms();
        uint64_t wait_ms = deadline > now ? deadline - now : 0;
        int ready = poll(fds, (nfds_t)count + 1, wait_ms < INT32_MAX ? (int)wait_ms : INT32_MAX);
        if (ready > 0) {
            return fds[count].revents == 0 ||
                   failure_set(failure, FAILURE_INTERRUPTED, "Interrupted.");
        }
        if (ready < 0 && errno != EINTR) {
            return failure_set(failure, FAILURE_INTERRUPTED, "poll: %s", strerror(errno));
        }
        if (ready == 0 && wait_ms < INT32_MAX) {
            return failure_set(failure, KAFKA_REQUEST_TIMED_OUT, "timed out");
        }
    }
}

static void note_error(struct dialer *dialer, int32_t index, int code, const char *reason)
{
    assert(index >= 0 && index < dialer->addresses.count);
    const struct address *address = &dialer->addresses.items[index];
    failure_set(dialer->failure, code, "Connection to %s:%d could not be established: %s",
                address->host, address->port, reason);
}

/* False at the deadline and after an interrupt. */
static bool await_lookup(struct dialer *dialer, int32_t index)
{
    const struct address *address = &dialer->addresses.items[index];
    uint64_t start_ms = clock_monotonic_ms();
    uint32_t wait_ms;
    while ((wait_ms = resolver_poll(address->host, (uint16_t)address->port, start_ms,
                                    &dialer->resolved)) > 0) {
        struct last_failure wait = {0};
        struct pollfd interrupt;
        uint64_t now_ms = clock_monotonic_ms();
        client_socket_poll(&interrupt, 0, now_ms + wait_ms, dialer->interrupt_fd, &wait);
        if (wait.code == FAILURE_INTERRUPTED) {
            *dialer->failure = wait;
            return false;
        }
        if (now_ms > dialer->deadline) {
            note_error(dialer, index, KAFKA_NETWORK_EXCEPTION, "the lookup of the name timed out");
            return false;
        }
    }
    return true;
}

/* The last addresses of a name that was removed are not used. They may be another cluster's by now,
 * and a client cannot check that before it logs in. */
static bool resolve_next(struct dialer *dialer)
{
    struct ip_addresses *found = &dialer->resolved.addresses;
    while (dialer->next == found->count && dialer->next_address < dialer->addresses.count) {
        int32_t index = dialer->next_address++;
        dialer->next = 0;
        if (!await_lookup(dialer, index)) {
            found->count = 0;
            dialer->next_address = dialer->addresses.count;
        } else if (found->count > 0 && !dialer->resolved.is_unknown) {
            dialer->has_resolved_any = true;
        } else {
            found->count = 0;
            if (!dialer->has_resolved_any) {
                note_error(dialer, index, FAILURE_UNRESOLVED, dialer->resolved.error);
            }
        }
    }
    return dialer->next < found->count;
}

/* False when no address is left to try. */
static bool start_attempt(struct dialer *dialer)
{
    while (dialer->attempt_count < MAX_ATTEMPTS && resolve_next(dialer)) {
        const union ip_address *target = &dialer->resolved.addresses.list[dialer->next++];
        int fd = socket(target->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd >= 0 && (connect(fd, &target->any, sizeof *target) == 0 || errno == EINPROGRESS)) {
            dialer->targets[dialer->attempt_count] = *target;
            dialer->address_of[dialer->attempt_count] = dialer->next_address - 1;
            dialer->attempts[dialer->attempt_count++] = (struct pollfd){fd, POLLOUT, 0};
            return true;
        }
        note_error(dialer, dialer->next_address - 1, KAFKA_NETWORK_EXCEPTION, strerror(errno));
        if (fd >= 0) {
            close(fd);
        }
    }
    return false;
}

/* Removes finished attempts. Returns the descriptor of one that connected, or -1. */
static int finish_attempts(struct dialer *dialer, int32_t *chosen, union ip_address *peer)
{
    assert(dialer->attempt_count <= MAX_ATTEMPTS);
    for (int i = dialer->attempt_count - 1; i >= 0; i--) {
        if (dialer->attempts[i].revents == 0) {
            continue;
        }
        int fd = dialer->attempts[i].fd;
        int error = 0;
        socklen_t size = sizeof error;
        *chosen = dialer->address_of[i];
        *peer = dialer->targets[i];
        dialer->attempt_count--;
        dialer->targets[i] = dialer->targets[dialer->attempt_count];
        dialer->attempts[i] = dialer->attempts[dialer->attempt_count];
        dialer->address_of[i] = dialer->address_of[dialer->attempt_count];
        if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0) {
            return fd;
        }
        note_error(dialer, *chosen, KAFKA_NETWORK_EXCEPTION, strerror(error));
        close(fd);
    }
    return -1;
}

static int dial(struct dialer *dialer, int32_t *chosen, union ip_address *peer)
{
    uint64_t deadline = dialer->deadline;
    int fd = -1;
    while (fd < 0 && (start_attempt(dialer) || dialer->attempt_count > 0)) {
        struct last_failure wait;
        uint64_t next = clock_monotonic_ms() + ATTEMPT_DELAY_MS;
        if (client_socket_poll(dialer->attempts, dialer->attempt_count,
                               next < deadline ? next : deadline, dialer->interrupt_fd, &wait)) {
            fd = finish_attempts(dialer, chosen, peer);
        } else if (wait.code == FAILURE_INTERRUPTED) {
            *dialer->failure = wait;
            break;
        } else if (next >= deadline) {
            note_error(dialer, dialer->address_of[0], KAFKA_NETWORK_EXCEPTION, "timed out");
            break;
        }
    }
    return fd;
}

bool client_socket_connect(struct client_socket *socket, struct addresses addresses,
                           uint64_t deadline, int interrupt_fd, int32_t *chosen,
                           struct last_failure *failure)
{
    assert(socket->fd < 0 && addresses.count > 0);
    struct dialer dialer = {.addresses = addresses,
                            .deadline = deadline,
                            .interrupt_fd = interrupt_fd,
                            .failure = failure};
    socket->fd = dial(&dialer, chosen, &socket->peer);
    for (int i = 0; i < dialer.attempt_count; i++) {
        close(dialer.attempts[i].fd);
    }
    if (socket->fd >= 0) {
        setsockopt(socket->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    }
    return socket->fd >= 0;
}

static void note_tls_failure(const struct client_socket *socket, struct last_failure *failure)
{
    failure_set(failure, FAILURE_TLS, "TLS failed: %s", tls_stream_failure(socket->tls));
}

bool client_socket_secure(struct client_socket *socket, struct tls_context *context,
                          const struct address *address, uint64_t deadline, int interrupt_fd,
                          struct last_failure *failure)
{
    assert(socket->fd >= 0 && socket->tls == NULL);
    socket->tls = tls_stream_new(context, socket->fd, address->host);
    while (!tls_stream_handshake(socket->tls)) {
        int error = errno;
        struct pollfd fds[2] = {
            {socket->fd, tls_stream_wants_to_write(socket->tls) ? POLLOUT : POLLIN, 0}};
        if (error == EAGAIN && client_socket_poll(fds, 1, deadline, interrupt_fd, failure)) {
            continue;
        }
        if (error == EPROTO) {
            failure_set(failure, FAILURE_TLS, "TLS handshake with %s:%d failed: %s", address->host,
                        address->port, tls_stream_failure(socket->tls));
        } else if (error != EAGAIN || failure->code != FAILURE_INTERRUPTED) {
            failure_set(failure, KAFKA_NETWORK_EXCEPTION, "TLS handshake with %s:%d failed: %s",
                        address->host, address->port,
                        error == EAGAIN
                            ? "timed out"
                            : "the server closed the connection; check that the listener is SSL");
        }
        client_socket_close(socket);
        return false;
    }
    return true;
}

bool client_socket_has_input(const struct client_socket *socket)
{
    return socket->tls != NULL && tls_stream_has_input(socket->tls);
}

static ssize_t transferred(const struct client_socket *socket, ssize_t result,
                           struct last_failure *failure)
{
    if (result < 0 && errno == EPROTO && socket->tls != NULL) {
        note_tls_failure(socket, failure);
        return -1;
    }
    if (result > 0) {
        return result;
    }
    if (result < 0 && (errno == EAGAIN || errno == EINTR)) {
        return 0;
    }
    failure_set(failure, KAFKA_NETWORK_EXCEPTION, "%s",
                result == 0 ? "closed by the server" : strerror(errno));
    return -1;
}

ssize_t client_socket_read(struct client_socket *socket, void *bytes, size_t length,
                           struct last_failure *failure)
{
    assert(socket->fd >= 0 && length > 0);
    return transferred(socket,
                       socket->tls != NULL ? tls_stream_read(socket->tls, bytes, length)
                                           : recv(socket->fd, bytes, length, 0),
                       failure);
}

ssize_t client_socket_write(struct client_socket *socket, const void *bytes, size_t length,
                            struct last_failure *failure)
{
    assert(socket->fd >= 0 && length > 0);
    return transferred(socket,
                       socket->tls != NULL ? tls_stream_write(socket->tls, bytes, length)
                                           : send(socket->fd, bytes, length, MSG_NOSIGNAL),
                       failure);
}

void client_socket_close(struct client_socket *socket)
{
    tls_stream_free(socket->tls);
    socket->tls = NULL;
    if (socket->fd >= 0) {
        close(socket->fd);
        socket->fd = -1;
    }
}
