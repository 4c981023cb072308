/* How far a log is compacted, and since when: the file `cleaner-checkpoint` in its directory.
 *
 * Kafka stamps a delete horizon into each batch with tombstones. Here a short list says when the
 * tombstones below an offset were first cleaned, so batches need no new timestamps and the cleaner
 * knows without reading the log when tombstones expire. */
#ifndef OTTLA_STORAGE_COMPACTION_CLEANER_CHECKPOINT_H
#define OTTLA_STORAGE_COMPACTION_CLEANER_CHECKPOINT_H

#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"

#define CLEANER_CHECKPOINT_NAME "cleaner-checkpoint"

enum { CLEANER_HORIZONS_MAX = 16 };

/* The tombstones and markers below `offset` were cleaned at this time or earlier. */
struct cleaner_horizon {
    int64_t offset;
    int64_t time_ms;
};

/* All zero for a log that was never cleaned. */
struct cleaner_checkpoint {
    /* Below it, no record has a later one with its key, and no data batch is transactional. */
    int64_t clean_offset;
    uint64_t clean_position; /* in the segment of clean_offset: where the dirty bytes start */
    int64_t purged_offset;   /* tombstones and markers below it may be gone */
    uint32_t horizon_count;
    struct cleaner_horizon horizons[CLEANER_HORIZONS_MAX]; /* rising, above purged_offset */
};

/* Adds the latest horizon. If the list is full, a range joins its successor and so expires
 * later. */
void cleaner_checkpoint_add_horizon(struct cleaner_checkpoint *checkpoint,
                                    struct cleaner_horizon horizon);

/* The highest horizon offset, up to `max_offset`, that is `retention_ms` old; else
 * purged_offset. */
int64_t cleaner_checkpoint_expired(const struct cleaner_checkpoint *checkpoint, int64_t max_offset,
                                   int64_t retention_ms, int64_t now_ms);

/* Raises purged_offset and drops the horizons up to it. */
void cleaner_checkpoint_purge(struct cleaner_checkpoint *checkpoint, int64_t offset);

/* Appends the file's content. */
void cleaner_checkpoint_encode(const struct cleaner_checkpoint *checkpoint, struct buffer *out);

/* STATUS_CORRUPT, or STATUS_UNSUPPORTED for another version; the checkpoint is then zero. */
MUST_USE enum status cleaner_checkpoint_decode(struct view bytes,
                                               struct cleaner_checkpoint *checkpoint);

#endif
