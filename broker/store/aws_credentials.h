/* AWS credentials, from the first source that is set: the keys, the environment, web identity, the
 * shared credentials file, a container's endpoint, instance metadata, or an ECS task role. */
#ifndef OTTLA_BROKER_STORE_AWS_CREDENTIALS_H
#define OTTLA_BROKER_STORE_AWS_CREDENTIALS_H

#include "broker/config/config.h"
#include "broker/store/aws_http.h"
#include "security/refresher.h"

struct aws_credentials {
    char key_id[256];
    char secret[256];
    char token[8192];   /* empty: none */
    const char *source; /* static text */
    int64_t expires_ms; /* on the wall clock; 0: not known */
};

struct aws_credential_cache {
    struct refresher refresher; /* refresher_free releases the cache */
    const struct config *config;
    struct http_client *http;
    const char *region;
    struct aws_credentials current; /* none while its source is null */
    struct store_error failure;
};

/* The caller then sets the region. `is_cancelled` is that of the client. */
void aws_credentials_init(struct aws_credential_cache *cache, const struct config *config,
                          struct http_client *http, atomic_bool *is_cancelled);

/* Whether a source is set that has, or may have, an https endpoint. */
bool aws_credentials_may_use_https(const struct config *config);

/* The current credentials. Blocks only until the first attempt to read them has ended. A thread
 * reads them again ahead of their expiry; if that fails, the old ones stay in use. */
MUST_USE enum status aws_credentials_get(struct aws_credential_cache *cache,
                                         struct aws_credentials *credentials,
                                         struct store_error *error);

/* Reads a profile from the text of a shared credentials file. False if it has no key there. */
bool aws_credentials_parse(struct view text, const char *profile,
                           struct aws_credentials *credentials);

/* An environment variable, or `fallback` if it is empty. */
const char *aws_variable(const char *name, const char *fallback);

#endif
