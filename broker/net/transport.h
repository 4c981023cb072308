/* A non-blocking byte stream on a shard's event loop: the only way in which connections and peer
 * links reach a socket. transport.c implements it with TCP and TLS; the simulator has its own.
 *
 * A transport belongs to one shard at a time, and all functions run on that shard. Functions that
 * fail set errno, as the system calls do.
 */
#ifndef OTTLA_BROKER_NET_TRANSPORT_H
#define OTTLA_BROKER_NET_TRANSPORT_H

#include <event2/buffer.h>
#include <stdbool.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <sys/uio.h>

struct shard;
struct tls_context;
struct tls_stream;
struct transport;

/* Readiness callbacks. Either may close or detach the transport. */
struct transport_callbacks {
    /* Runs in every turn in which reading is on and there are bytes, an error or the end. */
    void (*readable)(void *owner);
    /* Runs once for each transport_await_writable. */
    void (*writable)(void *owner);
};

enum transport_input {
    TRANSPORT_NO_INPUT,
    TRANSPORT_HAS_BYTES,
    TRANSPORT_ENDED, /* closed by the other side, or failed */
};

/* Takes over an accepted, non-blocking socket. */
struct transport *transport_from_socket(int fd);

/* Starts to connect; null if that fails at once. The transport becomes writable when the attempt is
 * over. It fails later when sent bytes stay unacknowledged for `unacknowledged_ms`. */
struct transport *transport_connect(const struct sockaddr_storage *address,
                                    unsigned unacknowledged_ms);

/* Makes a new transport speak TLS, as the context's side; see tls_stream_new for `host`. An attempt
 * to connect then includes the handshake. Its errors are EPROTO. A server may wait with it until
 * its first read. */
void transport_use_tls(struct transport *transport, struct tls_context *context, const char *host);

/* Makes a detached transport plain again, without a close_notify. Both sides must do so at a point
 * where no data is in flight. */
void transport_drop_tls(struct transport *transport);

/* Null for plain TCP. */
const struct tls_stream *transport_tls(const struct transport *transport);

/* The reason of an error that one of its functions gave, as static text. */
const char *transport_error_text(const struct transport *transport, int error);

/* The result of the attempt to connect, once it is writable: 0 or an errno value. */
int transport_connect_error(const struct transport *transport);

/* Puts the transport on the shard's loop, with reading off. */
void transport_attach(struct transport *transport, struct shard *shard,
                      const struct transport_callbacks *callbacks, void *owner);

/* Takes it off the loop, so that another shard can attach it. Input waits meanwhile. */
void transport_detach(struct transport *transport);

/* Closes and frees it, attached or not. */
void transport_close(struct transport *transport);

/* The same for a detached one, but the other side reads ECONNRESET. Unsent bytes are dropped. */
void transport_reset(struct transport *transport);

/* Turns the readable callback on or off. */
void transport_set_reading(struct transport *transport, bool on);

/* Runs the readable callback soon even without input, for an owner that has read ahead. */
void transport_wake_reader(struct transport *transport);

/* Asks for one writable callback. */
void transport_await_writable(struct transport *transport);

/* As readv: the number of bytes, 0 at the end of the stream, or -1. */
ssize_t transport_read(struct transport *transport, const struct iovec *parts, int count);

/* The state of the input, without consuming it. */
enum transport_input transport_peek(const struct transport *transport);

/* Whether the other side has ended its stream, also if bytes before that end are still unread. */
bool transport_is_closed_by_peer(const struct transport *transport);

/* Writes and drains the front of `out`, file ranges (never with TLS) with sendfile. Returns the
 * number of bytes. If that is not positive, errno says why: EAGAIN for a full buffer, 0 for a file
 * that is short. */
int transport_write(struct transport *transport, struct evbuffer *out, bool has_file_ranges);

/* Ends the outgoing direction after the bytes written so far. */
void transport_end_writing(struct transport *transport);

/* While corked, the last partial segment is held back (TCP_CORK). */
void transport_cork(struct transport *transport, bool on);

/* Acknowledges the received bytes without the usual delay (TCP_QUICKACK). */
void transport_acknowledge_now(struct transport *transport);

/* Makes the transport fail within seconds when the other host vanishes, also while it is idle. */
void transport_detect_dead_host(struct transport *transport, unsigned unacknowledged_ms);

/* The socket, for getsockname and the like. */
int transport_descriptor(const struct transport *transport);

#endif
