/* One of Kafka's log directories: its identity, its partition folders and its offset
 * checkpoints. */
#ifndef OTTLA_CLI_TAKEOVER_KAFKA_DIR_H
#define OTTLA_CLI_TAKEOVER_KAFKA_DIR_H

#include "cli/takeover/files.h"
#include "storage/log_dir.h"

#define KAFKA_METADATA_FOLDER "__cluster_metadata-0"
#define KAFKA_RECOVERY_POINTS "recovery-point-offset-checkpoint"
#define KAFKA_LOG_STARTS "log-start-offset-checkpoint"
#define KAFKA_CLEAN_SHUTDOWN ".kafka_cleanshutdown"

struct kafka_folder {
    const char *name;
    const char *topic;
    int32_t partition;
    bool is_future;         /* the target of a move between directories */
    int64_t log_start;      /* by the checkpoint */
    int64_t recovery_point; /* the log is synced below this; INT64_MAX after a clean shutdown */
};

struct kafka_dir {
    const char *path;
    struct log_dir_identity identity; /* the cluster id is empty before Kafka 2.4 */
    bool uses_zookeeper;
    bool is_clean;
    struct {
        struct kafka_folder *items; /* sorted by name; without deleted and stray ones */
        int32_t count;
    } folders;
};

struct kafka_dirs {
    struct kafka_dir *items;
    int32_t count;
};

/* Whether Kafka has run in the directory, and Ottla has not. */
MUST_USE enum status kafka_dir_exists(const char *path, bool *exists);

/* Splits TOPIC-PARTITION, which may end in .ID-delete, .ID-future or .ID-stray. *state is that last
 * word, or empty. False for any other name. */
bool kafka_dir_parse_name(struct arena *arena, const char *name, struct kafka_folder *folder,
                          const char **state);

/* Reads meta.properties of dir->path. */
bool kafka_dir_identify(struct kafka_dir *dir);

/* Reads all of dir->path that the struct has. */
bool kafka_dir_read(struct arena *arena, struct kafka_dir *dir);

#endif
