/* Writing a large batch once: to its place in the active segment, before it is committed.
 *
 * Only the part after the batch header is written ahead. The log writer adds the header after the
 * append, so a segment never has a valid batch that is not committed, and recovery sees a torn
 * tail. The journal keeps the header and the location, and so depends on the placed bytes:
 *
 *   - the log does not roll, and takes exactly the planned batches, until the place is appended;
 *   - its segment is neither deleted nor compacted until the place is released.
 *
 * A place is named by the Raft index of its batch. Everything runs on the log's shard. */
#ifndef OTTLA_STORAGE_BYPASS_LOG_PLACE_H
#define OTTLA_STORAGE_BYPASS_LOG_PLACE_H

#include "storage/partition_log.h"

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
    /* Some placed batches are durable, or their write has failed. */
    void (*written)(struct log_place_owner *owner, enum status status);
};

struct log_place_request {
    struct slice batch;
    uint64_t index;
    struct log_location location; /* from log_place_plan, past the batches that come before */
    struct log_place_owner *owner;
};

/* After the last place that is not appended yet, or else at the log end. False without a segment.
 */
MUST_USE bool log_place_plan(const struct partition_log *log, struct log_plan *plan);

/* Reserves the place and starts the write. False if the batch must take the ordinary way, for
 * example near a roll. */
MUST_USE bool log_place_write(struct partition_log *log, const struct log_place_request *request);

/* Whether a place up to this index is not durable yet. */
bool log_place_is_writing(const struct partition_log *log, uint64_t index);

/* Whether there is a place from this index on, appended or not. */
bool log_place_exists(const struct partition_log *log, uint64_t index);

/* Gives up the places from this index on that are not appended, and removes their bytes. They must
 * be written, and the journal must no longer refer to them. */
void log_place_drop(struct partition_log *log, uint64_t index);

/* The journal no longer refers to the places up to this index. Those whose batches are not whole
 * in the file yet stay until a later call. */
void log_place_release(struct partition_log *log, uint64_t index);

/* The owner of the shard's oldest appended place, if places fill half of their limit; else null. */
struct log_place_owner *log_place_owner_to_release(const struct log_shard *shard);

/* Before a log is opened: completes `batch`, which has only its header so far. STATUS_CORRUPT if
 * the bytes are missing or wrong. Blocks. */
MUST_USE enum status log_place_read(const struct log_identity *identity,
                                    struct log_location location, uint8_t *batch, size_t length);

/* After a log is opened: takes back a place that the journal refers to, in the order of indexes.
 * False if it is not in the active segment although the log lacks its batch. */
MUST_USE bool log_place_restore(struct partition_log *log, const struct log_place_request *request);

/* All places are restored, so other bytes past the log end may be removed. */
void log_place_restored(struct partition_log *log);

#endif
