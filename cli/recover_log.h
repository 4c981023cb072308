/* The files of a stopped node's metadata log, for `ottla recover`. Both functions block. */
#ifndef OTTLA_CLI_RECOVER_LOG_H
#define OTTLA_CLI_RECOVER_LOG_H

#include <stdint.h>

#include "base/status.h"

struct boot;
struct journal_boot;
struct log_dir;

/* Verifies the batches that the checkpoint covers; STATUS_CORRUPT if one is missing or invalid.
 * `last_ms` is the latest timestamp in the log and in its journal records, or -1. */
MUST_USE enum status recover_log_verify(const struct log_dir *dir, const struct journal_boot *part,
                                        int64_t *last_ms);

/* Removes the journal and the metadata log of `to`, and copies the log and its checkpoint, but not
 * its journal records. Durable. */
MUST_USE enum status recover_log_copy(const struct log_dir *from, const struct log_dir *to);

/* After a lost journal: adds an entry to the metadata log's part for each batch that only its
 * segments have, and sets `cached_from`. Entries without a batch are gone, so the last index may be
 * lower than it was. */
MUST_USE enum status recover_log_restore(const struct log_dir *dir, struct boot *boot);

#endif
