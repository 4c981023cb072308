/* A share partition on the leader of its partition: the pure machine, joined to the partition's
 * log, the share coordinator and the clock. It lives on the partition's shard, from the first
 * ShareFetch until the leadership ends, the coordinator fences it, or it is idle. */
#ifndef OTTLA_FEATURES_QUEUES_LEADER_H
#define OTTLA_FEATURES_QUEUES_LEADER_H

#include <uthash.h>

#include "base/list.h"
#include "broker/net/shard.h"
#include "broker/replica/read.h"
#include "broker/share_state/state_call.h"
#include "features/queues/partition/partition.h"
#include "features/queues/partition/thinning.h"

struct partition;

/* A request that waits for a share partition. To stop waiting, take it off its list. */
struct share_waiter {
    struct list_link link;
    uint64_t version;
    /* Runs once, at the end of a turn of the loop. An error says why the wait has failed. */
    void (*wake)(struct share_waiter *waiter, int16_t error);
};

enum share_leader_state {
    SHARE_LEADER_LOADING,
    SHARE_LEADER_SEEKING, /* for the offset of share.auto.offset.reset */
    SHARE_LEADER_ACTIVE,
    SHARE_LEADER_CLOSED,
};

struct share_leader {
    struct shard *shard;
    enum share_leader_state state;
    struct share_partition machine; /* when active */
    struct share_batch_cache unpacked;
    struct view group; /* the share group */
    struct uuid topic_id;
    int32_t partition;
    uint64_t partition_group;
    int32_t leader_epoch;
    bool holds_leadership; /* handover.h */
    enum isolation_level isolation;
    struct dead_letters *dead_letters; /* the write in progress (dead_letters.h), or null */

    /* Private. */
    UT_hash_handle hh;
    int32_t state_epoch;
    int16_t error;                 /* that closed it */
    struct cluster_image *cluster; /* that its settings are from; a reference */
    struct watch watch;
    struct shard_task task;
    struct shard_timer timer;
    uint64_t timer_ms; /* when the timer is due; all times are monotonic */
    uint64_t used_ms;
    bool is_handing_over; /* its task knows of the planned transfer */
    size_t window_bytes;  /* in the account of client memory */
    struct list watchers;
    struct list checkers;
    struct list writers; /* in the order of their versions */
    struct drop_watch *drop_watch;
    struct replica_reader seeker;
    struct watch pause;      /* no record is offered while it waits */
    bool has_invalid_filter; /* nor while an older release's filter is not valid in this one */

    /* The call to the coordinator; there is one at a time. Each successful one also shows that the
     * state was current when it began. */
    struct share_state_call call;
    struct arena arena;
    bool is_calling;
    uint64_t call_version;
    uint64_t call_count;
    uint64_t call_began_ms;
    uint64_t required_call; /* no record is acquired until this one or a later one succeeds */
    uint64_t confirmed_call;
    uint64_t confirmed_ms;
    uint64_t required_ms; /* since when that is awaited */
    uint8_t key[];
};

/* The share partition of a partition that this node leads; null if it has none. With `create` it
 * is null only while the broker stops. The pointer is valid in this callback of the event loop. */
struct share_leader *share_leader_find(struct shard *shard, struct view group,
                                       struct partition *partition, bool create);

/* Its partition, if this node still leads it in the same epoch; else null. */
struct partition *share_leader_partition(const struct share_leader *leader);

/* Whether records may be acquired: the state is loaded, and the coordinator has confirmed it
 * recently, or after this call with `is_new_member`. If not, it asks the coordinator. */
bool share_leader_is_current(struct share_leader *leader, bool is_new_member);

/* Wakes the waiter when it is current or closed, or the coordinator is slow. False, without
 * waiting, if the coordinator is known to be slow. */
bool share_leader_await_current(struct share_leader *leader, struct share_waiter *waiter);

/* Wakes the waiter when the machine's present version is durable. False if it is already. */
bool share_leader_await_durable(struct share_leader *leader, struct share_waiter *waiter);

/* Wakes the waiter when records can be acquired after a change, or the share partition closes. */
void share_leader_watch(struct share_leader *leader, struct share_waiter *waiter);

/* The first offset that can be acquired and is in the log; -1: none. The share partition is
 * active. `below` is as for share_partition_next, and at most share_leader_end. */
int64_t share_leader_next(struct share_leader *leader, const struct partition *partition,
                          int32_t max_records, int64_t *below);

/* The high watermark, or the last stable offset under read_committed. */
int64_t share_leader_end(const struct share_leader *leader, const struct partition *partition);

/* Call it after each change of the machine. */
void share_leader_changed(struct share_leader *leader);

/* Releases a session's locks on all shards, soon. */
void share_leaders_release(struct shard *here, uint64_t holder);

/* Closes all share partitions of the shard. */
void share_leaders_close(struct shard *shard);

/* A read was slow: offers no records until another read may succeed. */
void share_leader_pause(struct share_leader *leader, struct partition *partition);

/* The stored state has changed: drops the share partition, if any, so that it is loaded again. */
void share_leader_reload(struct shard *shard, struct view group, struct uuid topic_id,
                         int32_t partition);

#endif
