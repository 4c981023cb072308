/* Makes a partition folder of Kafka from a log. Whole segment files become hard links, the batches
 * from the journal get a file of their own, and the log ends in a new, empty segment. */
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
