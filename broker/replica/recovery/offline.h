/* Takes a replica from FAILING to OFFLINE, and from there to its next open (core/group_state.h). */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_OFFLINE_H
#define OTTLA_BROKER_REPLICA_RECOVERY_OFFLINE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/replica/core/group_state.h"

struct replicas;

/* Of a replica; zero while it is online. */
struct group_offline {
    struct list_link link;     /* in one of the shard's two lists */
    struct journal_boot *boot; /* owned: its journal records; null: none */
    bool is_new;               /* its open had no `existed`, and has decided nothing */
    bool is_discarded;         /* likewise, with `is_discarded` */
    bool has_copied;           /* FAILING: its remaining entries were submitted to the journal */
    uint64_t since_ms;         /* OFFLINE */
    uint64_t visited_ms;
};

/* Of a shard. */
struct offline_replicas {
    struct list failing;
    struct list offline; /* by visited_ms */
    atomic_int count;    /* of both; any thread may read it */
};

/* The replica has become FAILING. */
void offline_begin_failing(struct group *group);

/* Makes an OPENING or FAILING replica OFFLINE. Its `boot` is set. */
void offline_enter(struct group *group, enum offline_reason reason, enum status cause);

/* The replica is about to close. */
void offline_end(struct group *group);

/* Advances the FAILING replicas, and opens the unreadable ones whose time has come. */
void offline_tick(struct replicas *replicas, uint64_t now_ms);

#endif
