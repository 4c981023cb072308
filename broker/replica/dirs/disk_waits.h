/* Partition groups that wait for a data directory, so that metadata rounds need not.
 *
 * A shard applies every round at once. A partition group that cannot follow yet is skipped, and
 * gets the latest image of its topic when its wait ends. It is either held, while its files are
 * being replaced, or not open yet, until its directory is ready for it and the shard has time.
 *
 * A directory is ready when the group's entry in the directory table is durable, it is not
 * stalled, and it is removing no replica of a topic with that name. A group is held while it is
 * being discarded or moved aside, and from the final pass of a directory move on. */
#ifndef OTTLA_BROKER_REPLICA_DIRS_DISK_WAITS_H
#define OTTLA_BROKER_REPLICA_DIRS_DISK_WAITS_H

#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "broker/net/shard.h"

struct group;
struct replicas;
struct shard_dir;
struct topic_image;

/* Start it zeroed. */
struct group_hold {
    UT_hash_handle hh;
    uint64_t id;
    struct topic_image *topic; /* a reference; null: the hold is not taken */
    struct shard_dir *dirs[2]; /* that may have its files */
    bool is_deleted;           /* its topic's name is a pending deletion in both */
    /* If set after disk_waits_hold: dirs[0] has failed, and its jobs may never end. */
    void (*dir_failed)(struct group_hold *hold);
};

/* Of one shard. Start it zeroed. */
struct disk_waits {
    struct group_hold *holds;        /* uthash by id */
    struct unopened_group *unopened; /* likewise */
    unsigned min_starting;           /* the lowest groups_starting of the current round */
    uint64_t round_deadline_ms;      /* unless that falls further */
    struct shard_task retry;         /* in the next turn, after a time slice has ended */
};

/* Metadata rounds skip the partition group from now on, whether it is open or not. Its files stay
 * in its directory, or go to `target`. */
void disk_waits_hold(struct group_hold *hold, const struct group *group, struct shard_dir *target);

/* Ends the hold, if it is taken, and applies the skipped changes, which may close the group. */
void disk_waits_release(struct replicas *replicas, struct group_hold *hold);

/* A secondary directory has failed: runs dir_failed of its holds. */
void disk_waits_dir_failed(struct replicas *replicas, const struct shard_dir *dir);

/* Whether metadata rounds skip the partition group. */
bool disk_waits_is_held(const struct replicas *replicas, uint64_t id);

/* The topic is deleted. True if the partition group is held, and is removed later. */
bool disk_waits_defer_removal(struct replicas *replicas, uint64_t id);

/* Whether the directory can take new files of the topic: it is not stalled, and none of that name
 * are being removed. */
bool disk_waits_dir_is_ready(const struct shard_dir *dir, const struct topic_image *topic);

/* True if the partition group cannot be opened yet, or the time slice is over; disk_waits_retry
 * then does it. */
bool disk_waits_defer_open(struct replicas *replicas, struct topic_image *topic, uint64_t id);

/* Opens the partition groups whose directories have become ready. At shutdown it forgets all. */
void disk_waits_retry(struct replicas *replicas);

/* Also ends a round in which no partition group has started for GROUP_START_MS. */
void disk_waits_tick(struct replicas *replicas, uint64_t now_ms);

#endif
