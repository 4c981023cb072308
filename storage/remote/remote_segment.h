/* A remote segment: adjacent batches of one log in a .log object, and their chunk index in a
 * .chunks object. The tiers and any number of backups may refer to the same one. */
#ifndef OTTLA_STORAGE_REMOTE_REMOTE_SEGMENT_H
#define OTTLA_STORAGE_REMOTE_REMOTE_SEGMENT_H

#include "storage/remote/object_store.h"

enum { REMOTE_SEGMENT_BYTES = 52 };

struct remote_segment {
    int64_t base_offset;
    int64_t end_offset;
    int64_t max_timestamp; /* -1: no record has one */
    int64_t uploaded_ms;
    uint64_t id; /* random, so that no name is used twice */
    uint32_t size_bytes;
    int32_t writer_epoch; /* of the leader that uploaded it */
    int32_t leader_epoch; /* of its batches */
};

/* Appends its REMOTE_SEGMENT_BYTES. */
void remote_segment_encode(const struct remote_segment *segment, struct buffer *out);

/* False if the bytes are not valid. */
bool remote_segment_decode(const uint8_t *bytes, struct remote_segment *segment);

/* The name of one of its objects in the partition's folder. */
struct object_name remote_segment_name(const char *folder, const struct remote_segment *segment,
                                       const char *suffix);

/* Reads the id and the writer's epoch from such a name, without the folder. */
bool remote_segment_parse_name(const char *name, uint64_t *id, int64_t *writer_epoch);

/* Verifies the batches, and stores them and their index. `aborted` has the .txnindex entries of the
 * transactions that overlap them. The caller sets id, writer_epoch and uploaded_ms. */
MUST_USE enum status remote_segment_upload(struct object_store *store, const char *folder,
                                           struct remote_segment *segment, struct view batches,
                                           struct view aborted, struct store_error *error);

/* Reads and verifies its chunk index. */
MUST_USE enum status remote_segment_read_index(struct object_store *store, const char *folder,
                                               const struct remote_segment *segment,
                                               struct buffer *index, struct store_error *error);

/* Completes a segment of which only the name is known, from its chunk index. Unless `batches` is
 * null, STATUS_INVALID says that they do not start with the segment's bytes. */
MUST_USE enum status remote_segment_describe(struct object_store *store, const char *folder,
                                             struct remote_segment *segment, struct view batches,
                                             struct store_error *error);

/* Reads and verifies all its batches. */
MUST_USE enum status remote_segment_download(struct object_store *store, const char *folder,
                                             const struct remote_segment *segment,
                                             struct buffer *batches, struct store_error *error);

#endif
