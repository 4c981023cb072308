/* The phases of a scrape that copy state out of the shards (snapshot.h). */
#ifndef OTTLA_FEATURES_HTTP_METRICS_COLLECT_H
#define OTTLA_FEATURES_HTTP_METRICS_COLLECT_H

struct snapshot;

/* Starts phase 1, on shard 0. */
void collect_metadata(struct snapshot *snapshot);

/* Starts phase 2, on all shards. */
void collect_shards(struct snapshot *snapshot);

#endif
