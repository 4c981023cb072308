/* Fetches the assigned partitions from their leaders, with one request in flight to each. */
#ifndef OTTLA_CLIENT_RECORDS_FETCHER_H
#define OTTLA_CLIENT_RECORDS_FETCHER_H

#include "client/records/assignment.h"
#include "client/records/fetched.h"
#include "client/records/pipeline.h"
#include "client/records/settings.h"

struct consumed {
    const char *topic;
    int32_t partition;
    const struct batch_header *batch;
    struct record record;
    int16_t delivery_count; /* 0 outside a share group */
};

struct fetcher {
    struct pipeline pipeline;
    const struct consumer_settings *settings;
    struct assignment assignment;
    bool is_metadata_stale;
    bool has_dropped; /* some partition has `was_dropped` */
    int32_t rotation; /* the partition that comes first in the next request */
    struct arena arena;
    struct fetch_response response; /* being read while `has_response` */
    bool has_response;
    int32_t topic_at;
    int32_t partition_at;
    struct assigned *current; /* the partition of `fetched`, or null */
    struct fetched fetched;
};

/* Starts without partitions. */
void fetcher_init(struct fetcher *fetcher, struct client *client,
                  const struct consumer_settings *settings);

/* Takes over another assignment. Requests in flight and unread records are dropped. */
void fetcher_assign(struct fetcher *fetcher, struct assignment assignment);

/* Drops the unread records, which are fetched again. Unanswered requests stay in flight. */
void fetcher_drop_records(struct fetcher *fetcher);

/* Also drops those. This must follow when a position has been set back. */
void fetcher_restart(struct fetcher *fetcher);

/* Also closes the connections. */
void fetcher_disconnect(struct fetcher *fetcher);

/* One attempt to find the missing positions and ends with ListOffsets. */
MUST_USE bool fetcher_find_offsets(struct fetcher *fetcher, uint64_t deadline);

/* Sends the requests that are due and waits for a response, at most until the deadline. */
MUST_USE bool fetcher_step(struct fetcher *fetcher, uint64_t deadline);

/* The next record of the response. STATUS_NOT_FOUND when there is none; after another status,
 * client_failure() has a failure that cannot be retried. */
MUST_USE enum status fetcher_next(struct fetcher *fetcher, struct consumed *consumed);

/* Releases everything. */
void fetcher_free(struct fetcher *fetcher);

#endif
