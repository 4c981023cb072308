/* Limits the clients' appends in flight: proposed here, and uncommitted or unsynced.
 *
 * It is in the journals of the leader and of its followers, and no checkpoint covers it. Without a
 * bound the journals of all nodes fill up with what each of them waits for the others to write, and
 * nobody goes on. So a node proposes a sixteenth of journal.size.bytes at once, up to an eighth
 * where groups have less than their share of it: one whose followers stand still holds up no
 * others. What is beyond waits here, in the order in which it came, in memory that the bound on
 * requests (queued.max.request.bytes) covers; acks=0 and acks=1 wait like acks=all, as otherwise
 * they would be ahead of the majority without end.
 *
 * On a full link, a group also admits nothing while its entries wait to be sent to a majority. Its
 * producers then go at the speed of the link, and little is acknowledged but uncommitted.
 *
 * Only groups with peers: what a node commits alone it has written. But appends of every group wait
 * while the log writer is behind, because unwritten batches cannot leave memory, and while the
 * checkpoints are (memory/replay_limit.h).
 */
#ifndef OTTLA_BROKER_REPLICA_CORE_ADMISSION_H
#define OTTLA_BROKER_REPLICA_CORE_ADMISSION_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/net/shard.h"
#include "broker/replica/memory/usage.h"

struct append;
struct replicas;
struct shard_dir;

struct group;

/* A replica's part in the limit. */
struct group_admission {
    uint64_t bytes; /* proposed by this leader and in flight; counted in the shard's */
    struct list held; /* struct append: those that wait */
    struct list_link link; /* in the shard's `waiting`, while some do */
};

/* Of a node. */
struct admission {
    _Atomic uint64_t bytes; /* under way in the groups that are led here */
    uint64_t usual_bytes;   /* beyond that a group has to have less than its share, and beyond twice
                             * that nothing is admitted but on a shard without anything under way */
    struct memory_share backlog; /* memory/backlog.h */
    struct memory_share replay;  /* memory/replay_limit.h */
};

/* Of a shard. */
struct admissions {
    unsigned groups;        /* that have something under way */
    uint64_t bytes;         /* in flight in those groups */
    int64_t unpublished_bytes; /* not yet added to the node's `bytes` */
    struct list waiting;    /* groups where somebody waits */
    struct shard_task task; /* looks at them */
};

/* Nothing is under way. */
void admission_init(struct replicas *replicas);

/* Whether the append has to wait; then partition_append gets it again later, admitted, or it is
 * refused with REQUEST_TIMED_OUT when its time is over. */
bool admission_holds(struct append *append);

/* Whether the directory's appends have to wait for its log writer or its checkpoints. */
bool admission_waits_for_disk(const struct shard_dir *dir);

/* Counts what the group has under way; after each step, and when it is closed. */
void admission_count(struct group *group);

/* Room may have been freed: looks at the waiting appends at the end of this turn. */
void admission_wake(struct replicas *replicas);

/* The group leads no more, or goes away: who waits is told so. */
void admission_end(struct group *group);

/* Ends the wait of those whose time is over, and lets others go on where they may. */
void admission_tick(struct replicas *replicas, uint64_t now_ms);

#endif
