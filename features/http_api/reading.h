/* Reads and searches the records that a request's parameters select, one page at a time. A page is
 * a bounded amount of work, and ends with a cursor: the next offset of each partition. */
#ifndef OTTLA_FEATURES_HTTP_API_READING_H
#define OTTLA_FEATURES_HTTP_API_READING_H

#include "client/admin/offsets.h"
#include "features/http_api/schemas.h"
#include "features/http_api/search/filter.h"

enum { READING_LIMIT_DEFAULT = 100, READING_LIMIT_MAX = 10000 };

/* The caller sets the first part, and zeroes the rest. */
struct reading {
    struct exchange *exchange;
    int64_t limit; /* of the records in a page */
    /* Takes a record that matches, and adds its size to `result_bytes`. False ends the page before
     * the record, after a failed reservation or reading_stop_before. */
    bool (*take)(struct reading *reading, const struct consumed *one);

    int64_t count; /* of the page */
    size_t result_bytes;
    int64_t scanned_records; /* these three are of all pages */
    int64_t scanned_bytes;
    int64_t undecoded; /* values with a schema id that a condition could not read */
    struct conversions conversions;
    bool reads_committed;
    struct topic_partitions partitions;

    /* Private. */
    struct filter filter;
    struct lane *lanes;
    struct fetched fetched;
    uint64_t end_ms;
    size_t batch_bytes; /* the largest first batch of a response */
};

/* Reads the parameters, calls api_ready and finds the offsets. reading_free must follow. */
MUST_USE bool reading_start(struct reading *reading);
void reading_free(struct reading *reading);

/* Leaves out the records that arrive from now on. Returns the ends that are not reached yet. */
struct partition_offsets reading_fix_ends(struct reading *reading);

/* Reads a page. Without a record, it waits that long for one. */
MUST_USE bool reading_next_page(struct reading *reading, int64_t wait_ms);

/* A record that is too large ends the page, and fails one that it would begin. Returns false. */
bool reading_stop_before(struct reading *reading, const struct consumed *one);

/* Moves the cursor back to a record of the page. */
void reading_rewind(struct reading *reading, int32_t partition, int64_t offset);

/* The cursor, or what it will be at the end. */
const char *reading_cursor(const struct reading *reading, bool is_of_end);

/* The offsets between the cursor and the end. */
struct reading_rest {
    int64_t remaining;          /* further pages read them */
    int64_t behind_transaction; /* an open transaction hides them */
};

/* What lies behind the pages so far. */
struct reading_rest reading_rest(const struct reading *reading);

#endif
