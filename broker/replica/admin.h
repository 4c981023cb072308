/* Operations on replicas that an operator or a background service starts. See replicas.h for
 * threads and buffers. */
#ifndef OTTLA_BROKER_REPLICA_ADMIN_H
#define OTTLA_BROKER_REPLICA_ADMIN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "broker/replica/replicas.h"
#include "messages/mirrors.h"
#include "storage/log_prefetch.h"
#include "storage/remote/layout.h"
#include "storage/remote/object_store.h"

/* ---- Data directories, by their index in the node ------------------------------------------- */

/* Records that the replica shall move to the directory (KIP-113); its current one cancels a move.
 * Returns a Kafka error code. The request survives a restart once the table is saved. */
int16_t replicas_move_to_dir(struct replicas *replicas, uint64_t group_id, int dir);

/* Saves the table of directories in the background; `done` may be null. A failure takes the
 * metadata directory offline. STATUS_CLOSED: the node is stopping. */
void dir_assign_save(struct replicas *replicas, void (*done)(void *context, enum status status),
                     void *context);

/* Whether cordoned.log.dirs covers the directory. */
bool replicas_dir_is_cordoned(const struct replicas *replicas, int dir);

/* ---- The scrubber --------------------------------------------------------------------------- */

/* It reads all logs of the node periodically, to find corruption while other replicas still have a
 * good copy. A pass visits the groups in the order of their ids, each on its own shard, so the node
 * has one read in flight and a restart resumes from one id. */
struct scrubber;

/* The latest pass. Times are on the wall clock, and 0 is never. */
struct scrub_checkpoint {
    int64_t started_ms;
    int64_t completed_ms;  /* of the latest complete pass */
    int64_t is_incomplete; /* 0 or 1 */
    int64_t next_group;    /* the partition groups below this id are done */
    int64_t read_bytes;
    int64_t corrupt_ranges;
    int64_t errors;
};

struct scrub_status {
    struct scrub_checkpoint pass;
    struct store_error problem; /* the pass's latest, since this process started */
    bool is_running;
    /* Since the last complete pass; else since the start of the latest pass, or of the process. */
    int64_t age_ms;
    int64_t interval_ms;
    int64_t bytes_per_second;
    uint64_t total_read_bytes; /* of this process */
};

/* After the shards and the data directories are open. */
struct scrubber *scrubber_new(struct broker *broker);

/* Stops its timers, before the shards are closed. Null is allowed. */
void scrubber_stop(struct scrubber *scrubber);

/* After the shards are closed. Null is allowed. */
void scrubber_free(struct scrubber *scrubber);

/* Call it at each tick of each shard. */
void scrubber_tick(struct shard *shard, uint64_t now_ms);

/* Starts a pass now, in place of a running one. `reads_remote` needs a remote store, and adds the
 * remote segments of the partitions that this node leads. From any thread. */
void scrubber_start(struct scrubber *scrubber, bool reads_remote);

/* From any thread. */
struct scrub_status scrubber_status(struct scrubber *scrubber);

/* ---- Backups -------------------------------------------------------------------------------- */

/* The active controller takes all leaders through these phases (docs/internals/remote.md). The
 * state is in a leader's memory, so a leader change fails the attempt. The numbers are on the
 * wire. */
enum backup_phase {
    BACKUP_PREPARE,
    BACKUP_HOLD, /* no transaction ends from here to BACKUP_RELEASE */
    BACKUP_CUT_OFFSETS,
    BACKUP_CUT_RECORDS,
    BACKUP_CUT_SCHEMAS,
    BACKUP_RELEASE,
    BACKUP_COPY,
    BACKUP_END,
    BACKUP_SWEEP,   /* outside a backup: manifests were removed */
    BACKUP_RESTORE, /* outside a backup: asks for the progress of restores */
    BACKUP_PHASES
};

enum backup_state { BACKUP_PENDING, BACKUP_DONE, BACKUP_LOST };

struct backup_progress {
    enum backup_state state;
    int64_t bytes;          /* of the segments so far */
    int64_t uploaded_bytes; /* of those that are new */
    bool has_gaps;          /* a backup lacks offsets */
    const char *damage;     /* the lost object that blocks a restore, or null */
};

/* Lets each group that the shard leads enter the phase, and calls `report` with its progress. The
 * node must have a remote store. */
void replicas_backup_step(struct replicas *replicas, const struct backup_name *name,
                          enum backup_phase phase, bool is_full,
                          void (*report)(void *context, const struct group *group,
                                         struct backup_progress progress),
                          void *context);

/* The error of the shard's last failed call to the store if that is recent, or else an empty
 * one. */
struct store_error replicas_remote_problem(const struct replicas *replicas);

/* Whether the group's transaction coordinators must reject EndTxn for now. */
bool group_backup_holds_transactions(const struct group *group);

/* ---- Retention that waits for groups -------------------------------------------------------- */

/* No replica applies retention.ms by itself on a topic with ottla.retention.groups. The leader
 * raises the log start offset through Raft, when it is told how far the slowest group has read. */
struct slowest_group {
    struct view id;
    int64_t offset; /* -1: it has none, or it is unknown */
    bool is_known;  /* false: its coordinator did not respond */
};

struct held_records {
    int64_t bytes;     /* of expired segments, as of the last check */
    struct view group; /* valid in this turn of the loop */
};

/* Whether this replica leads such a partition. `partition` may be null. */
bool retention_hold_applies(const struct partition *partition);

/* Whether it needs a check before the next interval: it has had none under this leader, or
 * something else has deleted records that may be unconsumed. */
bool retention_hold_is_urgent(const struct partition *partition);

/* Deletes the expired segments that the slowest group has passed. Without an active controller the
 * broker may have missed a new group, so it keeps them. */
void retention_hold_check(struct partition *partition, struct slowest_group slowest);

/* The result of the last check; nothing for any other replica. `partition` may be null. */
struct held_records retention_held(const struct partition *partition);

/* ---- Delayed records ------------------------------------------------------------------------ */

/* ReadDelayed, on the leader. Fills the response from the arena. False after a page cache miss:
 * `loaded` runs later, and the caller repeats the call. */
MUST_USE bool delay_export(struct partition *partition, struct view cursor,
                           struct log_prefetch *prefetch, void (*loaded)(struct log_prefetch *),
                           struct arena *arena, struct read_delayed_response *response);

/* ---- Lost tails ----------------------------------------------------------------------------- */

/* Records a lost tail in every partition that the shard leads. */
void lost_tail_declare(struct replicas *replicas);

/* Whether a partition has yet to record one, and to report it to the listener's tail_lost. */
bool lost_tail_is_pending(const struct replicas *replicas);

/* Lets producers go on in the partitions of the reports up to this number. */
void lost_tail_release(struct replicas *replicas, uint64_t report);

#endif
