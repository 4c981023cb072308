/* Inspecting transactions and producers, and ending transactions by force (KIP-664). */
#ifndef OTTLA_CLIENT_ADMIN_TRANSACTIONS_H
#define OTTLA_CLIENT_ADMIN_TRANSACTIONS_H

#include "client/admin/list_call.h"
#include "client/admin/partitions.h"

struct transaction_filter {
    int64_t min_duration_ms; /* negative: any */
    const char *id_pattern;  /* null: any */
    int64_t *producer_ids;   /* none: any */
    int32_t producer_ids_count;
};

struct transaction_info {
    const char *id;
    int32_t coordinator;
    int64_t producer_id;
    const char *state;
    /* A listing lacks the rest. */
    int16_t producer_epoch;
    int32_t timeout_ms;
    int64_t start_ms; /* negative: none */
    struct topic_partitions partitions;
    struct failure failure; /* of a description, which then has only the id */
};

struct transaction_infos {
    struct transaction_info *items;
    int32_t count;
    bool is_complete; /* false: a coordinator is offline, so transactions may be missing */
};

/* A producer as one partition knows it. */
struct producer_info {
    struct topic_partition key;
    int64_t id;
    int32_t epoch;
    int32_t coordinator_epoch; /* -1: no marker was written yet */
    int32_t last_sequence;
    int64_t last_timestamp_ms;
    int64_t transaction_start_offset; /* negative: no transaction is open */
};

struct producer_infos {
    struct producer_info *items;
    int32_t count;
};

/* The transactional ids of all coordinators. */
MUST_USE bool admin_list_transactions(struct client *client, struct arena *arena,
                                      const struct transaction_filter *filter,
                                      struct transaction_infos *transactions);

/* The state of each transactional id. */
struct transaction_info *admin_describe_transactions(struct client *client, struct arena *arena,
                                                     struct strings ids);

/* The same for one, whose failure becomes the client's. */
MUST_USE bool admin_describe_transaction(struct client *client, struct arena *arena, const char *id,
                                         struct transaction_info *transaction);

/* Appends the producers of a partition: on that broker, or with -1 on the leader. */
MUST_USE bool admin_describe_producers(struct client *client, struct arena *arena,
                                       struct topic_partition key, int32_t broker,
                                       struct producer_infos *producers);

/* The same for the sorted partitions. Returns the first one that fails, or null. */
const struct topic_partition *admin_list_producers(struct client *client, struct arena *arena,
                                                   struct topic_partitions keys, int32_t broker,
                                                   struct producer_infos *producers);

/* Writes an abort marker to the producer's partition, without its coordinator. */
MUST_USE bool admin_abort_transaction(struct client *client, struct arena *arena,
                                      const struct producer_info *producer);

/* Raises the epoch of a transactional id, which aborts its open transaction. */
MUST_USE bool admin_fence_producer(struct client *client, struct arena *arena, const char *id);

/* The same if the transaction that began at that time is still open. Otherwise it fails with
 * KAFKA_INVALID_TXN_STATE. A time of -1 stands for any state of an id that exists. */
MUST_USE bool admin_abort_open(struct client *client, struct arena *arena, const char *id,
                               int64_t start_ms);

#endif
