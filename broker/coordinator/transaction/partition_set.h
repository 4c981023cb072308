/* The partitions of a transaction, sorted by topic and number, in the layout of its log record. */
#ifndef OTTLA_BROKER_COORDINATOR_TRANSACTION_PARTITION_SET_H
#define OTTLA_BROKER_COORDINATOR_TRANSACTION_PARTITION_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/view.h"
#include "messages/coordinator_txn.h"

/* A topic's name and partition numbers. */
#define TRANSACTION_TOPIC transaction_log_value_partitions_schema

/* Zeroed: empty. It owns its names and arrays. */
struct partition_set {
    struct TRANSACTION_TOPIC *topics;
    int32_t topic_count;
    size_t record_bytes;  /* an upper bound of its size in a record */
    size_t counted_bytes; /* common/state_memory.h */
};

/* Upper bounds of what a topic, besides its name, and a partition add to a record. */
enum { PARTITION_SET_TOPIC_BYTES = 8, PARTITION_SET_PARTITION_BYTES = 4 };

/* An estimate of a set's memory. */
static inline size_t partition_set_memory(size_t record_bytes, int32_t topic_count)
{
    return 2 * record_bytes + 96 * (size_t)topic_count;
}

/* Whether the set has any partition of the topic. */
bool partition_set_has_topic(const struct partition_set *set, struct view topic);

/* Whether the set has the partition. */
bool partition_set_has(const struct partition_set *set, struct view topic, int32_t partition);

/* Adds the partitions that the set lacks. */
void partition_set_add(struct partition_set *set, const struct TRANSACTION_TOPIC *topics,
                       int32_t topic_count);

/* Removes the partition, if the set has it. */
void partition_set_remove(struct partition_set *set, struct view topic, int32_t partition);

/* Releases the memory; the set is empty afterwards. */
void partition_set_clear(struct partition_set *set);

#endif
