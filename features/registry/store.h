/* Keeps the catalog in step with the topic, and appends to the topic conditionally. It has no
 * thread: requests take turns on one Kafka client. Safe from every thread. */
#ifndef OTTLA_FEATURES_REGISTRY_STORE_H
#define OTTLA_FEATURES_REGISTRY_STORE_H

#include <pthread.h>

#include "features/registry/topic.h"

/* The result of replaying the topic up to `position`. */
struct image {
    struct catalog catalog;
    int64_t position;
    struct ticket ticket;
};

struct store {
    struct registry_settings settings;
    pthread_rwlock_t image_lock; /* readers of the next two hold it */
    struct image image;
    char cluster_id[64];
    atomic_uint_fast64_t failed_ms; /* when the last sync failed; 0: it succeeded */
    atomic_uint_fast64_t synced_ns; /* the start of the last successful sync */

    pthread_mutex_t lock; /* for the rest */
    struct client *client;
    struct client_proxy proxy;
    struct topic_end end;
    bool is_loaded;
    struct image loading; /* replaces the image when it is complete */
    uint64_t metadata_due_ms;
    const char *awaited; /* the value of this node's marker, until it is replayed */
};

/* One request's use of the store. */
struct store_access {
    struct store *store;
    struct http_api_call *call;
    uint64_t deadline_ms;
    struct last_failure failure;
};

enum store_outcome { STORE_WRITTEN, STORE_CONFLICT, STORE_FAILED };

/* Neither blocks. */
void store_init(struct store *store, const struct registry_settings *settings);
void store_destroy(struct store *store);

/* Afterwards the image has every write that any node acknowledged before `since_ns`. */
MUST_USE bool store_sync(struct store_access *access, uint64_t since_ns);

/* Appends records that end with a marker, unless another write has followed the image that had
 * this ticket. It syncs afterwards. After STORE_FAILED they may have been written. */
enum store_outcome store_append(struct store_access *access, struct ticket ticket,
                                struct vector records);

#endif
