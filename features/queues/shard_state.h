/* The share state of a shard, for the files of this folder. */
#ifndef OTTLA_FEATURES_QUEUES_SHARD_STATE_H
#define OTTLA_FEATURES_QUEUES_SHARD_STATE_H

#include <stdbool.h>

#include "base/list.h"
#include "features/queues/partition/partition.h"

struct shard;

struct share_shard {
    struct share_leader *leaders;    /* uthash (leader.h) */
    struct buffer key;               /* for a lookup among them */
    struct share_sessions *sessions; /* the broker's, on shard 0 only (session.h) */
    struct share_counters counters;
    uint64_t dead_lettered;
    uint64_t hash_seed;    /* of record keys, so that no producer can choose collisions */
    struct list examiners; /* the tasks of fetches that wait while `is_examining` */
    struct list waiting;   /* struct share_fetch: those that wait for records */
    bool is_examining;
    bool is_stopped;
};

/* The share sessions of the shard's broker. */
struct share_sessions *share_sessions_of(const struct shard *shard);

#endif
