/* Reads the records of one partition in a Fetch response: checks and decompresses the batches, and
 * skips control batches, aborted transactions and the records before the position. */
#ifndef OTTLA_CLIENT_RECORDS_FETCHED_H
#define OTTLA_CLIENT_RECORDS_FETCHED_H

#include "messages/fetch.h"
#include "protocol/record_cursor.h"

enum { FETCHED_MAX_RECORD_BYTES = 1024 * 1024 * 1024 }; /* decompressed */

/* Starts zeroed, and can be reused. */
struct fetched {
    struct view batches;
    struct fetch_response_aborted_transaction *aborted; /* ended ones get producer id -1 */
    int32_t aborted_count;
    struct record_cursor cursor; /* its iterator has the header of the last record's batch */
    int64_t stable_offset;       /* the last stable offset; -1: unknown */
    bool is_in_batch;
    enum status excess; /* the cursor's status that STATUS_LIMIT stands for */
};

/* Limits a compressed record to this many bytes, and the codec's history too. */
void fetched_limit(struct fetched *fetched, size_t bytes);

/* After STATUS_LIMIT: raises the limit that was reached, and returns by how much. 0: it cannot be
 * raised. */
size_t fetched_raise_limit(struct fetched *fetched);

/* The response must stay alive while it is read; its aborted transactions are modified. */
void fetched_start(struct fetched *fetched, struct fetch_response_partition_data *data,
                   bool reads_committed);

/* The next record below `end`, valid until the next call. `*position` moves behind it and behind
 * all that was skipped. STATUS_NOT_FOUND when none is left; another status for an invalid batch.
 * STATUS_LIMIT: the record at `*position` needs more memory than the limit. */
MUST_USE enum status fetched_next(struct fetched *fetched, int64_t *position, int64_t end,
                                  struct record *record);

#endif
