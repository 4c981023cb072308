/* The settings of one side of TLS connections, from Kafka's ssl.* keys: its key and certificate
 * chain, the certificates that it trusts, and the protocol versions and cipher suites. */
#ifndef OTTLA_SECURITY_TLS_CONTEXT_H
#define OTTLA_SECURITY_TLS_CONTEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "security/failure.h"

struct tls_context;

enum tls_key {
    TLS_KEYSTORE_LOCATION,
    TLS_KEYSTORE_PASSWORD,
    TLS_KEYSTORE_KEY,
    TLS_KEYSTORE_CERTIFICATE_CHAIN,
    TLS_KEY_PASSWORD,
    TLS_TRUSTSTORE_LOCATION,
    TLS_TRUSTSTORE_PASSWORD,
    TLS_TRUSTSTORE_CERTIFICATES,
    TLS_ENABLED_PROTOCOLS,
    TLS_PROTOCOL, /* of a client */
    TLS_KEYMANAGER_ALGORITHM,
    TLS_ALLOW_WEAK,
    TLS_CIPHER_SUITES,
    TLS_CLIENT_AUTH,                       /* of a server */
    TLS_ENDPOINT_IDENTIFICATION_ALGORITHM, /* of a client */
    TLS_KEY_COUNT
};

struct tls_setting {
    const char *name;  /* as the user wrote it, for messages */
    const char *value; /* null: not set */
};

/* Kafka's name of the key. */
const char *tls_key_name(enum tls_key key);

/* Loads OpenSSL and the stores; the settings are copied. Null on a failure, whose text names the
 * key and the cause. A server needs a key; a client presents one if it has one. */
struct tls_context *tls_context_new(const struct tls_setting settings[TLS_KEY_COUNT],
                                    bool is_server, struct security_failure *failure);

/* Null is allowed. */
void tls_context_free(struct tls_context *context);

enum tls_reload { TLS_UNCHANGED, TLS_RELOADED, TLS_RELOAD_FAILED };

/* Takes new settings unless they are null, and reads the stores again if a setting or a file has
 * changed since the last call. Only new streams use the result, and after a failure they use the
 * old one. One thread at a time may call this and the next two functions. */
enum tls_reload tls_context_reload(struct tls_context *context, const struct tls_setting *settings,
                                   struct security_failure *failure);

/* The warnings of the last successful load, as sentences: the first for a null `previous`, and null
 * after the last. Valid until the next reload. */
const char *tls_context_next_warning(const struct tls_context *context, const char *previous);

/* Whether its own certificate had expired when it was loaded. */
bool tls_context_has_expired(const struct tls_context *context);

/* When the first certificate of a server's chains expires, in milliseconds since 1970. Safe from
 * every thread. */
int64_t tls_context_end_ms(struct tls_context *context);

struct tls_renewal_rules {
    bool allows_new_subject; /* ssl.allow.dn.changes */
    bool allows_lost_names;  /* ssl.allow.san.changes */
    bool is_inter_broker;    /* nodes with the old and the new stores must trust each other */
};

/* Kafka's validation of a dynamic change: whether `next` may replace `current`. */
MUST_USE bool tls_context_may_replace(struct tls_context *current, struct tls_context *next,
                                      const struct tls_renewal_rules *rules,
                                      struct security_failure *failure);

/* For tls_stream.c; safe from every thread. */
bool tls_context_is_server(const struct tls_context *context);
bool tls_context_verifies_host(const struct tls_context *context);

#endif
