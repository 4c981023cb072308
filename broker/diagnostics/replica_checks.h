/* The findings about a node's replicas: those that wait for a catch-up, are hot or should not lead.
 * Each shard adds its part to a round, and the last one judges it. The cost follows the partitions
 * that were written, not those that are stored. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_REPLICA_CHECKS_H
#define OTTLA_BROKER_DIAGNOSTICS_REPLICA_CHECKS_H

#include <stdint.h>

struct replica_checks;
struct shard;

/* Empty checks. */
struct replica_checks *replica_checks_new(void);
void replica_checks_free(struct replica_checks *checks);

/* Adds the shard's part, unless the current round has it. On the shard's thread. */
void replica_checks_add(struct replica_checks *checks, struct shard *shard);

#endif
