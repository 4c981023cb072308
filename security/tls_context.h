/* The settings of one side of TLS connections, from Kafka's ssl.* keys: its key and certificate
 * chain, the certificates that it trusts, and the protocol versions and cipher suites. */
#ifndef OTTLA_SECURITY_TLS_CONTEXT_H
#define OTTLA_SECURITY_TLS_CONTEXT_H

#include <stdbool.h>

#include "base/status.h"
#include "security/failure.h"

struct ssl_st;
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

/* Null is allowed. Its streams live on. */
void tls_context_free(struct tls_context *context);

enum tls_reload { TLS_UNCHANGED, TLS_RELOADED, TLS_RELOAD_FAILED };

/* Reads the stores again if one of their files has changed since the last call. Only new streams
 * use the result, and after a failure they use the old one. One thread at a time may call it. */
enum tls_reload tls_context_reload(struct tls_context *context, struct security_failure *failure);

/* Whether its own certificate had expired when it was loaded. */
bool tls_context_has_expired(const struct tls_context *context);

/* For tls_stream.c; safe from every thread. Null when memory is short. */
struct ssl_st *tls_context_new_session(struct tls_context *context);
bool tls_context_is_server(const struct tls_context *context);
bool tls_context_verifies_host(const struct tls_context *context);

#endif
