/* The scan of verified batches for the window of an ordered or filtered share partition. */
#ifndef OTTLA_FEATURES_QUEUES_PARTITION_RECORDS_H
#define OTTLA_FEATURES_QUEUES_PARTITION_RECORDS_H

#include "features/queues/partition/partition.h"
#include "protocol/record_cursor.h"
#include "protocol/search/where.h"

/* Set the first seven fields, and zero the others. A record above max_record_bytes, and the rest of
 * a batch that cannot be read, pass the filter with an unknown key. */
struct share_scan {
    struct view batches; /* all visible ones with offsets in [next, below) */
    int64_t next;        /* the offsets before it are examined */
    int64_t below;
    size_t max_entries;
    const struct where *filter; /* may be null */
    uint64_t seed;              /* of the hashes */
    size_t max_record_bytes;    /* as in record_cursor.h */

    bool has_unreadable;    /* the filter could not read a record, or a part of one */
    struct buffer entries;  /* struct share_entry: the records that match */
    struct buffer filtered; /* struct share_span: the others */
    size_t filtered_bytes;

    /* Private. */
    struct record_cursor cursor;
    bool is_in_batch;
    struct record record;
    const struct where *undecided; /* the rest of the filter for that record, or null */
    int64_t unknown_below;
};

/* Makes at most one comparison on a record, or decompresses about 32 KiB. False at the end. */
bool share_scan_step(struct share_scan *scan);

/* Releases its memory, also the entries. */
void share_scan_free(struct share_scan *scan);

#endif
