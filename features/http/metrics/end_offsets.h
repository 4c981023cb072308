/* Phase 3 of a scrape (snapshot.h): the end offsets of partitions that this node's consumer groups
 * read and other nodes lead. A local follower's log would not do, because it may be behind. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_END_OFFSETS_H
#define OTTLA_FEATURES_HTTP_METRICS_END_OFFSETS_H

#include <stdbool.h>

struct snapshot;

/* Starts the phase and returns true, or returns false if no other node is needed. */
bool end_offsets_request(struct snapshot *snapshot);

/* After the phase: stores the responses in the partitions' samples. Partitions whose leader did
 * not respond stay without an end offset. */
void end_offsets_apply(struct snapshot *snapshot);

/* Frees the calls, before the snapshot. */
void end_offsets_free(struct snapshot *snapshot);

#endif
