/* The node's recent changes, as JSON lines in its metadata directory
 * (docs/reference/monitoring.md).
 *
 * A worker thread writes and reads the files, so no request waits for them. They are not synced.
 * Each of the two kinds keeps a current file and the one before it. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_CHANGE_LOG_H
#define OTTLA_BROKER_DIAGNOSTICS_CHANGE_LOG_H

#include "base/buffer.h"
#include "base/list.h"
#include "broker/net/mailbox.h"

struct change_log;
struct shard;

/* Running applications make changes too, which must not push out those of administrators. */
enum change_kind { CHANGE_OF_ADMIN, CHANGE_OF_CLIENT, CHANGE_KINDS };

/* Free it after the node's workers. */
struct change_log *change_log_new(void);
void change_log_free(struct change_log *log);

/* Queues a line, which has no newline. On the shard's thread. */
void change_log_add(struct change_log *log, struct shard *shard, enum change_kind kind,
                    struct view line);

/* The caller zeroes it, and sets the first part. */
struct change_query {
    struct mail mail; /* runs on the shard when the result is there */
    struct shard *shard;
    struct view search; /* a part of the wanted lines */
    int32_t limit;      /* of each kind */

    struct buffer lines; /* the newest first within each kind; the caller frees it */
    bool is_incomplete;  /* a file could not be read, or a line was not written */

    struct list_link link;
};

/* Reads the newest lines, with all that were queued before. */
void change_log_read(struct change_log *log, struct change_query *query);

#endif
