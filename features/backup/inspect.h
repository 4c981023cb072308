/* Finds the losses that a restore would have, for `verify`, a restore's plan, and a partial
 * backup. It blocks. */
#ifndef OTTLA_FEATURES_BACKUP_INSPECT_H
#define OTTLA_FEATURES_BACKUP_INSPECT_H

#include "base/losses.h"
#include "features/backup/catalog.h"
#include "broker/store/restore_source.h"

struct inspection {
    struct object_store *store;
    struct store_error *error;
    struct losses *losses;
    _Atomic int64_t *read_bytes; /* null: only looks whether the segments are there */
    bool marks_corrupt;          /* so that the next backup replaces them */
    uint64_t pause_ms;           /* the monotonic time at which it pauses; 0: never, and it reads
                                  * several partitions at once */

    /* Its position. The partition and the segment are zero again at a topic's end. */
    int32_t topic; /* of inspect_backup */
    int32_t partition;
    size_t segment;
    bool is_paused;

    /* Results. */
    int64_t lost_objects;
    int64_t size_bytes;
    int32_t max_epoch;
    int64_t oldest_ms;      /* the least max timestamp of a segment; 0: none */
    bool has_later_uploads; /* than the backup */
};

/* The source for a plain restore of a backup's topic. */
struct restore_source inspect_source(const struct backup_summary *summary,
                                     const struct backup_metadata_topic *topic);

/* Adds the topic's losses. It fails only if the store does. */
MUST_USE enum status inspect_topic(struct inspection *inspection,
                                   const struct backup_metadata_topic *topic,
                                   const struct restore_source *source);

/* The same for a backup's topics, from the position on. */
MUST_USE enum status inspect_backup(struct inspection *inspection,
                                    const struct backup_summary *summary,
                                    const struct backup_metadata *metadata);

#endif
