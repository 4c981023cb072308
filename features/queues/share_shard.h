/* A shard's share sessions, share partitions and calls to share coordinators: their life cycle. */
#ifndef OTTLA_FEATURES_QUEUES_SHARE_SHARD_H
#define OTTLA_FEATURES_QUEUES_SHARE_SHARD_H

struct group_start;
struct shard;
struct topic_image;

/* Creates shard->share, before the shard's replicas are open. */
void share_shard_open(struct shard *shard);

/* The node stops, and its client connections are closed: ends everything that waits. It may run
 * more than once, and without share_shard_open. */
void share_shard_stop(struct shard *shard);

/* Releases shard->share, after the replicas are closed. */
void share_shard_close(struct shard *shard);

/* Any partition group of the shard is about to open. */
void share_shard_prepare(struct shard *shard, struct group_start *start);

#endif
