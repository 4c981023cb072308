/* A round of BackupStep: the active controller sends one phase to all live brokers, and collects
 * the progress of each partition group from its leader. */
#ifndef OTTLA_FEATURES_BACKUP_ROUND_H
#define OTTLA_FEATURES_BACKUP_ROUND_H

#include "features/backup/defaults.h"
#include "broker/metadata/image.h"
#include "broker/replica/admin.h"
#include "messages/backups.h"
#include "storage/remote/object_store.h"

struct round_topic {
    struct topic_image *image; /* a reference */
    uint32_t pending;          /* its partition groups that are not done */
    int64_t bytes;
    bool is_partial;
    char *damage; /* that blocks its restore, or null; owned */
    uint64_t damaged_group;
};

struct round_group {
    uint64_t id;
    struct round_topic *topic;
    int32_t epoch; /* of the leader that takes part; 0: none yet */
    struct backup_progress progress;
    uint64_t heard_ms; /* of its last report */
    bool is_skipped;
};

/* Start it zeroed. */
struct round {
    struct shard *shard;
    struct backup_step_request request;
    void (*done)(struct round *round);
    struct broker_defaults *defaults; /* takes the responses to request.wants_defaults */
    struct round_topic *topics;
    size_t topic_count;
    struct round_group *groups; /* by id */
    size_t group_count;
    unsigned calls;
    bool has_problem;
    struct store_error problem; /* one that a broker reported in the last round */
};

/* Selects the image's topics that are, or are not, being restored. */
void round_select(struct round *round, const struct image *image, bool restoring);

/* Starts a phase, in which no partition group is done yet. */
void round_enter(struct round *round, enum backup_phase phase);

/* Counts a pending partition group as done, in this and all later phases. */
void round_skip(struct round_group *group);

/* Sends the request. `done` runs later, when every broker has responded or timed out. */
void round_send(struct round *round);

/* Releases the selection. */
void round_clear(struct round *round);

#endif
