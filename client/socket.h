/* All socket I/O of the client: name resolution, connecting, TLS, non-blocking reads and
 * writes. Deadlines are clock_monotonic_ms() values. */
#ifndef OTTLA_CLIENT_SOCKET_H
#define OTTLA_CLIENT_SOCKET_H

#include <poll.h>
#include <sys/types.h>

#include "client/config.h"
#include "client/failure.h"
#include "io/resolver.h"

struct client_socket {
    int fd;                 /* -1 when closed */
    struct tls_stream *tls; /* null: plain */
    union ip_address peer;  /* of the most recent connection */
};

/* Connects to the first of the addresses that accepts, trying every IPv4 and IPv6 address of each
 * name. The next attempt starts when one fails or after 250 ms (RFC 8305). `*chosen` is the index
 * of the address. While the name server fails, a name has its last known addresses.
 * FAILURE_UNRESOLVED when no name has any. */
MUST_USE bool client_socket_connect(struct client_socket *socket, struct addresses addresses,
                                    uint64_t deadline, int interrupt_fd, int32_t *chosen,
                                    struct last_failure *failure);

/* Runs the TLS handshake on a connected socket, and closes the socket if that fails. */
MUST_USE bool client_socket_secure(struct client_socket *socket, struct tls_context *context,
                                   const struct address *address, uint64_t deadline,
                                   int interrupt_fd, struct last_failure *failure);

/* Whether a read may return bytes although poll shows none. */
bool client_socket_has_input(const struct client_socket *socket);

/* The number of bytes transferred: 0 when the call would block, -1 when the connection is lost. */
ssize_t client_socket_read(struct client_socket *socket, void *bytes, size_t length,
                           struct last_failure *failure);
ssize_t client_socket_write(struct client_socket *socket, const void *bytes, size_t length,
                            struct last_failure *failure);

/* Closes the socket if it is open. */
void client_socket_close(struct client_socket *socket);

/* poll() with a deadline. The array needs room for one more entry, for `interrupt_fd` (or -1).
 * False at the deadline (KAFKA_REQUEST_TIMED_OUT) and on an interrupt (FAILURE_INTERRUPTED). */
bool client_socket_poll(struct pollfd *fds, int count, uint64_t deadline, int interrupt_fd,
                        struct last_failure *failure);

#endif
