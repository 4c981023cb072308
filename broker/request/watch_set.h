/* The watches that a reader leaves at partitions on any shard, from one request to the next.
 *
 * The set belongs to one request at a time, and is used on that request's shard. A watch is armed
 * on its partition's shard, and fires there once. It then joins the set's queue, and ends the
 * request's wait. So a request visits only partitions whose watch is not armed, and a partition
 * that does not change costs no message. */
#ifndef OTTLA_BROKER_REQUEST_WATCH_SET_H
#define OTTLA_BROKER_REQUEST_WATCH_SET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "base/list.h"

struct shard;
struct shard_task;
struct watch_set;

/* The first member of a reader's own struct, which starts zeroed. */
struct standing_watch {
    /* Private. Every request uses the last members, which share a cache line. */
    struct watch_set *set;
    struct standing_watch *next; /* in the queue, or among those to free */
    struct list_link *link;      /* in the partition's list; only its shard uses it */
    UT_hash_handle hh;
    struct standing_key {
        uint64_t group_id;
        int64_t partition;
    } key;
    atomic_uint state;
    unsigned holds;

    void *owner; /* the reader's to use; null while nothing holds the watch */
};

/* Takes the set from its place, or makes one with watches of this size. */
struct watch_set *watch_set_take(struct watch_set **place, struct shard *here, size_t watch_bytes);

/* Puts it back, unless another one is there or CLIENT_SESSIONS, in which it counts, is half full.
 * After false, the caller ends it. */
bool watch_set_return(struct watch_set *set, struct watch_set **place, struct shard *here);

/* A number above 0 that changes every 500 ms. Not every cause of an error fires a watch, such as a
 * leader that has gone silent, so a reader trusts only what it has seen in this period. */
uint64_t watch_set_period(const struct watch_set *set, uint64_t now_ms);

/* Frees the set, each watch on its own shard. Nothing may wait in it. Null is allowed. */
void watch_set_end(struct watch_set *set, struct shard *here);

/* Holds the partition's watch, which is new or from an earlier request. */
struct standing_watch *watch_set_hold(struct watch_set *set, uint64_t group_id, int32_t partition);

/* Ends a hold. An armed watch stays until it fires or the set ends. Null is allowed. */
void standing_watch_release(struct standing_watch *watch);

/* Empties the queue. `fired` gets each watch with an owner that has not been armed again. */
void watch_set_collect(struct watch_set *set, void (*fired)(void *context, void *owner),
                       void *context);

/* Runs on the shard of a watch that has ended a wait on another shard, before the wait's task. The
 * set and its request are its own meanwhile. It may read the partition and arm the watch again,
 * which saves the request a round trip. watch_set_collect reports that watch all the same. */
typedef void early_read_fn(struct shard_task *task, struct standing_watch *watch);

/* Runs the task once, in a later phase of `here`, when the queue is not empty. `read_early` may be
 * null. */
void watch_set_wait(struct watch_set *set, struct shard *here, struct shard_task *task,
                    early_read_fn *read_early);

/* Ends that wait. False if the task is on its way, and still runs. */
bool watch_set_interrupt(struct watch_set *set);

/* Whether the partition is as it was when the watch was armed. */
bool standing_watch_is_armed(const struct standing_watch *watch);

/* Whether the watch is of this partition group. */
static inline bool standing_watch_is_of(const struct standing_watch *watch, uint64_t group_id)
{
    return watch->key.group_id == group_id;
}

/* On the partition's shard, while a request holds the watch. Takes `link` out of any list; the
 * caller then adds it to one whose callback calls standing_watch_fire. */
void standing_watch_arm(struct standing_watch *watch, struct list_link *link);

/* On the partition's shard, after the link has left its list. */
void standing_watch_fire(struct standing_watch *watch);

#endif
