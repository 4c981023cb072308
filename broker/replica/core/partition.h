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
#include "broker/replica/core/append_outcome.h"
#include "broker/replica/core/confirm.h"
#include "broker/replica/core/group.h"
#include "broker/replica/producers/id_ranges.h"
#include "broker/replica/producers/refused.h"
#include "storage/partition_log.h"

/* Somebody who wants to know when the partition has more than it had, or has failed. */
struct watch {
    struct list_link link;
    void (*wake)(struct watch *watch); /* runs once, after the watch was taken off the list */
};

struct partition {
    struct group *group;
    int32_t number;
    struct partition_log *log;
    int64_t next_offset;      /* leader: given to the next batch; at least the log's end */
    int64_t lead_offset;      /* leader: where it began */
    struct list watches;      /* struct watch */
    struct refused *refused;  /* what producers are to send again; null as a rule */
    struct id_ranges past_producers; /* producers/past_producers.h */
    struct partition_lost_tail lost_tail;
    struct gated_producer *gate; /* transactions/gate.h; null as a rule */
    struct delay_store *delay;   /* delay/delay_store.h; null as a rule */
    struct tier_log *tiers;      /* tiering/tier_log.h; null as a rule */
    struct age_cache *ages;      /* read/record_age.c; null until a group lags */
    struct retention_hold *hold; /* retention/hold.h; null as a rule */
    struct partition *next_log;  /* the next log of the delay store, the tier log, or null */
    size_t run_bytes;            /* while its queued batches are being placed */
    bool damaged;
};

/* One batch to be appended. The caller fills the upper part, and may give the proposal a deadline
 * and say that durable is enough; the lower part is valid in `done`. */
struct append {
    struct proposal proposal;
    struct partition *partition;
    struct slice payload;     /* GROUP_PAYLOAD_PREFIX bytes of room, then the batch */
    struct confirm confirm;   /* the partition's own */
    bool is_confirmed;        /* likewise: this node led when a refusal was thought of */
    bool is_admitted;         /* likewise: it may have had to wait (admission.h) */
    bool is_client;           /* producer rules apply; false for the broker's own records */
    bool is_imported;         /* except those on sequences and transactions (import/import.h) */
    bool starts_at_zero;      /* an unknown producer's first sequence must be 0 (KIP-890) */
    int32_t least_in_sync;    /* refused when fewer are in sync (min.insync.replicas), and answered
                               * when so many have it */
    int64_t expected_end;     /* of the log, before an imported batch, which keeps its offsets */
    struct view delayed;      /* a batch for the intake log of the delay store, or empty */
    bool is_all_delayed;      /* that is the payload's batch, and the partition's log gets none */
    void (*done)(struct append *append);

    struct append_outcome outcome;
    int64_t base_offset;      /* -1 also if all records are delayed */
    int64_t append_time_ms;   /* -1 unless the topic uses LogAppendTime */
};

/* What an entry's first four bytes say, besides the partition's number. */
enum payload_kind {
    PAYLOAD_BATCH = 0,
    PAYLOAD_LOG_START = 1,
    PAYLOAD_MULTI = 2,
    PAYLOAD_GAP_BATCH = 3, /* an imported batch that starts beyond the log end offset */
    PAYLOAD_TIER = 4,      /* a batch of the tier log */
    PAYLOAD_RESTORE = 5,   /* batches of a backup */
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

/* Appends a batch whose header and CRC are checked. `done` runs later, or at once on an error. The
 * caller's reference on the block stays the caller's. */
void partition_append(struct partition *partition, struct append *append);

/* Ends an append as not written. Until its producer retries it, that producer's later batches are
 * rejected for the same cause. */
void partition_refuse(struct append *append, enum append_cause cause);

/* Proposes that the log starts at `offset` (DeleteRecords); -1 means its end. Returns why nothing
 * was written, or CAUSE_NONE if the proposal's callback will run. */
enum append_cause partition_delete_records(struct partition *partition, int64_t offset,
                                           struct proposal *proposal);

/* The outcome of a proposal that has ended with this status. */
struct append_outcome proposal_outcome(enum status status);

/* Whether it can be read here, as a Kafka error code. */
int16_t partition_error(const struct partition *partition);

/* Whether it can be read here by who does not insist on the leader: also on a follower that hears
 * its leader. */
int16_t partition_follower_error(const struct partition *partition);

/* Whether entries are here that are not applied yet. */
bool partition_lags(const struct partition *partition);

/* Whether a client that believes in this leader epoch (below zero: none) is up to date (KIP-320):
 * none, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH. */
int16_t partition_epoch_error(const struct partition *partition, int32_t epoch);

/* The error for a reader that knows this leader epoch. As in Kafka, a follower reports a wrong
 * epoch rather than that it does not lead. */
int16_t partition_read_error(const struct partition *partition, int32_t epoch,
                             bool allows_follower);

/* A committed payload of this partition. */
MUST_USE enum status partition_apply(struct partition *partition, enum payload_kind kind,
                                     struct slice body, int64_t now_ms);

/* The next batch of the log, committed elsewhere and copied from there; whole and checked. */
MUST_USE enum status partition_take(struct partition *partition, struct slice batch);

/* The log begins anew at this offset, empty: what comes next there is not kept by the leader. */
MUST_USE enum status partition_restart(struct partition *partition, int64_t offset);

/* Wakes everybody who watches. */
void partition_wake(struct partition *partition);

/* The partition's leader epoch as Kafka means it: the Raft term. */
int32_t partition_epoch(const struct partition *partition);

/* Where an epoch ends by what this replica knows: the largest one <= `epoch`, and where the next
 * one begins, or the log's end. A leader knows every epoch up to its own, with records or without.
 * Both -1 when the epoch is unknown. */
struct log_epoch_end partition_epoch_end(const struct partition *partition, int32_t epoch);

#endif
