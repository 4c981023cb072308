/* The blocking requests of the late node's scenario. Each is repeated until it succeeds, at the
 * node that really leads its partition or coordinator. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LATE_REQUESTS_H
#define OTTLA_TESTS_SIM_CLUSTER_LATE_REQUESTS_H

#include "broker/replica/core/partition.h"
#include "tests/sim/cluster/node.h"

struct late_producer {
    int version; /* of transactions */
    int64_t id;
    int16_t epoch;
};

/* The topic as the node with the newest metadata has it, or null. */
const struct topic_image *late_topic(const char *name);

/* The replica that leads that topic's partition, or null. */
struct partition *late_leader(const char *name, int32_t partition);

/* Creates the topics of the three coordinators. `retrying` runs after each failed request. */
void late_requests_start(void (*retrying)(void));

/* Deletes the topic if it exists, and creates it with one partition. */
void late_recreate(const char *name, int32_t *replicas, int32_t replica_count);

/* Adds one partition. */
void late_grow(const char *name, int32_t *replicas, int32_t replica_count);

/* Gets the producer's id and epoch. */
void late_init_producer(struct late_producer *producer);

/* Writes one record in the producer's transaction, and returns its offset. */
int64_t late_produce(const struct late_producer *producer, const char *name, int32_t partition,
                     int32_t sequence);

/* Commits or aborts. */
void late_end_transaction(struct late_producer *producer, bool commits);

/* The committed offset of the consumer group; -1: none. */
void late_commit_offset(const char *name, int32_t partition, int64_t offset);
int64_t late_fetch_offset(const char *name, int32_t partition);

/* The start offset of the share group, which its share coordinator stores; -1: none. */
void late_set_queue(const char *name, int32_t partition, int64_t offset);
int64_t late_describe_queue(const char *name, int32_t partition);

/* Deletes the share group, if it exists. */
void late_delete_queue(void);

#endif
