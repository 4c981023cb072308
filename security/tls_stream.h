/* One TLS connection over a socket that its user owns, blocking or not. It never raises SIGPIPE.
 *
 * Functions that fail set errno: EAGAIN when the socket would block, EPROTO for a TLS error whose
 * reason is then in tls_stream_failure, and otherwise the socket's own error. One thread at a time
 * may use a stream.
 */
#ifndef OTTLA_SECURITY_TLS_STREAM_H
#define OTTLA_SECURITY_TLS_STREAM_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/buffer.h"
#include "base/status.h"
#include "security/tls_context.h"

struct tls_stream;

enum { TLS_RECORD_BYTES = 16 * 1024 };

/* A stream for the context's side; the context must outlive it. A client names the `host` that the
 * server's certificate must be for, or null to accept any. A server's stream allocates OpenSSL's
 * state only at its first read. */
struct tls_stream *tls_stream_new(struct tls_context *context, int fd, const char *host);

/* Null is allowed. The socket stays open. */
void tls_stream_free(struct tls_stream *stream);

/* Continues the handshake; true when it is complete. Reading continues it too. */
MUST_USE bool tls_stream_handshake(struct tls_stream *stream);

/* Whether the handshake is complete. */
bool tls_stream_is_established(const struct tls_stream *stream);

/* As read. */
ssize_t tls_stream_read(struct tls_stream *stream, void *bytes, size_t length);

/* As write, for one record at most. After EAGAIN the next call must offer the same bytes, and may
 * offer more. */
ssize_t tls_stream_write(struct tls_stream *stream, const void *bytes, size_t length);

/* After EAGAIN: whether the socket has to become writable, not readable. */
bool tls_stream_wants_to_write(const struct tls_stream *stream);

/* Whether a read may return something although the socket is not readable. */
bool tls_stream_has_input(const struct tls_stream *stream);

/* Tells the other side that no more follows, if that is possible at once. */
void tls_stream_end_writing(struct tls_stream *stream);

/* The reason of the last EPROTO. */
const char *tls_stream_failure(const struct tls_stream *stream);

/* Appends the subject of the other side's verified certificate in the form of RFC 2253. False if
 * there is no certificate. */
bool tls_stream_peer_subject(const struct tls_stream *stream, struct buffer *subject);

#endif
