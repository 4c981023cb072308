/* The interface of all SASL mechanisms. A mechanism knows neither sockets nor Kafka's framing:
 * an exchange turns the other side's message into its own next one. */
#ifndef OTTLA_SECURITY_SASL_H
#define OTTLA_SECURITY_SASL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"
#include "security/failure.h"
#include "security/login_term.h"

enum sasl_mechanism {
    SASL_PLAIN,
    SASL_SCRAM_SHA_256, /* these two have the numbers of Kafka's protocol */
    SASL_SCRAM_SHA_512,
    SASL_OAUTHBEARER,
    SASL_GSSAPI,
    SASL_MECHANISM_COUNT
};

enum { SASL_USER_MAX_BYTES = 4096, SASL_GROUPS_MAX_BYTES = 32 * 1024 };

enum sasl_outcome {
    /* `output` is to be sent, even if empty, and the answer goes to the next step. */
    SASL_CONTINUE,
    /* A server sends `output` as its last answer, even if empty. A client has nothing to send: it
     * ends with the step that takes that answer. */
    SASL_DONE,
    SASL_FAILED,
};

/* One login on one side. A mechanism puts it at the start of its own state. */
struct sasl_exchange {
    /* A client's first step gets the null view. `output` is empty before. No step follows
     * SASL_DONE or SASL_FAILED. The steps may run on different threads, one at a time. */
    enum sasl_outcome (*step)(struct sasl_exchange *exchange, struct view input,
                              struct buffer *output);
    /* Releases what the mechanism's state points to; may be null. */
    void (*release)(struct sasl_exchange *exchange);
    bool may_block;    /* the next step may compute or wait for long: not for an event loop */
    bool is_delegated; /* server: the login is by a delegation token */
    char *user;        /* server, owned: the name that was claimed; proven after SASL_DONE */
    char *groups;      /* server, owned: sorted names, each followed by a newline; null: none */
    bool is_over_http; /* server: an ID token of the console's sign-in may count */
    struct login_term term; /* server */
    /* After SASL_FAILED, for the log; a server never sends it to the client. No secret is in it. */
    struct security_failure failure;
    const char *client_message; /* server: static text for the client of a failed login, or null */
};

/* One side of a mechanism with its settings and keys. A mechanism puts it at the start of its own
 * state. */
struct sasl_provider {
    /* Safe from every thread; does not block. `host` is the server's, and null on a server. */
    struct sasl_exchange *(*begin)(struct sasl_provider *provider, const char *host);
    /* No exchange may be left. */
    void (*free)(struct sasl_provider *provider);
    /* Makes the steps that wait for a remote service fail, now and later. May be null. */
    void (*cancel)(struct sasl_provider *provider);
};

struct sasl_setting {
    const char *name;  /* as the user wrote it, for messages */
    const char *value; /* trimmed; null: not set, so that Kafka's default applies */
};

struct jaas_entry;

/* The input for opening a provider. It is valid only during that call. */
struct sasl_settings {
    /* Looks up one of Kafka's sasl.* or ssl.* keys. */
    struct sasl_setting (*find)(const struct sasl_settings *settings, const char *key);
    const struct jaas_entry *jaas; /* the mechanism's login module (jaas.h); null: there is none */
    const char *jaas_source;       /* the key or file that it came from, or would; for messages */
    const struct jaas_entry *modules; /* all modules of that key or section, or null */
};

/* "SCRAM-SHA-256", and the reverse, which is false for a name that is not known. */
const char *sasl_mechanism_name(enum sasl_mechanism mechanism);
MUST_USE bool sasl_mechanism_parse(struct view name, enum sasl_mechanism *mechanism);

/* The client side of a mechanism. Null on a failure, whose text names the key and the cause. */
struct sasl_provider *sasl_client_open(enum sasl_mechanism mechanism,
                                       const struct sasl_settings *settings,
                                       struct security_failure *failure);

/* Null is allowed for both. An exchange must come from memory_new_zero. */
void sasl_provider_free(struct sasl_provider *provider);
void sasl_exchange_free(struct sasl_exchange *exchange);

#endif
