/* The scrub of one replica, a step at a time: each of its logs, on a follower their comparison with
 * the leader's, and on request the remote segments of its partitions. Between steps it holds no
 * pointer to the partition group. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_SCRUB_GROUP_SCRUB_H
#define OTTLA_BROKER_REPLICA_JOBS_SCRUB_GROUP_SCRUB_H

#include "broker/net/shard.h"
#include "storage/remote/object_store.h"

struct group_scrub;

struct scrub_step {
    uint64_t read_bytes;
    bool is_corrupt;            /* a local range, which repair.h takes over */
    bool has_error;             /* anything else, which nothing repairs */
    struct store_error problem; /* describes either */
    uint64_t compared_bytes;    /* read a second time, for the comparison */
};

/* `done` gets the result of each step, perhaps inside group_scrub_step. */
struct group_scrub *group_scrub_new(struct shard *shard, uint64_t group_id, bool reads_remote,
                                    void (*done)(struct shard *shard,
                                                 const struct scrub_step *step));

/* Starts a step. STATUS_NOT_FOUND: the scrub is complete. STATUS_BUSY: retry later. */
MUST_USE enum status group_scrub_step(struct group_scrub *scrub);

/* No step may be in flight. Null is allowed. */
void group_scrub_free(struct group_scrub *scrub);

#endif
