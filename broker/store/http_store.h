/* An object store behind HTTP: retries, checks of responses, and paged listings. A dialect adds the
 * addresses, signatures and XML names of one service. */
#ifndef OTTLA_BROKER_STORE_HTTP_STORE_H
#define OTTLA_BROKER_STORE_HTTP_STORE_H

#include "broker/store/credentials.h"

struct http_store {
    struct object_store base;
    const struct store_dialect *dialect;
    struct arena arena;
    struct http_client http;
    struct credential_cache credentials;
    const char *bucket;
    const char *prefix; /* a folder */
};

struct store_target {
    const char *name;   /* of an object, below the prefix; null for a page of a listing */
    const char *folder; /* of that listing, with the prefix */
    const char *token;  /* of the page; empty for the first one */
    const char *after;  /* names up to this one are not needed; may be null */
    int page_names;     /* for a store that ignores `after` */
};

struct store_dialect {
    size_t size; /* of its own struct, which starts with a struct http_store */
    const struct credential_provider *credentials;
    bool (*configure)(struct http_store *store, struct security_failure *failure);
    /* Sets the URL and signs. The call has no header yet, or only Range. */
    void (*prepare)(struct http_store *store, struct http_client_call *call,
                    const struct store_target *target, const struct store_credentials *credentials,
                    struct arena *arena);
    /* Elements of a page. Each page has `end_path`, and the last one has `end_text` there. */
    const char *object_path, *folder_path, *token_path, *end_path, *end_text;
    bool ignores_after; /* so a listing in parts needs its bookmark */
};

/* `location` is BUCKET or BUCKET/PREFIX. Null if a setting is invalid or a library is missing.
 * Sends no request. */
struct object_store *http_store_new(const struct store_dialect *dialect,
                                    const struct config *config, const char *location,
                                    struct store_error *error);

#endif
