/* The committed offsets of a consumer group: lag, resets and deletion. */
#ifndef OTTLA_CLIENT_ADMIN_GROUP_OFFSETS_H
#define OTTLA_CLIENT_ADMIN_GROUP_OFFSETS_H

#include "client/admin/group_batches.h"
#include "client/admin/groups.h"
#include "client/admin/offsets.h"

struct partition_lag {
    struct topic_partition key;
    int64_t committed;                 /* -1: none */
    int32_t leader_epoch;              /* of the committed offset; -1: unknown */
    int64_t log_end;                   /* -1: the partition has no leader or does not exist */
    const struct group_member *member; /* null: not assigned */
    int64_t log_start;                 /* -1: as above, or it was not asked for */
};

struct partition_lags {
    struct partition_lag *items;
    int32_t count;
    struct failure failure;
};

enum reset_kind {
    RESET_TO_EARLIEST,
    RESET_TO_LATEST,
    RESET_TO_CURRENT, /* the committed offset, or the latest one if there is none */
    RESET_TO_TIME,    /* `value` is a timestamp */
    RESET_TO_OFFSETS, /* the `requested` offset of each step */
    RESET_SHIFT_BY,   /* `value` is added to the committed offset */
};

struct reset_step {
    struct topic_partition key;
    int64_t requested;    /* before clamping to the log; -1 if no record is as new as the time */
    int64_t offset;       /* the offset to commit */
    int64_t committed;    /* the offset before the reset; -1: none */
    int64_t reopened;     /* admin_seek_group: a share group's complete offsets that it forgets */
    const char *metadata; /* to commit; may be null */
};

struct reset_plan {
    struct reset_step *items;
    int32_t count;
};

/* The committed offsets of a group, as admin_read_commits has read them. */
struct partition_offsets admin_offsets_of(struct arena *arena, const struct group_commits *commits);

/* All committed offsets of the group. */
MUST_USE bool admin_committed_offsets(struct client *client, struct arena *arena, const char *group,
                                      struct partition_offsets *offsets);

/* For each group, a row for each partition that is assigned or has a committed offset. The failure
 * of a description is also that of its rows. A share group has none. */
struct partition_lags *admin_group_lags(struct client *client, struct arena *arena,
                                        const struct group_description *groups, int32_t count,
                                        bool with_log_starts);

/* The log offsets that the resets of several groups need. */
struct reset_bounds {
    enum reset_kind kind;
    int64_t value;
    struct partition_offsets starts;
    struct partition_offsets ends;
    struct partition_offsets timed;
};

/* Fills the offsets for these partitions. Fails if one does not exist or has no leader. */
MUST_USE bool admin_read_bounds(struct client *client, struct arena *arena,
                                struct topic_partitions keys, struct reset_bounds *bounds);

/* Completes a plan whose steps have sorted, distinct keys, for a group with these offsets. */
MUST_USE bool admin_complete_reset(struct client *client, struct arena *arena,
                                   const struct reset_bounds *bounds,
                                   struct partition_offsets committed, struct reset_plan plan);

/* Both of the above, for one group. Changes nothing on the brokers. */
MUST_USE bool admin_plan_reset(struct client *client, struct arena *arena,
                               struct partition_offsets committed, enum reset_kind kind,
                               int64_t value, struct reset_plan plan);

/* Commits the plan's offsets. The broker rejects this while the group has members. */
MUST_USE bool admin_execute_reset(struct client *client, struct arena *arena, const char *group,
                                  struct reset_plan plan);

/* The same. Without `is_reset` the offsets are a reader's progress, so the group gets no gap. */
MUST_USE bool admin_commit_offsets(struct client *client, struct arena *arena, const char *group,
                                   struct reset_plan plan, bool is_reset);

/* Deletes the committed offsets of the sorted partitions (KIP-496). */
MUST_USE bool admin_delete_offsets(struct client *client, struct arena *arena, const char *group,
                                   struct topic_partitions partitions,
                                   struct partition_results *results);

#endif
