/* The share state of a shard, for the files of this folder. */
#ifndef OTTLA_BROKER_API_SHARE_SHARD_STATE_H
#define OTTLA_BROKER_API_SHARE_SHARD_STATE_H

#include <stdbool.h>

#include "base/list.h"
#include "broker/api/share/share_stats.h"

struct shard;

struct share_shard {
    struct list retries; /* state calls that wait for their next attempt */
    struct share_stats stats;
    bool is_stopped;
};

/* Whether every node of the cluster supports share groups. */
bool share_groups_are_enabled(const struct shard *shard);

/* Ends the state calls that wait for their next attempt. */
void share_state_calls_stop(struct shard *shard);

#endif
