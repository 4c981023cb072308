/* What the node that leads the metadata log does about the other brokers: fences those that nobody
 * has heard for broker.session.timeout.ms, or whose metadata has not advanced for that long while
 * it lags, takes them back when they are there and have caught up, and has brokers that are no
 * voters learn the metadata. */
#ifndef OTTLA_BROKER_QUORUM_FENCING_H
#define OTTLA_BROKER_QUORUM_FENCING_H

#include <stdint.h>

#include "broker/quorum/metadata_state.h"

/* Starts with nobody missed. */
void fencing_init(struct fencing *fencing);

/* Time passes; on shard 0, on whichever node. */
void fencing_tick(struct metadata_log *log, uint64_t now_ms);

/* Releases the memory. */
void fencing_free(struct fencing *fencing);

#endif
