/* The credentials of an object store, from the first of its provider's sources that is set. */
#ifndef OTTLA_BROKER_STORE_CREDENTIALS_H
#define OTTLA_BROKER_STORE_CREDENTIALS_H

#include "broker/config/config.h"
#include "broker/store/store_http.h"
#include "security/refresher.h"

struct store_credentials {
    char key_id[256];
    char secret[256];
    char token[16384];  /* empty: none */
    bool is_bearer;     /* the token is an OAuth access token */
    const char *source; /* static text */
    int64_t expires_ms; /* on the wall clock; 0: not known */
};

struct credential_lookup {
    struct credential_cache *cache;
    struct arena arena;
    struct buffer response;
    struct store_credentials found;
    struct store_error error;
};

struct credential_source {
    enum status (*read)(struct credential_lookup *lookup); /* STATUS_NOT_FOUND: it is not set */
    const char *name;
};

struct credential_provider {
    const char *name;
    const struct credential_source *sources;                        /* up to a zeroed one */
    const char *(*fault_of)(const struct store_credentials *found); /* null: they are usable */
    const char *settings;                                           /* named if no source is set */
};

struct credential_cache {
    const struct credential_provider *provider;
    const struct config *config;
    struct http_client *http;
    const char *region;               /* of AWS */
    struct refresher refresher;       /* refresher_free releases the cache */
    struct store_credentials current; /* none while its source is null */
    struct store_error failure;
};

/* The caller sets the first four fields. `is_cancelled` is that of the client. */
void credentials_init(struct credential_cache *cache, atomic_bool *is_cancelled);

/* The current credentials. Blocks only until the first attempt to read them has ended. A thread
 * reads them again ahead of their expiry; if that fails, the old ones stay in use. */
MUST_USE enum status credentials_get(struct credential_cache *cache,
                                     struct store_credentials *credentials,
                                     struct store_error *error);

/* Copies a trimmed value. One that is too long becomes unprintable. */
void credential_copy(char *to, size_t size, struct view value);

/* Whether no field has a control character. */
bool credentials_are_printable(const struct store_credentials *found);

/* The trimmed content of a file, in the lookup's arena. */
enum status credential_read_file(struct credential_lookup *lookup, const char *path,
                                 struct view *text);

/* Runs a call with at most one header, into the lookup's response. It must get the status 200. */
enum status credential_request(struct credential_lookup *lookup, struct http_client_call call);

/* An environment variable, or `fallback` if it is empty. */
const char *store_variable(const char *name, const char *fallback);

#endif
