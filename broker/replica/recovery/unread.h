/* What the disk does not read for now is not lost: others serve it meanwhile, if there are others.
 *
 * A group whose checkpoint or logs could not be read at its opening takes no part: it hears nobody
 * and says nothing, so that its part of the journal stays as it is, and clients get
 * KAFKA_STORAGE_ERROR. Every UNREAD_EVERY_MS it is opened again. A leader that cannot read its log
 * hands over. Without its metadata a node can do nothing: it is offline as when a write fails, and
 * its process begins anew (storage_watch.h).
 */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_UNREAD_H
#define OTTLA_BROKER_REPLICA_RECOVERY_UNREAD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/status.h"
#include "broker/replica/machine.h"
#include "broker/replica/read.h"

struct shard;
struct replicas;
struct group;

/* The state of a replica whose files could not be read. */
struct group_unread {
    struct list_link link; /* in the shard's `unread`, until it is opened again */
    uint64_t failed_ms; /* when a read last failed; 0: never */
    struct journal_boot *boot; /* the journal's records of a replica that takes no part */
    bool is_unread; /* it takes no part because of a failed read */
    bool existed; /* as in its struct group_start */
};

/* At the opening, before Raft is made: whether it failed because of a read. */
bool unread_at_opening(const struct group *group);

/* The opening is over, and it did; it will be tried again with what it had. */
void unread_note(struct group *group, const struct group_start *start);

/* The group ends. */
void unread_end(struct group *group);

/* Time passes: opens the groups again whose time has come. */
void unread_tick(struct replicas *replicas, uint64_t now_ms,
                 void (*open)(struct replicas *replicas, const struct group_start *start));

#endif
