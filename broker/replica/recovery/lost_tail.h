/* The event that a log may have lost committed records, whose offsets new ones will get
 * (docs/internals/replication.md, "Lost tails").
 *
 * A leader that cannot prove that it has all committed entries first commits one entry with its
 * epoch and the ends of the logs. It reports each partition to the layer above, which moves groups
 * back, and holds the producers' appends meanwhile. */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_LOST_TAIL_H
#define OTTLA_BROKER_REPLICA_RECOVERY_LOST_TAIL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "broker/replica/admin.h"

struct checkpoint;
struct group;
struct journal_boot;
struct replicas;

enum lost_tail_step { LOST_TAIL_NONE, LOST_TAIL_DUE, LOST_TAIL_PROPOSED };

/* A replica's state; zero when it opens. */
struct group_lost_tail {
    struct buffer event;      /* the latest in the log: epoch:4, and end:8 for each partition */
    uint64_t report;          /* the number of its latest report */
    uint32_t unclean_term;    /* of the latest unclean election that it has reported */
    uint32_t min_epoch;       /* not 0: an event of this epoch or a later one is wanted */
    enum lost_tail_step step; /* of the next event, while it leads */
    bool has_lost_votes;      /* lost_tail_suspect */
};

/* The latest event in a partition that this replica has led. Zero: none. */
struct partition_lost_tail {
    int64_t end_offset;
    int64_t producer_ids; /* lower ids were allocated before it */
};

/* A sole voter is opening without its journal records, and no other replica can replace them. */
void lost_tail_suspect(struct group *group);

/* The tail_nonce for Raft: not 0 if the replica may lack entries that it has acknowledged. */
uint32_t lost_tail_nonce(const struct group *group, const struct journal_boot *boot);

/* The replica's Raft state is restored, and has not started. */
void lost_tail_open(struct group *group, const struct checkpoint *checkpoint);

/* Appends the latest event, for a checkpoint or a catch-up; nothing if there is none. */
void lost_tail_save(const struct group *group, struct buffer *out);

/* Replaces it by saved bytes. Invalid ones are no event. */
void lost_tail_adopt(struct group *group, struct view event);

/* A committed PAYLOAD_LOST_TAIL. */
MUST_USE enum status lost_tail_apply(struct group *group, struct view event);

/* The replica begins to lead, and has applied its whole log. */
void lost_tail_lead(struct group *group);

/* After each step: a leader proposes the event that is due. */
void lost_tail_record(struct group *group);

/* Whether producers and delayed deliveries must wait. */
bool lost_tail_holds(const struct group *group);

#endif
