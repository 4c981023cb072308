/* Reads and checks the two text files of an opening log. All functions block. */
#ifndef OTTLA_STORAGE_VERIFY_SMALL_FILES_H
#define OTTLA_STORAGE_VERIFY_SMALL_FILES_H

#include <stdbool.h>

#include "base/status.h"
#include "base/uuid.h"
#include "base/view.h"

struct log_recovery;
struct partition_log;

/* Whether a file is empty or all zeros, as a power failure leaves one that was never synced. Such a
 * file is rebuilt without a warning. */
bool small_file_is_unwritten(struct view content);

/* Whether the id in a partition.metadata is this topic's, perhaps with one corrupt character. The
 * random ids of two topics are never that close. */
bool topic_id_matches(struct uuid found, struct uuid expected);

/* Compares partition.metadata with the log's topic id, and rewrites a corrupt one. Clears
 * `*is_present` if the log's next write must create it. STATUS_INVALID: it is another topic's.
 * STATUS_UNSUPPORTED: it has a newer version. */
MUST_USE enum status partition_metadata_check(const struct partition_log *log,
                                              const char *directory, bool *is_present);

/* Loads leader-epoch-checkpoint. `*is_loaded` is false if it is missing or corrupt. */
MUST_USE enum status leader_epochs_load(struct partition_log *log, const char *directory,
                                        const struct log_recovery *given, bool *is_loaded);

/* Writes epochs that were rebuilt. After a failure, the log's next sync writes them. */
void leader_epochs_save(struct partition_log *log, const char *directory);

#endif
