/* Writing batches once: to their place in the active segment, before they are committed.
 *
 * Adjacent batches form a run, which takes one write and one sync. The journal keeps only their
 * locations, and so depends on the placed bytes:
 *
 *   - the log does not roll, and takes exactly the planned batches, until the place is appended;
 *   - its segment is neither deleted nor compacted until the place is released.
 *
 * The last segment of such a log may end in valid batches that never commit. The file
 * LOG_PLACED_NAME says so, and recovery then takes only batches that are known to be committed.
 *
 * A place is named by the Raft index of its batch. Everything runs on the log's shard. */
#ifndef OTTLA_STORAGE_BYPASS_LOG_PLACE_H
#define OTTLA_STORAGE_BYPASS_LOG_PLACE_H

#include "storage/partition_log.h"

#define LOG_PLACED_NAME "placed"

struct log_location {
    int64_t segment; /* its base offset */
    uint64_t position;
};

/* Where the batches that follow Raft index `index` will go. */
struct log_plan {
    uint64_t index; /* 0: the batches that follow the log end */
    int64_t offset;
    struct log_location location;
};

/* The user of a log's places. */
struct log_place_owner {
    /* A run is durable, or its write has failed. */
    void (*written)(struct log_place_owner *owner, enum status status);
};

/* The state of a placed batch that recovery has read. */
enum log_place_state {
    LOG_PLACE_DURABLE,
    LOG_PLACE_UNSYNCED,  /* it may be only in the page cache */
    LOG_PLACE_HEADERLESS /* durable, but without its batch header: format levels 4 and 5 */
};

struct log_place_request {
    struct slice batch;
    uint64_t index;
    struct log_location location; /* from log_place_plan, past the batches that come before */
    struct log_place_owner *owner;
    bool is_cached; /* the run is not synced (storage/cache/log_cache.h) */
};

/* After the last place that is not appended yet, or else at the log end. False without a segment.
 */
MUST_USE bool log_place_plan(const struct partition_log *log, struct log_plan *plan);

/* Reserves the place and adds the batch to the log's next run. No run may be in flight. False if
 * the batch must go through the journal, for example near a roll. */
MUST_USE bool log_place_add(struct partition_log *log, const struct log_place_request *request);

/* Starts the write of that run. False if there is none. The struct log_job of a cached run is
 * added to `cached` instead, and the caller calls its `run` and `done`. */
bool log_place_start(struct partition_log *log, struct list *cached);

/* Whether there is a place from this index on, appended or not, or bytes of a dropped place. */
bool log_place_exists(const struct partition_log *log, uint64_t index);

/* Gives up the places from this index on that are not appended, and removes their bytes. They must
 * be written, and the journal must no longer refer to them. */
void log_place_drop(struct partition_log *log, uint64_t index);

/* The journal no longer refers to the places up to this index. Those that the log writer has not
 * passed yet stay until a later call. */
void log_place_release(struct partition_log *log, uint64_t index);

/* The percentage of their limit that the shard's places take. */
unsigned log_place_used_percent(const struct log_shard *shard);

/* Before a log is opened: the base offset of its first segment, or -1. Blocks. */
MUST_USE enum status log_first_segment(const struct log_identity *identity, int64_t *first);

/* Before a log is opened: completes `batch`, which has its first `known_bytes` so far.
 * STATUS_CORRUPT if the bytes are missing or wrong. Blocks. */
MUST_USE enum status log_place_read(const struct log_identity *identity,
                                    struct log_location location, size_t known_bytes,
                                    uint8_t *batch, size_t length);

/* After a log is opened: takes back a place that the journal refers to, in the order of indexes.
 * STATUS_CORRUPT if it is not in the active segment although the log lacks its batch. May block. */
MUST_USE enum status log_place_restore(struct partition_log *log,
                                       const struct log_place_request *request,
                                       enum log_place_state state);

/* All places are restored. Makes them durable, which may block, and has other bytes past the log
 * end removed. */
MUST_USE enum status log_place_restored(struct partition_log *log);

#endif
