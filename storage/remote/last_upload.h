/* Rebuilds a tiered partition's list of segments from its folder, for a restore up to the last
 * upload. The folder also has segments of the delay logs, and after `ottla backup adopt` those of
 * another history. The top 16 bits of a segment's id tell them apart. */
#ifndef OTTLA_STORAGE_REMOTE_LAST_UPLOAD_H
#define OTTLA_STORAGE_REMOTE_LAST_UPLOAD_H

#include "storage/remote/inventory.h"
#include "storage/remote/partition_manifest.h"

/* The uploads that count. */
struct upload_filter {
    int64_t adopted_ms; /* of their writer */
    int32_t max_epoch;
};

/* The id of a new segment. */
uint64_t last_upload_segment_id(uint64_t random, bool is_delay_log, int64_t adopted_ms);

/* Continues the manifest, which may be empty, with the folder's later segments. Offsets that no
 * usable segment has become gaps. */
MUST_USE enum status last_upload_extend(struct object_store *store, const char *folder,
                                        struct upload_filter filter,
                                        struct partition_manifest *manifest,
                                        struct store_error *error);

#endif
