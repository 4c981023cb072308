/* Decides between topics that have the same path. An existing directory stays with its topic id,
 * and a missing one goes to the oldest topic, so the order of opening does not matter. */
#include "broker/replica/dirs/dir_names.h"

#include "base/log.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/dirs/dir_assign.h"
#include "broker/replica/recovery/orphans.h"
#include "broker/replica/status.h"
#include "storage/dirs/partition_dir.h"
#include "storage/log_content.h"
#include "storage/log_dir.h"

bool replicas_ignore_case(const struct broker *broker)
{
    for (int i = 0; i < broker->dir_count; i++) {
        if (broker->dirs[i].log_dir != NULL && log_dir_ignores_case(broker->dirs[i].log_dir)) {
            return !config_is_controller_only(broker->config);
        }
    }
    return false;
}

static enum status reject(const struct group *group, const char *path, struct view owner)
{
    const char *advice = "Move it out of the data directory.";
    if (log_dir_ignores_case(group->dir->data->log_dir)) {
        advice = "This file system ignores case; delete or reassign one of the two topics.";
    }
    log_error("replica", "Cannot use %s: that directory belongs to the topic %.*s. %s", path,
              VIEW_PRINT(owner), advice);
    return STATUS_BUSY;
}

/* A replica opens only after the pending deletions of its name (disk_waits.h). So a directory of
 * this name, with an id that the metadata lacks, is left from an interrupted deletion. */
static enum status remove_predecessor(const struct group *group,
                                      const struct log_identity *identity, const char *path)
{
    struct uuid id;
    bool has_name;
    enum status status = log_dir_topic_id(path, &id);
    if (status != STATUS_OK) {
        return status;
    }
    const struct topic_image *owner = metadata_topic_by_id(group->shard->metadata, id);
    if (owner != NULL) {
        return reject(group, path, owner->name);
    }
    status = partition_dir_has_exact_name(path, &has_name);
    if (status != STATUS_OK) {
        return status;
    }
    if (!has_name) {
        return reject(group, path, VIEW_LITERAL("that has this name in another case"));
    }
    log_info("replica", "Removing %s, which a deleted topic of that name has left.", path);
    if (identity->subdirectory != NULL) {
        return log_subdirectory_remove(identity);
    }
    return log_dir_discard_partition(group->dir->data->log_dir, identity->topic,
                                     identity->partition);
}

static bool has_replica_beside(const struct group *group, const struct topic_image *topic,
                               int32_t partition)
{
    if (!topic_image_has(topic, partition)) {
        return false;
    }
    const struct partition_group *place = topic_image_group(topic, partition);
    return partition_group_has(place, group->shard->broker->node_id) &&
           dir_assign_find(group->shard->replicas, place->id) == group->dir;
}

/* The name of an older topic that needs the same directory, or the null view. Partition groups are
 * numbered in the order of their creation. */
static struct view older_topic(const struct group *group, int32_t partition)
{
    const struct topic_index *topics = &group->shard->metadata->topics_by_name;
    const struct topic_image *other;
    uint32_t cursor = 0;
    if (group->topic == NULL || !log_dir_ignores_case(group->dir->data->log_dir)) {
        return VIEW_NULL;
    }
    if (view_is_any_case(group->topic->name, TOPIC_CLUSTER_METADATA)) {
        return VIEW_LITERAL(TOPIC_CLUSTER_METADATA);
    }
    while ((other = topic_index_next_any_case(topics, group->topic->name, &cursor)) != NULL) {
        if (other->groups[0].id < group->topic->groups[0].id &&
            has_replica_beside(group, other, partition)) {
            return other->name;
        }
    }
    return VIEW_NULL;
}

static enum status take(const struct group *group, const struct log_identity *identity)
{
    char path[FILE_PATH_MAX];
    enum partition_dir_owner owner;
    log_directory_path(identity, path);
    enum status status = partition_dir_owner(path, identity->topic_id, &owner);
    if (status == STATUS_OK && owner == PARTITION_DIR_FOREIGN) {
        status = remove_predecessor(group, identity, path);
    }
    if (status != STATUS_OK || owner == PARTITION_DIR_OWN || identity->subdirectory != NULL) {
        return status;
    }
    struct view older = older_topic(group, identity->partition);
    if (older.data != NULL) {
        return reject(group, path, older);
    }
    return partition_dir_create(path, identity->topic_id, false);
}

enum status dir_names_take(const struct group *group, const struct log_identity *identity)
{
    log_dir_lock_names(group->dir->data->log_dir);
    enum status status = take(group, identity);
    log_dir_unlock_names(group->dir->data->log_dir);
    return status;
}

/* The rename needs no sync: the next sync of a log at this path covers it. */
enum status dir_names_clear_unknown(const struct group *group, const struct log_identity *identity,
                                    bool is_replayed)
{
    struct data_dir *dir = group->dir->data;
    char path[FILE_PATH_MAX];
    struct uuid id;
    log_directory_path(identity, path);
    enum status status = log_dir_topic_id(path, &id);
    if (status != STATUS_OK || !uuid_is_zero(id)) {
        return status;
    }
    if (is_replayed) {
        log_debug("replica", "Removing %s, which was never synced.", path);
        return log_dir_rename_discarded(dir->log_dir, identity->topic, identity->partition);
    }
    return orphans_keep_log(dir, identity->topic, identity->partition,
                            "has no topic id, so it may be of a deleted topic");
}
