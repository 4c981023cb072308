/* Topic partitions as the keys of admin results.
 *
 * Conventions of cli/admin: an operation takes the client and an arena for its results. It returns
 * false, with the reason in client_failure(), when it fails as a whole; a result for one topic,
 * partition or group has a `struct failure` of its own. Results are sorted. Nothing is printed. */
#ifndef OTTLA_CLIENT_ADMIN_PARTITIONS_H
#define OTTLA_CLIENT_ADMIN_PARTITIONS_H

#include "client/metadata.h"

struct topic_partition {
    const char *topic;
    int32_t partition;
};

struct topic_partitions {
    struct topic_partition *items;
    int32_t count;
};

/* The outcome of an operation on one partition. */
struct partition_result {
    struct topic_partition key;
    struct failure failure;
};

struct partition_results {
    struct partition_result *items;
    int32_t count;
};

/* Orders topic partitions, and structs whose first member is one. */
int admin_compare_partitions(const void *a, const void *b);

/* The element of an array sorted that way; null when there is none. */
void *admin_find_partition(const void *items, int32_t count, size_t size,
                           struct topic_partition key);
#define ADMIN_FIND(array, key) \
    admin_find_partition((array).items, (array).count, sizeof *(array).items, (key))

/* The keys of an array of structs whose first member is a topic partition. */
struct topic_partitions admin_keys(struct arena *arena, const void *items, int32_t count,
                                   size_t size);
#define ADMIN_KEYS(arena, array) \
    admin_keys((arena), (array).items, (array).count, sizeof *(array).items)

/* Sorts and removes duplicates. */
void admin_sort_unique(struct topic_partitions *partitions);

/* The distinct topic names, sorted. */
struct strings admin_topic_names(struct arena *arena, struct topic_partitions partitions);

/* All partitions of the topics. */
struct topic_partitions admin_partitions_of(struct arena *arena, struct topic_infos topics);

/* "orders-3" */
const char *admin_partition_name(struct arena *arena, struct topic_partition key);

/* Appends a result with the error of a response. */
void admin_add_result(struct arena *arena, struct partition_results *results, struct view topic,
                      int32_t partition, int code, struct view message);

/* Appends a zeroed element to an array field of a request. */
#define ADMIN_PUSH(arena, field) ARRAY_PUSH_TO(arena, field, field##_count)

#endif
