/* The log directories of a broker, and moves of replicas between them (KIP-113). */
#ifndef OTTLA_CLIENT_ADMIN_LOG_DIRS_H
#define OTTLA_CLIENT_ADMIN_LOG_DIRS_H

#include "client/admin/partitions.h"

struct replica_log {
    struct topic_partition key;
    int64_t size_bytes;
    int64_t offset_lag;
    bool is_future; /* the target of a move between directories */
};

struct log_dir_info {
    const char *path;
    int16_t error_code;
    int64_t total_bytes; /* -1: unknown */
    int64_t usable_bytes;
    bool is_cordoned;
    struct {
        struct replica_log *items;
        int32_t count;
    } logs;
};

struct log_dir_infos {
    struct log_dir_info *items;
    int32_t count;
};

/* The directories of one broker with all their logs. */
MUST_USE bool admin_describe_log_dirs(struct client *client, struct arena *arena, int32_t broker,
                                      struct log_dir_infos *dirs);

/* The same with only the logs of these sorted partitions, unless that is null. */
MUST_USE bool admin_describe_logs(struct client *client, struct arena *arena, int32_t broker,
                                  const struct topic_partitions *partitions,
                                  struct log_dir_infos *dirs);

/* The directory with the partition's current or future log; null when there is none. */
const char *admin_find_log_dir(struct log_dir_infos dirs, struct topic_partition key,
                               bool is_future);

struct log_target {
    struct topic_partition key;
    const char *path;
    int code; /* the result. KAFKA_REPLICA_NOT_AVAILABLE: the broker has no such replica yet */
};

struct log_targets {
    struct log_target *items;
    int32_t count;
};

/* Starts to move those of a broker's sorted replicas whose code is not KAFKA_NONE. */
MUST_USE bool admin_move_logs(struct client *client, struct arena *arena, int32_t broker,
                              struct log_targets targets);

#endif
