/* Operations on partition leaders: ListOffsets and DeleteRecords. */
#ifndef OTTLA_CLIENT_ADMIN_OFFSETS_H
#define OTTLA_CLIENT_ADMIN_OFFSETS_H

#include "client/admin/partitions.h"

/* The special timestamps of ListOffsets. */
enum {
    ADMIN_LATEST = -1,
    ADMIN_EARLIEST = -2,
    ADMIN_MAX_TIMESTAMP = -3,
    ADMIN_EARLIEST_LOCAL = -4,
    ADMIN_LATEST_TIERED = -5,
    ADMIN_EARLIEST_PENDING_UPLOAD = -6,
};

struct partition_offset {
    struct topic_partition key;
    int64_t offset;       /* -1: none */
    int32_t leader_epoch; /* -1: unknown */
    struct failure failure;
    const char *metadata; /* of a committed offset; may be null */
};

struct partition_offsets {
    struct partition_offset *items;
    int32_t count;
};

/* The first offset at or after the timestamp, for each of the sorted partitions and in their order.
 * A partition without a leader is retried until default.api.timeout.ms. */
MUST_USE bool admin_list_offsets(struct client *client, struct arena *arena,
                                 struct topic_partitions partitions, int64_t timestamp,
                                 struct partition_offsets *offsets);

/* The same for the last stable offsets. */
MUST_USE bool admin_list_stable_offsets(struct client *client, struct arena *arena,
                                        struct topic_partitions partitions,
                                        struct partition_offsets *offsets);

/* The same for the leaders' log end offsets, which may be above their high watermarks. */
MUST_USE bool admin_list_log_ends(struct client *client, struct arena *arena,
                                  struct topic_partitions partitions,
                                  struct partition_offsets *offsets);

/* Deletes the records before each offset (-1: the high watermark) of the sorted partitions, and
 * replaces the offset with the new log start offset. */
MUST_USE bool admin_delete_records(struct client *client, struct arena *arena,
                                   struct partition_offsets offsets);

/* True if no offset has a failure; otherwise the first one becomes the client's. */
MUST_USE bool admin_check_offsets(struct client *client, struct partition_offsets offsets);

/* admin_list_offsets that also fails if a single partition does. */
MUST_USE bool admin_require_offsets(struct client *client, struct arena *arena,
                                    struct topic_partitions partitions, int64_t timestamp,
                                    struct partition_offsets *offsets);

/* Gives the transactions that are open below these ends two seconds to finish. Then counts the
 * offsets that they still hide from a reader of committed records. */
MUST_USE bool admin_await_stable(struct client *client, struct partition_offsets ends,
                                 int64_t *hidden_count);

#endif
