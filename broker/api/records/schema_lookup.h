/* A shard's question to the Schema Registry of its node: whether an id is registered for a topic.
 * Each shard remembers the approved ones for a short time. */
#ifndef OTTLA_BROKER_API_RECORDS_SCHEMA_LOOKUP_H
#define OTTLA_BROKER_API_RECORDS_SCHEMA_LOOKUP_H

#include "broker/api/records/batch_rules.h"
#include "broker/net/shard.h"

struct schema_cache;
struct validation;

enum { SCHEMA_LOOKUP_PATH_BYTES = 384 };

struct schema_lookup {
    struct mail mail;
    struct shard *shard;
    char path[SCHEMA_LOOKUP_PATH_BYTES]; /* of a GET request */
    int status;                          /* of its response */
    struct validation *validation;       /* null: cancelled */
};

/* Any thread may call `ask`. It sets the status later, and then posts the mail to the shard. */
struct schema_directory {
    void (*ask)(void *context, struct schema_lookup *lookup);
    void *context;
};

/* Drops the check's ids that the cache approves, and returns a new lookup for the next. Null if the
 * check is decided. The cache is made at the first call, and released with free(). */
struct schema_lookup *schema_lookup_next(struct schema_cache **cache, struct shard *shard,
                                         struct batch_check *check);

/* Applies the lookup's status to the check and the cache. */
void schema_lookup_apply(struct schema_cache *cache, struct batch_check *check, int status);

#endif
