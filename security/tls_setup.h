/* One loaded version of a TLS context: an SSL_CTX, its keys, and the callbacks of its handshakes.
 * It is reference-counted, because connections outlive a reload. For the TLS files only. */
#ifndef OTTLA_SECURITY_TLS_SETUP_H
#define OTTLA_SECURITY_TLS_SETUP_H

#include <stdatomic.h>

#include "security/stores/key_store.h"
#include "security/tls_context.h"

enum { TLS_WARNED_PEERS = 64 };

/* A copy of the settings. */
struct tls_values {
    char *names[TLS_KEY_COUNT];
    char *values[TLS_KEY_COUNT]; /* null: not set, or empty */
};

struct tls_setup {
    atomic_uint references;
    SSL_CTX *ssl;
    int (*check_level)(const SSL *, const SSL_CTX *, int, int, int, void *, void *); /* OpenSSL's */
    struct key_store keys;
    bool is_server;
    bool is_pkix; /* ssl.keymanager.algorithm */
    bool allows_weak;
    bool has_trust_store;
    bool requires_certificate;
    bool has_expired;
    int64_t end_ms;                       /* see tls_context_end_ms */
    struct buffer warnings;               /* sentences, each with a final zero */
    atomic_bool warned[TLS_WARNED_PEERS]; /* by the hash of a weak peer's subject */
};

/* Loads the stores. Null on a failure, whose text names the key and the cause. */
struct tls_setup *tls_setup_new(const struct tls_values *settings, bool is_server,
                                struct security_failure *failure);

/* Null is allowed. Safe from every thread. */
void tls_setup_unref(struct tls_setup *setup);

/* Adds a sentence to the warnings. */
void tls_setup_warn(struct tls_setup *setup, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* A reference to the context's current setup. Safe from every thread. */
struct tls_setup *tls_context_setup(struct tls_context *context);

/* Sets the protocol versions and cipher suites (tls_suites.c). */
MUST_USE bool tls_suites_apply(struct tls_setup *setup, const struct tls_values *settings,
                               struct security_failure *failure);

/* Whether one of the setup's suites works with a DSA key. */
bool tls_suites_serve_dsa(const struct tls_setup *setup);

/* Sets the callbacks of the handshake (tls_handshake.c). The application data of
 * a client's SSL is the host to check, or null. */
void tls_handshake_prepare(struct tls_setup *setup);

#endif
