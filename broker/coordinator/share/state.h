/* The durable state of a share partition (KIP-932), and its records in __share_group_state. */
#ifndef OTTLA_BROKER_COORDINATOR_SHARE_STATE_H
#define OTTLA_BROKER_COORDINATOR_SHARE_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/uuid.h"
#include "messages/coordinator_share.h"
#include "protocol/share_outcomes.h"

/* The values are Kafka's. */
enum share_record_state {
    SHARE_AVAILABLE = 0,
    SHARE_ACQUIRED = 1, /* never stored */
    SHARE_ACKNOWLEDGED = 2,
    SHARE_ARCHIVING = 3, /* its dead letter is not written yet */
    SHARE_ARCHIVED = 4,
};

enum { SHARE_STATE_MAX_BATCHES = 65536 };

/* A range of offsets with one delivery state and count. */
#define SHARE_STATE_BATCH share_snapshot_value_state_batch

/* Appends the record key of the share partition. The group id has at most 32767 bytes. */
void share_key_write(struct buffer *out, struct view group, struct uuid topic_id,
                     int32_t partition);

/* False if the bytes are not the key of a ShareSnapshot record. The group id is a view of them. */
bool share_key_read(struct view bytes, struct share_snapshot_key *key);

/* Appends the value of a ShareSnapshot record. */
void share_value_write(struct buffer *out, const struct share_snapshot_value *value);

/* False if the bytes are not such a value. The caller frees value->state_batches otherwise. */
bool share_value_read(struct view bytes, struct share_snapshot_value *value);

/* Whether each batch is a range of offsets with a known state and a count. */
bool share_batches_are_valid(const struct SHARE_STATE_BATCH *batches, int32_t count);

/* Merges valid batches, in any order, into the value's and drops the offsets below `start_offset`.
 * The higher delivery count wins, then the higher state, so a repeated or late write does no harm.
 * False, with no change, if more than SHARE_STATE_MAX_BATCHES would remain. */
bool share_batches_merge(struct share_snapshot_value *value, int64_t start_offset,
                         const struct SHARE_STATE_BATCH *batches, int32_t count);

#endif
