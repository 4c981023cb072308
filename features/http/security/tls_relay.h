/* TLS in front of evhttp, which can only use a socket. A relay takes over the client's socket,
 * leaves one end of a socket pair in its place, and copies between the two. A client that does not
 * begin with a TLS record is relayed as it is, for health checks. HTTP thread only. */
#ifndef OTTLA_FEATURES_HTTP_SECURITY_TLS_RELAY_H
#define OTTLA_FEATURES_HTTP_SECURITY_TLS_RELAY_H

#include "base/list.h"
#include "security/tls_stream.h"

struct event_base;
struct tls_relay;

/* Replaces the socket behind `fd`, on which no event may be pending. `address`, for the log,
 * is copied. Null if there are no descriptors left. */
struct tls_relay *tls_relay_new(struct event_base *base, struct tls_context *context, int fd,
                                const char *address);

/* The stream, once the handshake is complete; null for a plain client. */
const struct tls_stream *tls_relay_stream(const struct tls_relay *relay);

/* evhttp is closing its end. The relay sends what is left and then frees itself; meanwhile it is
 * on the list, which keeps at most `max` and drops the oldest. */
void tls_relay_drain(struct tls_relay *relay, struct list *draining, int max);

/* Closes the client's socket at once. Null is allowed. */
void tls_relay_free(struct tls_relay *relay);

/* Frees the relays of a list that tls_relay_drain has filled. */
void tls_relay_free_all(struct list *draining);

#endif
