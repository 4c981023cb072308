/* The TLS settings of outgoing HTTP, from Java's ssl.* keys below a prefix. The stores are read
 * once and converted to PEM, which libcurl takes whatever its TLS library is. */
#ifndef OTTLA_SECURITY_HTTP_TLS_H
#define OTTLA_SECURITY_HTTP_TLS_H

#include "base/arena.h"
#include "security/tls_context.h"

/* Immutable. All zero: the system's authorities, no client certificate, and host names checked. */
struct http_tls {
    struct view trusted;      /* PEM certificates; may be empty */
    const char *bundle;       /* or a PEM file that libcurl reads itself; may be null */
    const char *bundle_error; /* the message if it cannot, with the key's name */
    struct view identity;     /* a PEM private key and its chain; may be empty */
    bool skips_host_check;
};

struct http_tls_keys {
    const char *prefix;                 /* before "ssl." in the names */
    const struct tls_setting *settings; /* all that are set and start with PREFIX + "ssl." */
    size_t count;
    struct tls_setting bundle; /* a PEM file that wins over the trust store, if it has a value */
    const char *url_key;       /* for messages */
    bool has_https;            /* without it, no store is read */
};

/* Reads the stores into the arena, which must have no limit, and logs a warning for each key that
 * has no effect. OpenSSL is loaded only if a key needs it. A failure names the key. */
MUST_USE bool http_tls_read(const struct http_tls_keys *keys, struct arena *arena,
                            struct http_tls *tls, struct security_failure *failure);

/* Trusts a PEM file, in settings that have neither a file nor a trust store. */
void http_tls_set_bundle(struct http_tls *tls, struct tls_setting bundle, struct arena *arena);

/* Whether the URL, which may be null, starts with https:// in any case. */
bool http_tls_is_https(const char *url);

#endif
