/* The life cycle of a shard's share state. */
#include "broker/api/share/share_shard.h"

void share_shard_open(struct shard *shard)
{
    (void)shard;
}

void share_shard_stop(struct shard *shard)
{
    (void)shard;
}

void share_shard_close(struct shard *shard)
{
    (void)shard;
}

void share_shard_prepare(struct shard *shard, struct group_start *start)
{
    (void)shard;
    (void)start;
}

void share_shard_topic_deleted(struct shard *shard, const struct topic_image *topic)
{
    (void)shard;
    (void)topic;
}
