/* Makes a partition folder of Kafka from a log. Whole segment files become hard links, the batches
 * from the journal get a file of their own, and the log ends in a new, empty segment.
 *
 * - The last segment is a copy if it goes on beyond the checkpoint. The files with the journal's
 *   batches are within segment.bytes, or a follower of Kafka could not append what it fetches.
 * - Indexes and leader epochs are cut at the same offset, or replayed. A switched topic has no
 *   epoch below its first.
 * - The producer snapshot is as of the base of Ottla's active segment. From a snapshot Kafka
 *   knows only each producer's last batch; its replay finds the others. */
#ifndef OTTLA_CLI_EXPORT_LOG_EXPORT_H
#define OTTLA_CLI_EXPORT_LOG_EXPORT_H

#include "cli/export/source.h"

struct log_export {
    const char *to; /* the new folder; null: the log is only checked */
    struct uuid topic_id;
    bool copies;         /* instead of hard links */
    int32_t first_epoch; /* of a switched topic, or 0 */

    /* The results. */
    int64_t size_bytes;
    int64_t copied_bytes;
    struct view epochs; /* as in leader-epoch-checkpoint; in the arena */
};

/* A zeroed log is an empty one. */
bool log_export(struct arena *arena, const struct source_log *log, struct log_export *export);

#endif
