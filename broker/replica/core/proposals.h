/* Who waits for a group's entries, and how the waiting ends. */
#ifndef OTTLA_BROKER_REPLICA_CORE_PROPOSALS_H
#define OTTLA_BROKER_REPLICA_CORE_PROPOSALS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/status.h"

struct proposal;
struct group;

/* The proposals that wait in a replica. Each list has struct proposal, in the order of index. */
struct group_proposals {
    struct list pending; /* for their commit */
    struct list synced; /* the same, after the leader's own sync; before all of `pending` */
    struct list durable_waits; /* for the leader's own sync */
    struct list copy_waits; /* applied, and waiting for more copies */
    uint64_t deadline_ms; /* no deadline is earlier; UINT64_MAX: there is none */
};

/* Nobody waits. */
void proposals_init(struct group *group);

/* Waits for the entry with this index, which is at or above all that others wait for. Where durable
 * and committed are the same, in a group without peers, when_durable and deadline do not count. */
void proposals_add(struct group *group, struct proposal *proposal, uint64_t index);

/* Waits, without an entry of its own, for what is applied already to have the copies that the
 * proposal wants; it may be told at once. */
void proposals_add_applied(struct group *group, struct proposal *proposal);

/* Tells those whose entries are applied, or durable where that is enough, and have the copies that
 * they are to have, or cannot get them now. While `copy_waits` has any, each step of the group
 * may change that. */
void proposals_complete(struct group *group);

/* Tells those whose deadline has passed. */
void proposals_expire(struct group *group, uint64_t now_ms);

/* Tells all, each with this status. */
void proposals_fail(struct group *group, enum status status);

#endif
