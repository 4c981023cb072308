/* Which bytes of a segment are verified and which are corrupt; for the files that implement a log.
 *
 * Bytes count as verified if this process wrote or checked them, until a read finds them missing
 * from the page cache. Readahead loads more than was missed, so a miss also voids everything after
 * it. */
#ifndef OTTLA_STORAGE_VERIFY_SEGMENT_CHECK_H
#define OTTLA_STORAGE_VERIFY_SEGMENT_CHECK_H

#include "storage/log_content.h"
#include "storage/verify/batch_check.h"
#include "storage/verify/gap_entries.h"

/* Beyond these, the shortest verified range is forgotten, and corrupt ranges are joined. */
enum { MAX_VERIFIED_RANGES = 8, MAX_CORRUPT_RANGES = 64 };

/* The start of a batch, and its base offset. */
struct batch_place {
    uint64_t position;
    int64_t offset;
};

struct verified_range {
    uint64_t start;
    struct batch_place end;
};

/* Ties background work to a segment, which may be freed first. */
struct segment_user {
    struct list_link link;
    struct partition_log *log;
    struct log_segment *segment; /* null once it is freed */
};

struct segment_check {
    struct verified_range ranges[MAX_VERIFIED_RANGES];
    size_t range_count;
    struct log_corruption *corrupt; /* by position */
    size_t corrupt_count;
    struct list users;
    struct gap_writer last_batch;
    bool is_verifying;        /* log_verify_segment is in progress */
    bool has_bad_index;       /* an index entry was wrong, and is not rebuilt yet */
    bool has_rebuilt_indexes; /* since the last repair */
    bool lacks_timestamps;    /* max_timestamp leaves out corrupt batches */
};

/* The segment's state; created at the first call. */
struct segment_check *segment_check_of(struct log_segment *segment);

/* Detaches its users and frees it. */
void segment_check_free(struct log_segment *segment);

/* Attaches a user to the segment. */
void segment_user_add(struct segment_user *user, struct partition_log *log,
                      struct log_segment *segment);

/* Detaches it; returns its segment, or null if that is gone. */
struct log_segment *segment_user_remove(struct segment_user *user);

/* No written batch of the segment reaches this offset. */
int64_t segment_written_bound(const struct log_content *content, const struct log_segment *segment);

/* The path of the offset index for a gap_reader; empty if the segment has no pairs to compare. */
void segment_pairs_path(const struct partition_log *log, const struct log_segment *segment,
                        char path[FILE_PATH_MAX]);

/* A check of the segment's written bytes from `from` on, without a file. The caller frees its copy
 * of the epochs with log_epochs_free. */
struct batch_check segment_check_start(const struct partition_log *log,
                                       const struct log_segment *segment, struct batch_place from);

/* Requires the batches that start in [from, *end) to be cached and verified, as part of the shard's
 * non-blocking read (log_prefetch.h). Lowers `*end` to the start of a corrupt range.
 * STATUS_CORRUPT: `from` is in one. */
MUST_USE enum status segment_require(struct partition_log *log, struct log_segment *segment,
                                     struct batch_place from, uint64_t *end);

/* Voids all that is verified: part of the segment is about to come from the disk. */
void segment_forget_verified(struct log_segment *segment);

/* The first corrupt range that ends above the position or is empty and not below it; or null. */
const struct log_corruption *segment_corruption_from(const struct log_segment *segment,
                                                     uint64_t position);

/* Records a corrupt range, and logs and counts it unless it is known. */
void segment_add_corruption(struct partition_log *log, struct log_segment *segment,
                            const struct log_corruption *found);

/* An entry of the offset or time index does not match the batches: rebuilds both in the background,
 * once the segment has no corrupt range. */
void segment_rebuild_indexes(struct partition_log *log, struct log_segment *segment);

#endif
