/* A partition's part of a backup: the offsets and remote segments of its log and of its two delay
 * logs. While the manifest is in the store, no sweep removes those segments. */
#ifndef OTTLA_STORAGE_REMOTE_PARTITION_MANIFEST_H
#define OTTLA_STORAGE_REMOTE_PARTITION_MANIFEST_H

#include "storage/remote/layout.h"
#include "storage/remote/remote_segment.h"

enum { MANIFEST_LOGS = 3 };

/* The offsets [from, to). */
struct manifest_gap {
    int64_t from;
    int64_t to;
};

struct manifest_log {
    int64_t start_offset;
    int64_t end_offset;
    int32_t last_epoch; /* of the batch before end_offset */
    /* struct remote_segment, by end offset. They may overlap, and reach beyond the offsets. */
    struct buffer segments;
    struct buffer gaps; /* ascending: the offsets that a partial backup lacks */
};

/* Start it zeroed. */
struct partition_manifest {
    struct manifest_log logs[MANIFEST_LOGS];
};

/* The segments of a log. */
size_t manifest_log_count(const struct manifest_log *log);
const struct remote_segment *manifest_log_at(const struct manifest_log *log, size_t number);

/* The size of a log's segments that end above the offset. */
uint64_t manifest_log_bytes(const struct manifest_log *log, int64_t offset);

/* Adds a gap above all others. */
void manifest_log_add_gap(struct manifest_log *log, int64_t from, int64_t to);

/* The first gap that ends above the offset. */
bool manifest_log_find_gap(const struct manifest_log *log, int64_t offset,
                           struct manifest_gap *gap);

/* The offsets that a restore takes from a segment; the range may be empty. */
struct manifest_gap manifest_log_range(const struct manifest_log *log, size_t number);

/* Empties one log. */
void manifest_log_free(struct manifest_log *log);

/* Writes the object's bytes to an empty buffer. */
void partition_manifest_encode(const struct partition_manifest *manifest, struct buffer *out);

/* Fills an empty manifest, which must be freed in any case. */
MUST_USE enum status partition_manifest_decode(struct view bytes,
                                               struct partition_manifest *manifest);

/* The same from the store, for a partition's folder and a backup's name. */
MUST_USE enum status partition_manifest_read(struct object_store *store, const char *folder,
                                             const char *backup,
                                             struct partition_manifest *manifest,
                                             struct store_error *error);

/* Stores it. */
MUST_USE enum status partition_manifest_write(struct object_store *store, const char *folder,
                                              const char *backup,
                                              const struct partition_manifest *manifest,
                                              struct store_error *error);

/* Empties it. */
void partition_manifest_free(struct partition_manifest *manifest);

#endif
