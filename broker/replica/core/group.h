/* A partition group: one Raft group joined to the shared journal and the logs of its partitions
 * (architecture: partition groups).
 *
 * group_propose hands a payload to Raft, its entry goes to the journal, the durable notice comes
 * back to Raft, committed entries are applied: batches go to their partition's log, whoever waits
 * for the proposal is told. group_state.h says what happens after an error.
 *
 * A group lives on one shard; only the journal's and log writer's notices come from elsewhere, as
 * mail.
 */
#ifndef OTTLA_BROKER_REPLICA_CORE_GROUP_H
#define OTTLA_BROKER_REPLICA_CORE_GROUP_H

#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "base/block.h"
#include "base/list.h"
#include "base/status.h"
#include "broker/metadata/partition_label.h"
#include "broker/net/shard.h"
#include "broker/replica/append.h"
#include "broker/replica/core/admission.h"
#include "broker/replica/bypass/placing.h"
#include "broker/replica/claims/claims.h"
#include "broker/replica/core/confirm.h"
#include "broker/replica/dirs/shard_dir.h"
#include "broker/replica/divergence/divergence.h"
#include "broker/replica/core/elections.h"
#include "broker/replica/grants/grants.h"
#include "broker/replica/core/group_checkpoint.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/group_members.h"
#include "broker/replica/core/group_role.h"
#include "broker/replica/core/group_state.h"
#include "broker/replica/core/proposals.h"
#include "broker/replica/leadership/planned_transfer.h"
#include "broker/replica/leadership/preference.h"
#include "broker/replica/machine.h"
#include "broker/replica/reassignment/catch_up_slots.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/replica/reassignment/move_epoch.h"
#include "broker/replica/reassignment/unassigned.h"
#include "broker/replica/recovery/group_loss.h"
#include "broker/replica/recovery/lost_tail.h"
#include "broker/replica/recovery/offline.h"
#include "broker/replica/replicas.h"
#include "raft/raft.h"
#include "storage/checkpoint_store.h"
#include "storage/partition_log.h"

struct group_loss;
struct in_sync;

/* A follower's state in memory/backlog.h. */
struct group_backlog {
    bool is_waiting;      /* for room */
    bool awaits_catch_up; /* backlog_begin_catch_up has rejected the latest one */
    uint64_t waiting_since_ms;
    int64_t lacking;       /* offsets, at the start of its latest catch-up */
    struct list_link link; /* while that runs */
};

struct group_ticks {
    struct list_link link; /* in the shard's groups that need ticks */
    uint64_t quiesced_ms;  /* when it last quiesced; 0 if an append has come since */
};

struct group {
    UT_hash_handle by_id;             /* in the shard's replicas */
    uint64_t id;
    struct shard *shard;
    struct shard_dir *dir;            /* where its journal records and logs are */
    struct raft *raft;
    struct topic_image *topic;        /* a reference; null for the metadata group */
    char *topic_name;
    struct log_settings log_settings; /* borrowed by the partitions' logs */
    struct partition **partitions;    /* in order of their number */
    int32_t partition_count;
    const struct group_machine *machine; /* may be null */
    void *machine_state;
    struct group_ticks ticks;
    struct list_link lingering;       /* in the shard's groups with entries for spares (linger.h) */
    uint64_t lingering_since_ms;
    struct in_sync *in_sync;          /* of the replicas, while it is led here (in_sync.h) */
    uint32_t steps;                   /* nested ones under way */
    uint64_t window_bytes;            /* counted in the shard's */
    struct group_backlog backlog;
    int64_t replay_bytes;             /* applied since its last checkpoint began (replay_limit.h) */
    uint64_t applied_index;
    uint64_t applied_term;
    uint64_t written_bytes;  /* appended to its logs since it was opened */
    uint64_t read_failed_ms; /* when unread_log last moved its leadership; 0: never */
    struct list installs;    /* of replicas, asked for by this leader (install.h) */
    struct catch_up_wait catch_up_wait;
    struct placing placing;
    struct write_cache *cache;        /* caching/write_cache.h; null unless it has cached */
    unsigned io_pending;              /* journal and writer operations under way */
    bool leads;                       /* leader, and all that came before is applied */
    struct claims claims;             /* on its files */
    struct divergence divergence;
    struct group_grants grants;
    struct group_lost_tail lost_tail;
    bool is_restoring;                /* serves no client (broker/store/restore_source.h) */
    struct remote_leader *remote;     /* jobs/tiering/remote_leader.h; null as a rule */
    struct full_members *full;        /* space/full_disk.h; null: none */

    /* Each of these is written only by the file of its type. */
    struct group_state state;
    struct group_proposals proposals;
    struct group_confirms confirms;
    struct group_admission admission;
    struct group_election election;
    struct group_members members;
    struct group_role role;
    struct group_checkpoint checkpoint;
    struct group_journal journal;
    struct group_move move;
    struct group_preference preference;
    struct planned_transfer transfer;
    struct move_epoch move_epoch;
    struct unassigned *unassigned; /* reassignment/unassigned.h; null as a rule */
    struct group_recovery recovery;
    struct group_offline offline;
};

/* The group's topic and partitions as a string, valid within the calling statement. */
#define GROUP_LABEL(group) (partition_label((group)->topic, (group)->id).text)

/* The subject of a problem (io/problems.h) that ends with this group at the latest. */
#define ABOUT_GROUP(group)                      \
    ABOUT(group, view_text(GROUP_LABEL(group)), \
          .topic = (group)->topic != NULL ? (group)->topic->name : VIEW_NULL)

/* A group counts as started at the latest after this time: a replica set that is down must not hold
 * up the others. */
enum { GROUP_START_MS = 2000 };

/* Opens the group's logs, replays its journal entries into Raft and starts it. After an error the
 * replica exists too, OFFLINE. `*group` is set before the machine's callbacks run. */
void group_open(struct shard *shard, const struct group_start *start, struct group **group);

/* Proposes a payload; the group takes its own reference on the block. `proposal` is told later,
 * unless the result is not RAFT_OK. Only the leader takes proposals. */
MUST_USE enum raft_result group_propose(struct group *group, struct slice payload,
                                        struct proposal *proposal);

/* Adds the partitions that a newer image of the topic gives to this group. */
void group_update_topic(struct group *group, struct topic_image *topic);

/* Ends the group; its data is removed when `deleted`. Memory goes when nothing is under way. */
void group_close(struct group *group, bool deleted);

/* Starts or stops Raft's ticks. */
void group_keep_time(struct group *group, bool on);

#endif
