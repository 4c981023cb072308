/* A state machine on a partition group: a coordinator on an internal topic, or the metadata log.
 *
 * The machine's owner gets the group's events, may read its logs directly, and keeps the group and
 * its partitions until `close`. The controller quorum also drives the Raft of its group. See
 * replicas.h for threads and buffers. */
#ifndef OTTLA_BROKER_REPLICA_MACHINE_H
#define OTTLA_BROKER_REPLICA_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"
#include "broker/replica/replicas.h"
#include "raft/raft.h"
#include "storage/log_prefetch.h"

struct journal_boot;
struct log_shard;
struct log_writer;
struct partition_log;
struct shard_dir;

/* ---- Any machine ---------------------------------------------------------------------------- */

struct group_machine {
    /* A committed batch is now in the partition's log. */
    void (*applied)(struct group *group, struct partition *partition, struct view batch);
    /* A transaction marker of this leader has committed, in log order with its other proposals. May
     * be null. */
    void (*marked)(struct partition *partition, int64_t producer_id, bool commit);
    /* This node has become the leader and applied its whole log, or leads no more. */
    void (*led)(struct group *group, bool leads);
    /* The group has new partitions, or its restore has ended. May be null. */
    void (*grown)(struct group *group);
    /* The partition's log starts again empty, so the state that was built from it is void. May be
     * null. */
    void (*restarted)(struct group *group, struct partition *partition);
    /* The last event. The owner frees its state. */
    void (*close)(struct group *group);
    /* Only for the metadata log, after `close`: the owner opens it with `is_discarded`. */
    void (*reopen)(void *machine_state);
};

/* The input of a group's open. The listener's `prepare` sets the machine and its state. */
struct group_start {
    const struct group_machine *machine; /* may be null */
    void *machine_state;
    struct topic_image *topic; /* the group takes a reference; null for the metadata log */
    /* The members at the group's creation. None: the topic's replicas, or else this node alone. In
     * a new group the first one campaigns at once. */
    const struct raft_member *members;
    size_t member_count;
    /* The latest known members, with which a replica starts that has lost its checkpoint.
     * `begin_with_latest` stores that choice for later starts. Null: it uses the members above. */
    const struct raft_member *latest;
    size_t latest_count;
    enum status (*begin_with_latest)(void *machine_state);
    bool is_discarded; /* its data was just removed */

    /* Private. */
    uint64_t id;
    struct shard_dir *dir;
    struct journal_boot *boot; /* its records in the journal; null: none */
    bool existed;              /* perhaps before this node's latest registration */
    bool is_moved;             /* from another directory, where it lacked nothing */
};

/* The state that the group has for this machine. Null if it hosts another one, or has closed. */
void *group_machine_state(const struct group *group, const struct group_machine *machine);

/* The partition's log; null if it could not be opened. */
struct partition_log *partition_log_of(const struct partition *partition);

/* Begins an attempt to read that log, as log_prefetch_begin does. */
void partition_prefetch_begin(const struct partition *partition, struct log_prefetch *prefetch,
                              void (*loaded)(struct log_prefetch *prefetch));

/* An unreadable replica is opened again at this interval, and its machine should retry as often. */
enum { OFFLINE_RETRY_MS = 5000 };

/* A read of one of the group's logs has failed. A leader transfers its leadership. */
void unread_log(struct group *group, enum status status);

/* Takes an online replica out of service: it withdraws from Raft, and its pending operations fail.
 * core/group_state.h says how it returns. */
void group_fail(struct group *group, enum status status);

/* ---- Raft ----------------------------------------------------------------------------------- */

/* For queries. */
const struct raft *group_raft(const struct group *group);

/* Passes an event to Raft, and carries out its actions. The machine's callbacks may run inside. */
enum raft_result group_step(struct group *group, const struct raft_event *event);

/* Whether Raft's latest membership has another node. */
bool group_is_replicated(const struct group *group);

/* The node's flags in that membership (struct raft_member); 0 if it is no member. */
uint8_t group_member_flags(const struct group *group, int32_t node);

/* Whether a membership change is not yet committed in all its steps. */
bool group_is_changing(const struct group *group);

/* Whether that change makes the node a voter. */
bool group_is_promoting(const struct group *group, int32_t node);

/* On the leader: whether the follower has nearly all committed entries, responds, and can vote. */
bool group_is_near(const struct group *group, int32_t node);

/* ---- The metadata log, on shard 0 ----------------------------------------------------------- */

/* Opens it; this blocks. It is offline if its storage is corrupt. The machine's callbacks may run
 * inside, after `*group` is set. */
void metadata_group_open(struct shard *shard, struct group_start *start, struct group **group);

/* The cluster is new, so this replica has lost nothing and may vote. */
void group_loss_none(struct group *group);

/* The log is empty everywhere. This node campaigns if it is the first live member. */
void group_campaign_first(struct group *group);

/* Makes the replica a follower in a term above its own, and lets it campaign for the next. */
void group_skip_to_term(struct group *group, uint64_t term);

/* Starts the group's first checkpoint. False if it has one, or one is running. */
bool group_checkpoint_first(struct group *group);

/* Whether a follower has applied all that the active controller had committed at some time since
 * this process started. */
bool metadata_group_is_current(const struct group *group);

/* The same, and a leader has confirmed or replaced the entries up to `opened_index`, which the
 * replica had at its open. */
bool metadata_group_has_caught_up(const struct group *group, uint64_t opened_index);

struct metadata_position {
    uint64_t commit_index; /* the highest that this node has heard of */
    uint64_t stored_index; /* applied and synced here */
    uint64_t work;         /* rises with that index, and with the progress of a catch-up */
    uint64_t round_steps;  /* rises while any shard works on a round */
};

/* How far this node has got. */
struct metadata_position metadata_group_position(const struct group *group);

/* Tells all shards that the node has made progress, and whether its metadata is current. Without
 * such calls they lag (status.h). */
void metadata_group_note_progress(const struct group *group, bool has_advanced, bool is_current);

/* Withdraws the replica for good, so that its log stays as it is. */
void group_freeze(struct group *group);

/* If this leader epoch is a later one, the replica skips to it. */
void partition_pass_epoch(struct partition *partition, int32_t epoch);

/* The leader whose log this replica's has been confirmed to differ from, or -1. */
int32_t divergence_witness(const struct group *group);

/* The metadata could not be read. Fails its directory, which restarts the process. */
void unread_metadata(struct group *group, enum status status);

/* Whether a log of the group has a known corrupt range. It is repaired from other replicas. */
bool repair_has_corruption(const struct group *group);

/* If the repair needs the group to start again as a recovering replica: closes it, removes the
 * unusable files and calls the machine's `reopen`, unless the directory fails. This blocks. Returns
 * whether it has closed the group. */
bool metadata_group_reset(struct group *group);

/* The arguments of log_writer_submit, for a job that writes to the metadata directory. */
struct writer_queue {
    struct log_writer *writer;
    struct log_shard *logs;
};

/* They are valid as long as the replicas. */
struct writer_queue replicas_metadata_writer(const struct replicas *replicas);

#endif
