/* Makes a partition log from a partition folder of Kafka.
 *
 * Segments are hard links, and must never change. The log therefore ends in a new, empty segment,
 * a segment with a torn tail or with messages of magic 0 or 1 is copied, and all other files are
 * copies. */
#ifndef OTTLA_CLI_TAKEOVER_LOG_IMPORT_H
#define OTTLA_CLI_TAKEOVER_LOG_IMPORT_H

#include "cli/takeover/kafka_dir.h"

struct imported_log {
    int64_t start_offset;
    int64_t end_offset;
    int32_t leader_epoch; /* the highest one found */
    int64_t size_bytes;
    int64_t copied_bytes;
    int64_t oldest_segment_ms; /* the max timestamp of its first segment; 0: none */
};

/* Recovers the folder at `from` into the new folder `to`; with a null `to` it only reads. Synced
 * segments are read at both ends only. A log that was never written gets no folder. */
bool log_import(const char *from, const struct kafka_folder *folder, const char *to,
                struct uuid topic_id, struct imported_log *result);

/* Makes the folder of a log whose one segment has these batches, of leader epoch 0. */
bool log_import_batches(const char *to, struct uuid topic_id, int64_t base_offset,
                        struct view batches);

#endif
