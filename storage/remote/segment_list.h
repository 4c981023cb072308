/* The remote segments of a partition, as a state machine over the records of its tier log. Pure. */
#ifndef OTTLA_STORAGE_REMOTE_SEGMENT_LIST_H
#define OTTLA_STORAGE_REMOTE_SEGMENT_LIST_H

#include "storage/remote/remote_segment.h"

enum tier_record_type {
    TIER_START, /* only raises the log start offset */
    TIER_ADD,
    TIER_CLEAR, /* tiered storage was turned off */
};

struct tier_record {
    enum tier_record_type type;
    int64_t start_offset;          /* of the partition, over both tiers */
    int64_t metadata_offset;       /* the proposer had no later metadata */
    struct remote_segment segment; /* of TIER_ADD */
};

/* Start it zeroed. Segments ascend and do not overlap, but may have gaps between them. */
struct segment_list {
    struct listed_segment {
        struct remote_segment segment;
        int64_t record_offset;
    } *items;
    size_t first; /* the items before it are expired */
    size_t count;
    size_t capacity;
    uint64_t size_bytes;
    int64_t start_offset;
    int64_t start_record;    /* the offset of the last record that has start_offset */
    int64_t metadata_offset; /* the highest of its records */
};

/* Appends the batch of one record. */
void tier_record_encode(const struct tier_record *record, int64_t now_ms, struct buffer *batch);

/* STATUS_CORRUPT, or STATUS_UNSUPPORTED for a later version. */
MUST_USE enum status tier_record_decode(struct view value, struct tier_record *record);

/* Applies the record at this offset of the tier log. */
void segment_list_apply(struct segment_list *list, const struct tier_record *record,
                        int64_t offset);

/* Empties the list. */
void segment_list_free(struct segment_list *list);

/* A segment; 0 is the oldest. Valid until the next record. */
const struct remote_segment *segment_list_at(const struct segment_list *list, size_t number);

/* The first segment that ends above the offset; the count if there is none. */
size_t segment_list_find(const struct segment_list *list, int64_t offset);

/* The end offset of the segments whose records are below `record_offset`; 0 without any. */
int64_t segment_list_end(const struct segment_list *list, int64_t record_offset);

/* The offset from which a replay of the tier log yields this list. */
int64_t segment_list_first_record(const struct segment_list *list);

/* How many of the oldest segments breach a retention. `newer_bytes` follow the last segment, and
 * `arrivals` are the log's (storage/arrivals.h). */
size_t segment_list_expired(const struct segment_list *list, int64_t retention_ms,
                            int64_t retention_bytes, uint64_t newer_bytes, struct view arrivals,
                            int64_t now_ms);

#endif
