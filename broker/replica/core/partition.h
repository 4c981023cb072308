/* One partition of a group: its log, the offsets it will give next, and who waits for more.
 *
 * Happy path of an append on the leader: the batch's producer is checked, offsets and epoch are
 * patched into the batch, it is proposed to the group; when it is committed it is in the log and
 * the appender is told. Everything runs on the group's shard.
 */
#ifndef OTTLA_BROKER_REPLICA_CORE_PARTITION_H
#define OTTLA_BROKER_REPLICA_CORE_PARTITION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/block.h"
#include "base/list.h"
#include "broker/replica/append.h"
#include "broker/replica/core/confirm.h"
#include "broker/replica/core/group.h"
#include "broker/replica/producers/id_ranges.h"
#include "broker/replica/producers/refused.h"
#include "broker/replica/read.h"
#include "broker/replica/replicas.h"
#include "storage/partition_log.h"

struct partition {
    struct group *group;
    int32_t number;
    struct partition_log *log;
    int64_t next_offset;             /* leader: given to the next batch; at least the log's end */
    int64_t lead_offset;             /* leader: where it began */
    uint64_t lead_ms;                /* and when, by the monotonic clock */
    struct list watches;             /* struct watch */
    struct refused *refused;         /* batches that producers must resend; usually null */
    struct id_ranges past_producers; /* producers/past_producers.h */
    struct partition_lost_tail lost_tail;
    struct gated_producer *gate; /* transactions/gate.h; null as a rule */
    struct delay_store *delay;   /* delay/delay_store.h; null as a rule */
    struct tier_log *tiers;      /* tiering/tier_log.h; null as a rule */
    struct age_cache *ages;      /* read/record_age.c; null until a group lags */
    struct readers *readers;     /* read/readers.c; null before the first Fetch */
    struct buffer deletions;     /* read/deletions.h; empty as a rule */
    struct retention_hold *hold; /* retention/hold.h; null as a rule */
    struct partition *next_log;  /* the next log of the delay store, the tier log, or null */
    uint64_t recent_bytes;       /* appended since replicas_take_written */
    size_t run_bytes;            /* while its queued batches are being placed */
    bool damaged;
};

/* Makes room for the partition; its log is opened by group_open. */
struct partition *partition_new(struct group *group, int32_t number);

/* Releases it, after partition_end. */
void partition_free(struct partition *partition);

/* Closes the log; wakes who watches. */
void partition_end(struct partition *partition);

/* The same, and its files are to go, also when they could not be read: log_deletion_begin is the
 * caller's. `renamed` is the callback of log_deletion_new. */
struct log_deletion *partition_remove(struct partition *partition,
                                      void (*renamed)(void *context, enum status status),
                                      void *context);

/* Whether a client that believes in this leader epoch (below zero: none) is up to date (KIP-320):
 * none, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH. */
int16_t partition_epoch_error(const struct partition *partition, int32_t epoch);

/* A committed payload of this partition. */
MUST_USE enum status partition_apply(struct partition *partition, enum payload_kind kind,
                                     struct slice body, int64_t now_ms);

/* The next batch of the log, committed elsewhere and copied from there; whole and checked. */
MUST_USE enum status partition_take(struct partition *partition, struct slice batch);

/* The log begins anew at this offset, empty: what comes next there is not kept by the leader. */
MUST_USE enum status partition_restart(struct partition *partition, int64_t offset);

/* Wakes everybody who watches. */
void partition_wake(struct partition *partition);

#endif
