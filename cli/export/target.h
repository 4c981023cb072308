/* The directories that an export fills. Kafka does not start on them before the last step, and a
 * repeated export empties only those of an unfinished one.
 *
 * They have offset checkpoints at the ends of the logs, and .kafka_cleanshutdown, so that Kafka
 * recovers no segment. */
#ifndef OTTLA_CLI_EXPORT_TARGET_H
#define OTTLA_CLI_EXPORT_TARGET_H

#include "cli/export/source.h"

struct target {
    const char *path;
    const char *identity;     /* the text of its meta.properties */
    struct file *file_system; /* may be null */
    struct strings starts;    /* the lines of the offset checkpoints */
    struct strings ends;
};

struct targets {
    struct target *items; /* the first gets the metadata */
    int32_t count;
};

/* Checks that the directories can be used. Changes nothing. */
bool targets_check(const struct source *source, struct strings paths, struct targets *targets);

/* Creates or empties them, and marks them as unfinished. */
bool targets_begin(struct arena *arena, struct targets targets);

/* The target for the partitions of a data directory, which may be null. */
struct target *targets_choose(const struct source *source, struct targets targets,
                              const struct log_dir *dir);

/* Writes the metadata snapshot and the checkpoints, syncs everything, and completes the export. */
bool targets_commit(const struct source *source, struct targets targets, const char *snapshot_name,
                    struct view snapshot);

/* Releases the descriptors. */
void targets_close(struct targets targets);

#endif
