/* Keeps the producer state of a shard's logs within the node's share (CLIENT_PRODUCERS).
 *
 * Idle producers are evicted first. A producer that may still retry keeps its state, so the leader
 * admits fewer new ones instead. A follower cannot, and evicts early at 1.5 times the share.
 *
 * - From half of the share, or 100,000 producers of a partition, idle ones are evicted: the
 *   longest idle of the larger tables, and none with an open transaction.
 * - From 2/3, large clients get no producer id.
 * - From the whole share, or 250,000, their new producers cannot write.
 * - From 3/2, or 300,000, producers are evicted before they are idle, with a warning. That also
 *   serves a start with a smaller budget.
 *
 * After a restart, and in a mirror or a restore, a batch's timestamp stands for its arrival. A
 * catch-up copies old batches too, so the leader says from which offsets on its producers have
 * state and are not idle. The copy keeps the last five batches of an idle producer too, because
 * its idleness may be only an estimate. */
#ifndef OTTLA_BROKER_REPLICA_MEMORY_PRODUCER_MEMORY_H
#define OTTLA_BROKER_REPLICA_MEMORY_PRODUCER_MEMORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/view.h"

struct client_origin;
struct partition;
struct replicas;

/* A shard's. Start it zeroed. */
struct producer_memory {
    size_t counted_bytes;
    uint64_t logged_evictions;
};

/* Counts the state after a batch was applied, and evicts a few producers if it has grown. */
void producer_memory_appended(struct partition *partition, struct view batch, int64_t wall_ms);

/* The same after a log was opened, with as many evictions as that needs. */
void producer_memory_opened(struct replicas *replicas);

/* Advances the age of the producers, and goes on evicting. */
void producer_memory_tick(struct replicas *replicas, uint64_t now_ms);

/* On the leader: whether the client may add a producer to the partition. */
bool producer_memory_admits(struct partition *partition, const struct client_origin *origin);

#endif
