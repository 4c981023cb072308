/* What a shard holds of the cluster's data: its partition groups, and the storage that they
 * share. Only the shard's own thread touches it.
 */
#ifndef OTTLA_BROKER_REPLICA_REPLICAS_H
#define OTTLA_BROKER_REPLICA_REPLICAS_H

#include <stdint.h>

#include "base/list.h"
#include "base/status.h"
#include "base/uuid.h"
#include "base/view.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/image.h"
#include "broker/replica/core/admission.h"
#include "broker/replica/delay/delay_leader.h"
#include "broker/replica/dirs/disk_waits.h"
#include "broker/replica/core/early.h"
#include "broker/replica/core/elections.h"
#include "broker/replica/core/group.h"
#include "broker/replica/leadership/leadership.h"
#include "broker/replica/core/linger.h"
#include "broker/replica/leadership/metadata_lag.h"
#include "broker/net/shard.h"
#include "raft/raft.h"
#include "storage/journal/journal.h"
#include "storage/log_writer.h"
#include "storage/partition_log.h"

/* Nested steps: a step's actions may lead to another step (a committed record that makes a
 * coordinator append). Deeper than this is a bug. */
enum { REPLICAS_STEP_DEPTH = 8 };

struct awaited;
struct broker;
struct metadata_update;

/* Lines that would come for each of many groups at once: of each kind one a second is enough. */
enum replicas_log {
    REPLICAS_LOG_INVALID,
    REPLICAS_LOG_STALL,
    REPLICAS_LOG_LOSS,
    REPLICAS_LOG_START,
    REPLICAS_LOG_UNREAD,
    REPLICAS_LOG_DELAY,
    REPLICAS_LOG_REMOTE,
    REPLICAS_LOG_RETENTION,
    REPLICAS_LOGS
};

/* The layers above the replicas. All functions run on the shard. */
struct replicas_listener {
    void (*open)(struct shard *shard);
    void (*close)(struct shard *shard);
    /* Gives a partition group of an internal topic its group_machine, before the group opens. */
    void (*prepare)(struct shard *shard, struct group_start *start);
    /* Any topic was deleted. */
    void (*topic_deleted)(struct shard *shard, const struct topic_image *topic);
    /* A partition that is led here may have lost its tail (recovery/lost_tail.h). Returns the
     * number of the report, for lost_tail_release. */
    uint64_t (*tail_lost)(struct shard *shard, const struct partition *partition, bool is_likely);
    /* No partition group of the shard is starting any more. */
    void (*groups_started)(struct shard *shard);
};

/* What the replicas of a shard are given; they own none of it. */
struct replicas_parts {
    const struct replicas_listener *listener;
    uint64_t tail_bytes;              /* the shard's shares of the memory budget */
    uint64_t raft_log_bytes;
};

struct replicas {
    struct shard *shard;
    const struct replicas_listener *listener;
    struct group *groups;             /* uthash by id */
    struct shard_dir *dirs;           /* one for each of the node's, in the same order */
    int dir_count;
    struct shard_task submit;         /* hands their writes over (group_journal.h) */
    struct shard_task shorten_replay; /* starts checkpoints (memory/replay_limit.h) */
    struct dir_mover *mover;          /* dirs/dir_move.h; null with one directory */
    uint64_t next_rebuild_ms;         /* dirs/dir_failure.h */
    struct disk_waits waits;
    struct metadata_lag lag;
    struct list ticking;              /* groups that need Raft's ticks */
    struct elections elections;
    struct leadership leadership;
    struct lingering linger;
    struct list unread;               /* groups that are to be opened again (unread.h) */
    struct repairs *repairs;          /* repair/repair.h; null until something is corrupt */
    struct list moving;               /* groups that move to other replicas (group_move.h) */
    uint64_t next_balance_ms;         /* of leaders; 0: the time has not begun */
    bool is_struck_off;               /* was registered, and is not any more (UnregisterBroker) */
    uint64_t next_leave_ms;           /* when what it leads then is handed over again */
    struct early early;               /* messages for groups that are not here yet */
    bool has_image;                   /* the first changes, all that there was, have come */
    struct list paused;               /* installs here that wait, held to a rate (install.h) */
    unsigned installs_sent;           /* replicas that groups led here bring up to date */
    struct admissions admissions;
    struct cleaner *cleaner;          /* jobs/compaction/cleaner.h */
    struct delay_queue delay_queue;
    struct remote_shard *remote;      /* tiering/remote_shard.h; null without a remote store */
    struct chunk_cache *chunks;       /* read/chunk_cache.h; likewise */
    uint64_t window_bytes;            /* of entries that all groups keep for peers */
    uint64_t window_max_bytes;        /* their share of the memory budget */
    uint64_t lag_ms;                  /* replica.lag.time.max.ms (in_sync.h) */
    uint64_t next_log_ms[REPLICAS_LOGS];
    uint64_t next_gone_ms;            /* when to look for nodes that groups can rest without */
    struct raft_limits raft_limits;   /* of the topics' groups */
    struct raft_limits metadata_limits;
    struct raft_actions actions[REPLICAS_STEP_DEPTH];
    int depth;
    uint64_t checkpoint_interval_ms;
    uint64_t next_retention_ms;
    uint64_t last_retention_ms;
    struct awaited *awaited;          /* broker/replica/core/awaited.h */
    struct metadata_update *update;   /* is here until groups_starting is 0 again */
    const struct image_changes *deferred_changes; /* of the first update; see replicas_change */
    unsigned groups_starting;         /* not open yet, or without a leader */
    unsigned checkpoints_pending;
    uint64_t released_report;         /* recovery/lost_tail.h */
    bool requests_grants;             /* a PeerGrant is in flight */
    uint64_t current_metadata_index;  /* see replicas_metadata_is_current; one more, 0: unknown */
    bool is_closing;
};

