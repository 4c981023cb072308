/* The metrics of share partitions and share sessions. */
#ifndef OTTLA_FEATURES_QUEUES_METRICS_H
#define OTTLA_FEATURES_QUEUES_METRICS_H

struct exposition;
struct shard_sample;
struct snapshot;

/* On the sample's shard. */
void share_sample(struct shard_sample *sample);

/* On the HTTP thread. */
void render_share(struct exposition *out, const struct snapshot *snapshot);

#endif
