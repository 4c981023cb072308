/* The metadata barrier: proof that this node has applied everything that the active controller had
 * committed at some moment.
 *
 * A topic that this node does not know may be deleted, or newer than its metadata. Whoever has met
 * a reference to it must pass a barrier, and look again, before dropping anything. Time alone never
 * lets a barrier pass: it fails for as long as there is no active controller, or this node lags.
 * docs/internals/deletions.md lists the users. */
#ifndef OTTLA_BROKER_QUORUM_LAG_METADATA_BARRIER_H
#define OTTLA_BROKER_QUORUM_LAG_METADATA_BARRIER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "broker/metadata/cache/metadata_cache.h"

struct shard;

/* Whether this node's metadata is at least as new as the controller's was at the first call with
 * this barrier. If not, call again later: the calls drive the work. */
MUST_USE bool metadata_barrier_pass(struct shard *shard, struct metadata_barrier *barrier);

/* Whether a leader has announced a partition group that is newer than this node's metadata. A topic
 * name may then stand for another topic than it does here. */
bool metadata_lacks_announced_group(struct shard *shard);

/* Releases the shard's state, after its controller calls have ended. */
void metadata_checks_free(struct shard *shard);

#endif