/* The file descriptors that logs may hold: the shards' caches, and an eighth of the process's
 * limit (at most 2048) for log writes and Fetch responses. */
size_t replicas_max_open_files(const struct broker *broker);

/* Starts empty; of the cluster it knows this node (broker->self). */
void replicas_open(struct replicas *replicas, struct shard *shard,
                   const struct replicas_parts *parts);

/* There is a new picture of the brokers; takes a reference of its own. */
void replicas_set_cluster(struct replicas *replicas, struct cluster_image *cluster);

/* Ends all groups, at the end of the process; who waits is told. */
void replicas_close_groups(struct replicas *replicas);

/* Releases topics and storage; nothing is under way any more. */
void replicas_close(struct replicas *replicas);

/* The group, or null when it is not on this shard (or not at all). */
struct group *replicas_group(const struct replicas *replicas, uint64_t id);

/* The partition of a group of this shard, or null. */
struct partition *replicas_partition(const struct replicas *replicas, uint64_t group_id,
                                     int32_t partition);

/* Topics were added, changed or removed: brings the indexes up to date, opens the groups that
 * belong to this shard, ends those of topics that are gone and removes their data. No group holds
 * up the others (disk_waits.h). Only the first changes wait, for the directory table; that counts
 * in groups_starting, and `changes` must stay valid meanwhile. */
void replicas_change(struct replicas *replicas, const struct image_changes *changes);

/* Opens, updates or removes a partition group that has missed changes of its topic. */
void replicas_update_group(struct replicas *replicas, struct uuid topic_id, uint64_t id);

/* Opens a partition group of a topic, with its topic's state machine if it has one. */
void replicas_open_group(struct replicas *replicas, const struct group_start *from);

/* For groups: enters and leaves the index; leads (or failed) for the first time. */
void replicas_add_group(struct replicas *replicas, struct group *group);
void replicas_drop_group(struct replicas *replicas, struct group *group);
void replicas_group_started(struct replicas *replicas);

/* The counters of the shard's logs, summed over the data directories. */
void replicas_read_log_stats(const struct replicas *replicas, struct log_shard_stats *stats);

/* Whether the journals are closed, because the process ends. */
static inline bool replicas_journals_closed(const struct replicas *replicas)
{
    return replicas->dirs[METADATA_DIR].journal == NULL;
}

/* Time passes: Raft, retention, checkpoints. */
void replicas_tick(struct replicas *replicas, uint64_t now_ms);

/* A Raft message from another node for a group of this shard. Everything is borrowed; an entry's
 * payload is part of a block, and who keeps it calls block_ref. */
void replicas_raft_message(struct replicas *replicas, uint64_t group_id,
                           const struct raft_message *message);

/* On shard 0: whether this follower has applied what the metadata log's leader had committed at
 * some time since this process started. */
bool replicas_metadata_is_current(const struct replicas *replicas, const struct group *group);

/* Whether the node is a registered broker or a voter of the metadata log. */
bool replicas_knows_node(const struct replicas *replicas, int32_t node);

/* Whether the partition group takes Raft messages and snapshots from the node: a member of the
 * group, a voter or a registered broker. */
bool replicas_knows_sender(const struct replicas *replicas, const struct group *group,
                           int32_t node);

/* The node was silent for too long, or its connections broke: the groups that it is a member of
 * are told. */
void replicas_peer_lost(struct replicas *replicas, int32_t node);

/* The node, which was lost, can be reached again: groups that rest without it wake. */
void replicas_peer_back(struct replicas *replicas, int32_t node);

/* Calls `each` for every group of the shard that this node leads; with what in_sync_lag says. */
void replicas_each_led(struct replicas *replicas,
                       void (*each)(void *context, uint64_t group_id, int32_t epoch,
                                    uint64_t lag),
                       void *context);

/* Ticks come at their time as long as a group needs them. */
void replicas_keep_time(struct replicas *replicas);

/* A tick of Raft's time (SHARD_TICK_MS) for every group that needs it. */
void replicas_raft_tick(struct replicas *replicas, uint64_t now_ms);

/* The node is about to stop: whoever is nearest shall lead the groups that this node leads. It
 * takes some messages until they do. */
void replicas_hand_over(struct replicas *replicas);

/* Whether this node leads a group of the shard that another node, which is alive, could lead. */
bool replicas_may_hand_over(const struct replicas *replicas);

/* Whether a line of this kind may be logged now; then the next one has to wait. */
bool replicas_may_log(struct replicas *replicas, enum replicas_log what);

/* A message broke Raft's rules and was dropped: logs it, but not every one. */
void replicas_log_invalid(struct replicas *replicas, const struct group *group,
                          const struct raft_message *message, const char *reason);

/* Checkpoints every group that has something to checkpoint. */
void replicas_checkpoint_all(struct replicas *replicas);

/* The storage failed or works again, for every group of the shard. */
void replicas_fail(struct replicas *replicas, enum status status);

#endif
