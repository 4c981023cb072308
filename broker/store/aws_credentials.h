/* AWS credentials, from the first source that is set: the keys, the environment, web identity, the
 * shared credentials file, a container's endpoint, instance metadata, or an ECS task role. */
#ifndef OTTLA_BROKER_STORE_AWS_CREDENTIALS_H
#define OTTLA_BROKER_STORE_AWS_CREDENTIALS_H

#include "broker/config/config.h"
#include "broker/store/aws_http.h"

struct aws_credentials {
    char key_id[256];
    char secret[256];
    char token[8192];   /* empty: none */
    const char *source; /* static text */
};

struct aws_credential_cache {
    pthread_mutex_t lock;
    const struct config *config;
    struct http_client *http;
    const char *region;
    struct aws_credentials current; /* none while its source is null */
    struct store_error failure;
    uint64_t refresh_ms;
};

/* The current credentials. They are read again every few minutes; if that fails, the old ones stay
 * in use. Blocks. */
MUST_USE enum status aws_credentials_get(struct aws_credential_cache *cache,
                                         struct aws_credentials *credentials,
                                         struct store_error *error);

/* Reads a profile from the text of a shared credentials file. False if it has no key there. */
bool aws_credentials_parse(struct view text, const char *profile,
                           struct aws_credentials *credentials);

/* An environment variable, or `fallback` if it is empty. */
const char *aws_variable(const char *name, const char *fallback);

#endif
