/* The tier log of a partition: one more log in its partition group, whose records list the remote
 * segments and hold the log start offset. It is the last in the chain of `next_log`, so
 * checkpoints, catch-up, repair and directory moves treat it like any other log. */
#ifndef OTTLA_BROKER_REPLICA_TIERING_TIER_LOG_H
#define OTTLA_BROKER_REPLICA_TIERING_TIER_LOG_H

#include "broker/replica/read.h"
#include "storage/remote/segment_list.h"

struct proposal;
struct checkpoint;
struct journal_boot;

#define TIER_LOG_NAME "remote-segments"

enum sweep_need { SWEEP_NONE, SWEEP_EXPIRED, SWEEP_ALL };

struct tier_log {
    struct partition *owner;
    struct partition *records;
    struct log_settings settings;
    struct segment_list list;
    enum sweep_need sweep;    /* a hint for the leader */
    uint64_t expiry_sweep_ms; /* no SWEEP_EXPIRED starts earlier */
    int64_t expiry_end;       /* the offset after the last record that expired segments */
    int64_t gap_end;          /* no local batch is between the remote end and this offset */
};

/* At startup: opens and replays the tier log, if there is one. As delay_store_recover. */
MUST_USE enum status tier_log_recover(struct partition *partition,
                                      const struct checkpoint *checkpoint,
                                      const struct journal_boot *boot, bool comes_again);

/* Gives the partition an empty tier log, unless it has one. */
MUST_USE enum status tier_log_create(struct partition *partition);

/* Releases the partition's tier log, if it has one. */
void tier_log_free(struct partition *partition);

/* Proposes a record, as group_propose. `segment` is that of TIER_ADD. */
MUST_USE enum raft_result tier_log_propose(struct partition *partition, enum tier_record_type type,
                                           int64_t start_offset,
                                           const struct remote_segment *segment,
                                           struct proposal *proposal);

/* On the leader: whether no record is proposed and not yet applied. */
bool tier_log_is_settled(const struct partition *partition);

/* Applies a committed PAYLOAD_TIER. */
MUST_USE enum status tier_log_apply(struct partition *partition, struct slice batch,
                                    int64_t now_ms);

/* A batch was appended to the tier log. */
MUST_USE enum status tier_log_appended(struct tier_log *tiers, struct view batch);

/* The remote segments; never null. */
const struct segment_list *partition_remote_segments(const struct partition *partition);

/* Where an epoch ends, if that is at or before the end of the remote segments. */
bool partition_remote_epoch_end(const struct partition *partition, int32_t epoch,
                                struct log_epoch_end *end);

/* The folder of the partition, also for its delay logs. */
struct object_name remote_folder_of(const struct partition *partition);

#endif
