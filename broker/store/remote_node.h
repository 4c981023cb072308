/* A node's access to the remote store: the threads that call it, the cluster's folder in it, rate
 * limits and counters. It exists only if a store is configured, and all shards share it. */
#ifndef OTTLA_BROKER_STORE_REMOTE_NODE_H
#define OTTLA_BROKER_STORE_REMOTE_NODE_H

#include "broker/net/shard.h"
#include "storage/log_writer.h"
#include "storage/remote/object_store.h"

struct service_memory;

/* Each has its own threads, so that none waits behind another. */
enum remote_lane { REMOTE_READ, REMOTE_COPY, REMOTE_CONTROL, REMOTE_SWEEP, REMOTE_LANES };

struct remote_rate {
    _Atomic int64_t bytes_per_second;
    _Atomic uint64_t free_ns; /* when the bytes so far are paid for */
};

struct remote_node {
    struct object_store *store;  /* null with only ottla.restore.url */
    struct object_store *source; /* of ottla.restore.url, or null */
    const char *url;
    struct thread_pool *pools[REMOTE_LANES];
    struct memory_pool *objects; /* the memory of the copy threads */
    struct memory_pool *cache;
    size_t charged_cache_bytes;
    size_t object_bytes;
    size_t cache_bytes;
    struct backups *backups;   /* features/backup/ */
    atomic_bool needs_cleanup; /* a topic was deleted, or a backup created */
    atomic_int listings;       /* pending ListBackups requests */

    struct object_name folder; /* of this cluster; constant once has_folder is set */
    atomic_bool has_folder;
    _Atomic int64_t adopted_ms; /* of the folder's last adoption; 0: none */
    /* The folder has this cluster's marker and history. Without that, the node neither changes the
     * folder nor deletes local data. */
    atomic_bool is_verified;
    atomic_bool is_adopting;  /* the folder may lack listed segments, so local ones stay */
    atomic_bool is_available; /* the last check of the folder succeeded */

    /* Bounds on the metadata offset of every shard's topic images. */
    _Atomic int64_t min_metadata_offset;
    _Atomic int64_t max_metadata_offset;

    /* Dynamic settings. */
    atomic_int wanted_copy_threads;
    atomic_int threads[REMOTE_LANES]; /* the copy threads are those that have memory */
    struct remote_rate rates[REMOTE_CONTROL];
    _Atomic int64_t fetch_wait_ms;
    _Atomic int64_t search_timeout_ms;

    _Atomic uint64_t bytes[REMOTE_CONTROL];
    _Atomic uint64_t errors[REMOTE_LANES];
    _Atomic uint64_t removed_objects;
    _Atomic int64_t cached_bytes;
    _Atomic int64_t last_backup_ms; /* on the active controller; 0: none */
    _Atomic uint64_t failed_backups;
    atomic_bool is_backup_partial;     /* that newest backup */
    _Atomic int64_t damaged_backup_ms; /* the time of the last backup that failed verification */
    _Atomic int64_t verified_ms;       /* when a verification last ended */
};

/* Blocking work on the store. Its owner embeds it and sets the upper part. */
struct remote_job {
    enum remote_lane lane;
    /* On a thread of the lane. It sets `error` if it fails, which is then counted and logged. */
    enum status (*run)(struct remote_job *job);
    /* Later, on the shard. STATUS_CLOSED: the node shuts down. */
    void (*done)(struct remote_job *job, enum status status);
    bool is_quiet; /* `done` reports the failure */

    struct remote_node *node;
    struct store_error error;
    struct shard *shard;
    struct log_job work;
    struct mail mail;
};

/* Sets broker->remote if the configuration has a store. A failure is logged. */
MUST_USE enum status remote_node_open(struct broker *broker, struct service_memory *memory);

/* On shard 0: counts the cache's bytes, and fits the copy threads to the memory that other services
 * leave. Null is allowed. */
void remote_node_update_memory(struct remote_node *node);

/* Takes over the dynamic settings. */
void remote_node_configure(struct remote_node *node, const struct config *config);

/* Cancels all jobs and ends the threads; the shards must drain afterwards. Null is allowed. */
void remote_node_stop(struct remote_node *node);

/* Null is allowed. */
void remote_node_free(struct remote_node *node);

/* Whether a backup of this name in the cluster's folder has the cluster's history. */
bool remote_node_trusts(const struct remote_node *node, const char *backup);

/* Queues the job. */
void remote_job_submit(struct shard *shard, struct remote_job *job);

/* Whether the rate limit allows another transfer now. */
bool remote_rate_admits(const struct remote_rate *rate);

/* Charges a transfer that starts. */
void remote_rate_charge(struct remote_rate *rate, size_t bytes);

#endif
