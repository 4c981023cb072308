/* The inside of a shard's replicas: their table, the state that they share, and the functions that
 * only broker/replica/ calls. */
#ifndef OTTLA_BROKER_REPLICA_CORE_SHARD_REPLICAS_H
#define OTTLA_BROKER_REPLICA_CORE_SHARD_REPLICAS_H

#include <stdint.h>

#include "base/list.h"
#include "base/status.h"
#include "base/uuid.h"
#include "base/view.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/image.h"
#include "broker/replica/core/admission.h"
#include "broker/replica/core/group_pass.h"
#include "broker/replica/delay/delay_leader.h"
#include "broker/replica/dirs/disk_waits.h"
#include "broker/replica/core/early.h"
#include "broker/replica/core/elections.h"
#include "broker/replica/core/group.h"
#include "broker/replica/leadership/leadership.h"
#include "broker/replica/core/linger.h"
#include "broker/replica/leadership/metadata_lag.h"
#include "broker/net/shard.h"
#include "broker/replica/memory/producer_memory.h"
#include "broker/replica/peer_service.h"
#include "broker/replica/reassignment/catch_up_slots.h"
#include "broker/replica/replicas.h"
#include "raft/raft.h"
#include "storage/journal/journal.h"
#include "storage/log_writer.h"
#include "storage/partition_log.h"

/* Nested steps: a step's actions may lead to another step (a committed record that makes a
 * coordinator append). Deeper than this is a bug. */
enum { REPLICAS_STEP_DEPTH = 8 };

struct awaited;

/* Lines that would come for each of many groups at once: of each kind one a second is enough. */
enum replicas_log { REPLICAS_LOG_LOSS, REPLICAS_LOG_START, REPLICAS_LOG_CATCH_UP, REPLICAS_LOGS };

struct replicas {
    struct shard *shard;
    const struct replicas_listener *listener;
    struct group *groups;   /* uthash by id */
    struct shard_dir *dirs; /* one for each of the node's, in the same order */
    int dir_count;
    struct shard_task submit;         /* hands their writes over (group_journal.h) */
    struct shard_task shorten_replay; /* starts checkpoints (memory/replay_limit.h) */
    struct dir_mover *mover;          /* jobs/dirs/dir_move.h; null with one directory */
    uint64_t next_rebuild_ms;         /* jobs/dirs/dir_failure.h */
    struct group_pass passes[PASS_KINDS];
    struct disk_survey *survey; /* of PASS_SURVEY (broker/replica/disk_cuts.h) */
    struct disk_waits waits;
    struct metadata_lag lag;
    struct controller_contact controller_contact;
    struct list ticking; /* groups that need Raft's ticks */
    struct elections elections;
    struct leadership leadership;
    struct lingering linger;
    struct offline_replicas offline;
    struct repairs *repairs; /* jobs/repair/repair.h; null until something is corrupt */
    struct list moving;      /* groups that move to other replicas (group_move.h) */
    struct preferences preferences;
    uint64_t next_balance_ms; /* of leaders; 0: the time has not begun */
    uint64_t next_leave_ms;   /* with is_struck_off: the next transfer of leaderships */
    struct early early;       /* messages for groups that are not here yet */
    struct list paused;       /* installs here that wait, held to a rate (install.h) */
    struct admissions admissions;
    struct producer_memory producers;
    struct cleaner *cleaner; /* jobs/compaction/cleaner.h */
    struct delay_queue delay_queue;
    struct remote_shard *remote;     /* jobs/tiering/remote_shard.h; null without a remote store */
    struct chunk_cache *chunks;      /* read/chunk_cache.h; likewise */
    struct batch_bookmark *bookmark; /* read/batch_reader.c */
    uint64_t window_bytes;           /* of entries that all groups keep for peers */
    uint64_t window_max_bytes;       /* their share of the memory budget */
    uint64_t lag_ms;                 /* replica.lag.time.max.ms (in_sync.h) */
    uint64_t next_log_ms[REPLICAS_LOGS];
    uint64_t next_gone_ms;          /* when to look for nodes that groups can rest without */
    uint64_t next_loss_report_ms;   /* recovery/group_loss.h; 0: no sole replica waits */
    struct raft_limits raft_limits; /* of the topics' groups */
    struct raft_limits metadata_limits;
    struct raft_actions actions[REPLICAS_STEP_DEPTH];
    uint64_t checkpoint_interval_ms;
    uint64_t next_retention_ms;
    uint64_t last_retention_ms;
    struct awaited *awaited;                      /* broker/replica/core/awaited.h */
    const struct image_changes *deferred_changes; /* of the first update; see replicas_change */
    unsigned groups_starting;                     /* not open yet, or without a leader */
    unsigned checkpoints_pending;
    uint64_t released_report;        /* recovery/lost_tail.h */
    uint64_t current_metadata_index; /* see metadata_group_is_current; one more, 0: unknown */
    struct catch_up_slots catch_ups; /* of the groups led here */
    struct buffer written;           /* broker/replica/core/written.h */
    int depth;                       /* of group_step, into `actions` */
    bool is_struck_off;              /* was registered, and is not any more (UnregisterBroker) */
    bool has_image;                  /* the first changes, all that there was, have come */
    bool is_in_round; /* from replicas_round_begin until groups_starting is 0 again */
    bool is_closing;
};

/* Opens, updates or removes a partition group that has missed changes of its topic. */
void replicas_update_group(struct replicas *replicas, struct uuid topic_id, uint64_t id);

/* Deletes a replica that its partition group has removed (reassignment/unassigned.h). It stays open
 * if its files are in use, or must be moved aside. */
void replicas_remove_unassigned(struct replicas *replicas, struct group *group);

/* Opens a partition group in its directory. In the first round it gets its journal records. */
void replicas_open_assigned(struct replicas *replicas, struct topic_image *topic, uint64_t id,
                            bool is_first_round);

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

/* Whether the partition group takes Raft messages and snapshots from the node: a member of the
 * group, a voter or a registered broker. */
bool replicas_knows_sender(const struct replicas *replicas, const struct group *group,
                           int32_t node);

/* Ticks come at their time as long as a group needs them. */
void replicas_keep_time(struct replicas *replicas);

/* A tick of Raft's time (SHARD_TICK_MS) for every group that needs it. */
void replicas_raft_tick(struct replicas *replicas, uint64_t now_ms);

/* Whether a line of this kind may be logged now; then the next one has to wait. */
bool replicas_may_log(struct replicas *replicas, enum replicas_log what);

/* A message broke Raft's rules and was dropped: reports it. */
void replicas_log_invalid(const struct group *group, const struct raft_message *message,
                          const char *reason);

#endif
