/* A URL of an identity provider: http:, https: or file:. libcurl is loaded for the first two. As
 * in Kafka, the stores for https: are in the login module's ssl.* options, and the proxy variables
 * of the environment are not used. */
#ifndef OTTLA_SECURITY_OAUTH_ENDPOINT_H
#define OTTLA_SECURITY_OAUTH_ENDPOINT_H

#include <jansson.h>
#include <stdatomic.h>

#include "security/http_tls.h"
#include "security/sasl.h"

#define OAUTH_DISCOVERY_PATH "/.well-known/openid-configuration"

enum { ENDPOINT_MAX_BYTES = 1024 * 1024 };

struct oauth_endpoint {
    char *key; /* for messages, which never show the URL: it may have a password */
    char *url;
    char *path;       /* of a file: URL, else null */
    char *token_path; /* owned: a file with a bearer token for each GET; null: none */
    struct http_tls tls;
    struct arena arena; /* of `tls` */
    int64_t connect_ms;
    int64_t read_ms;
    int64_t backoff_ms;
    int64_t backoff_max_ms;
    atomic_bool is_cancelled; /* any thread may set it, to end a request within a second */
};

/* A POST. */
struct oauth_form {
    const char *login; /* USER:PASSWORD for HTTP Basic authentication, or null */
    struct view body;
};

/* One request to an http: or https: URL of the same provider. */
struct oauth_request {
    const char *url;
    const struct oauth_form *form; /* null: a GET */
    const atomic_bool *is_cancelled;
    bool is_retriable; /* after a failure: it was one of the network or the server */
};

/* Reads the URL, the timeouts, and the keys `backoff_key` and `backoff_max_key`, into a zeroed
 * endpoint. oauth_endpoint_free releases it, also after a failure. */
MUST_USE bool oauth_endpoint_open(struct oauth_endpoint *endpoint, struct sasl_setting url,
                                  const char *backoff_key, const char *backoff_max_key,
                                  const struct sasl_settings *settings,
                                  struct security_failure *failure);
void oauth_endpoint_free(struct oauth_endpoint *endpoint);

/* For unsigned tokens, which use no URL: warns of the login module's ssl.* options. */
void oauth_warn_without_endpoint(struct sasl_setting url, const struct sasl_settings *settings);

/* Sets the empty buffer to the content; `form` is null for a GET. Blocks, and retries after network
 * and server errors for up to backoff_max_ms. */
MUST_USE bool oauth_endpoint_read(struct oauth_endpoint *endpoint, const struct oauth_form *form,
                                  struct buffer *content, struct security_failure *failure);

/* One attempt with the endpoint's stores and timeouts. Safe from every thread. */
MUST_USE bool oauth_endpoint_request(const struct oauth_endpoint *endpoint,
                                     struct oauth_request *request, struct buffer *content,
                                     struct security_failure *failure);

/* The URL of that name in the endpoint's discovery document. Null, with a failure, if it is missing
 * or less secure than the endpoint's. */
const char *oauth_discovered_url(const struct oauth_endpoint *endpoint, const json_t *document,
                                 const char *name, struct security_failure *failure);

/* Appends the text with percent-encoding. */
void oauth_append_encoded(struct buffer *buffer, const char *text);

/* Appends a field to a form or a query. */
void oauth_append_field(struct buffer *form, const char *name, const char *value);

/* The same for each of "name=value,...", except `skipped`. Both may be null. */
void oauth_append_pairs(struct buffer *form, const char *pairs, const char *skipped);

#endif
