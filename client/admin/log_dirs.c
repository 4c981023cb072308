/* DescribeLogDirs and AlterReplicaLogDirs. */
#include "client/admin/log_dirs.h"

#include <assert.h>
#include <string.h>

#include "messages/alter_replica_log_dirs.h"
#include "messages/describe_log_dirs.h"

bool admin_describe_log_dirs(struct client *client, struct arena *arena, int32_t broker,
                             struct log_dir_infos *dirs)
{
    return admin_describe_logs(client, arena, broker, NULL, dirs);
}

bool admin_describe_logs(struct client *client, struct arena *arena, int32_t broker,
                         const struct topic_partitions *partitions, struct log_dir_infos *dirs)
{
    struct describe_log_dirs_request request = {NULL, partitions != NULL ? 0 : -1};
    struct describe_log_dirs_response response;
    for (int32_t i = 0; partitions != NULL && i < partitions->count; i++) {
        const struct topic_partition *key = &partitions->items[i];
        if (i == 0 || strcmp(key[-1].topic, key->topic) != 0) {
            ADMIN_PUSH(arena, request.topics)->topic = view_text(key->topic);
        }
        *ADMIN_PUSH(arena, request.topics[request.topics_count - 1].partitions) = key->partition;
    }
    if (!client_request(client, TO_NODE(broker), API_DESCRIBE_LOG_DIRS, &request, arena,
                        &response) ||
        !client_check(client, response.error_code, VIEW_NULL)) {
        return false;
    }
    *dirs = (struct log_dir_infos){0};
    EACH_FIELD(result, response.results) {
        struct log_dir_info dir = {text_of(arena, result->log_dir), result->error_code,
                                   result->total_bytes, result->usable_bytes, result->is_cordoned};
        EACH_FIELD(topic, result->topics) {
            const char *name = text_of(arena, topic->name);
            EACH_FIELD(log, topic->partitions) {
                *ARRAY_PUSH(arena, dir.logs) = (struct replica_log){{name, log->partition_index},
                                                                    log->partition_size,
                                                                    log->offset_lag,
                                                                    log->is_future_key};
            }
        }
        ARRAY_SORT(dir.logs, admin_compare_partitions);
        *ARRAY_PUSH(arena, *dirs) = dir;
    }
    ARRAY_SORT(*dirs, array_compare_names);
    return true;
}

const char *admin_find_log_dir(struct log_dir_infos dirs, struct topic_partition key,
                               bool is_future)
{
    EACH(dir, dirs) {
        const struct replica_log *log = ADMIN_FIND(dir->logs, key);
        if (log != NULL && log->is_future == is_future) {
            return dir->path;
        }
    }
    return NULL;
}

bool admin_move_logs(struct client *client, struct arena *arena, int32_t broker,
                     struct log_targets targets)
{
    struct alter_replica_log_dirs_request request = {0};
    struct alter_replica_log_dirs_response response;
    EACH(target, targets) {
        assert(target->key.topic != NULL && target->path != NULL);
        if (target->code != KAFKA_NONE) {
            struct alter_replica_log_dirs_request_alter_replica_log_dir *dir =
                REQUEST_TOPIC(arena, request.dirs, path, target->path);
            struct alter_replica_log_dirs_request_alter_replica_log_dir_topic *topic =
                REQUEST_TOPIC(arena, dir->topics, name, target->key.topic);
            *ADMIN_PUSH(arena, topic->partitions) = target->key.partition;
            target->code = FAILURE_PROTOCOL;
        }
    }
    if (!client_request(client, TO_NODE(broker), API_ALTER_REPLICA_LOG_DIRS, &request, arena,
                        &response)) {
        return false;
    }
    EACH_FIELD(topic, response.results) {
        const char *name = text_of(arena, topic->topic_name);
        EACH_FIELD(result, topic->partitions) {
            struct log_target *target =
                ADMIN_FIND(targets, ((struct topic_partition){name, result->partition_index}));
            if (target != NULL) {
                target->code = result->error_code;
            }
        }
    }
    return true;
}
