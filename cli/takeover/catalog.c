/* The metadata decides which partitions exist. As in Kafka, a folder without one is not served, and
 * a partition without a folder is empty. */
#include "cli/takeover/catalog.h"

#include <assert.h>
#include <string.h>

#include "broker/config/topic_name.h"
#include "broker/data_dir.h"
#include "broker/metadata/topic_image.h"

static bool check_same_node(struct catalog *catalog, const struct kafka_dir *dir)
{
    const struct kafka_dir *first = &catalog->dirs.items[0];
    const char *id = dir->identity.cluster_id;
    if (catalog->cluster_id == NULL && id[0] != '\0') {
        catalog->cluster_id = text_of(catalog->arena, view_text(id));
    }
    for (const struct kafka_dir *other = first; other < dir; other++) {
        if (!uuid_is_zero(dir->identity.directory_id) &&
            uuid_equal(dir->identity.directory_id, other->identity.directory_id)) {
            return TAKEOVER_FAIL("%s and %s have the same directory.id.", other->path, dir->path);
        }
    }
    return (dir->identity.node_id == first->identity.node_id &&
            dir->uses_zookeeper == first->uses_zookeeper &&
            (id[0] == '\0' || view_is(view_text(catalog->cluster_id), id))) ||
           TAKEOVER_FAIL("%s and %s belong to different brokers.", first->path, dir->path);
}

bool catalog_read_dirs(struct catalog *catalog, struct strings paths)
{
    assert(catalog->dirs.count == 0);
    if (paths.count > DATA_DIRS_MAX) {
        return TAKEOVER_FAIL("log.dirs names %d directories; the max is %d.", paths.count,
                             DATA_DIRS_MAX);
    }
    EACH(path, paths) {
        bool is_kafkas;
        if (!files_check(kafka_dir_exists(*path, &is_kafkas), "read", *path)) {
            return false;
        }
        if (!is_kafkas) {
            catalog->empty_dir = *path;
            continue;
        }
        struct kafka_dir *dir = ARRAY_PUSH(catalog->arena, catalog->dirs);
        dir->path = *path;
        if (!kafka_dir_read(catalog->arena, dir) || !check_same_node(catalog, dir)) {
            return false;
        }
    }
    if (catalog->dirs.count == 0) {
        return TAKEOVER_FAIL("log.dirs has no data of Kafka.");
    }
    int32_t node_id = config_int(catalog->config, CONFIG_NODE_ID);
    catalog->kafka_node_id = catalog->dirs.items[0].identity.node_id;
    return node_id == catalog->kafka_node_id ||
           config_origin(catalog->config, CONFIG_NODE_ID) == CONFIG_ORIGIN_DEFAULT ||
           TAKEOVER_FAIL("%s belongs to node %d, but node.id is %d.", catalog->dirs.items[0].path,
                         catalog->kafka_node_id, node_id);
}

static const struct partition_record *
find_partition(const struct catalog *catalog, const struct catalog_topic *topic, int32_t number)
{
    assert(number >= 0);
    return record_table_find(catalog->metadata.partitions,
                             &(struct partition_record){number, topic->id});
}

static bool add_topic(struct catalog *catalog, const struct topic_record *record)
{
    struct view why;
    if (topic_name_check(record->name, catalog->arena, &why) != STATUS_OK ||
        view_is(record->name, TOPIC_CLUSTER_METADATA)) {
        return TAKEOVER_FAIL("The topic name %.*s is invalid.", VIEW_PRINT(record->name));
    }
    struct catalog_topic *topic = ARRAY_PUSH(catalog->arena, catalog->topics);
    *topic = (struct catalog_topic){text_of(catalog->arena, record->name), record->topic_id};
    const struct partition_record *partition;
    while ((partition = find_partition(catalog, topic, topic->partitions.count)) != NULL) {
        EACH_FIELD(replica, partition->replicas) {
            if (*replica != catalog->kafka_node_id) {
                return TAKEOVER_FAIL(
                    "This node is part of a larger cluster: %s-%d has a replica on "
                    "broker %d.",
                    topic->name, partition->partition_id, *replica);
            }
        }
        if (partition->leader_epoch > topic->leader_epoch) {
            topic->leader_epoch = partition->leader_epoch;
        }
        ARRAY_PUSH(catalog->arena, topic->partitions)->dir = METADATA_DIR;
    }
    const struct record_table *all = catalog->metadata.partitions;
    int32_t count = topic->partitions.count;
    bool has_more = record_table_lower_bound(all, &(struct partition_record){count, topic->id}) <
                    record_table_lower_bound(all, &(struct partition_record){INT32_MAX, topic->id});
    return (count > 0 && count <= TOPIC_PARTITIONS_MAX && !has_more) ||
           TAKEOVER_FAIL(
               "Partition %s-%d is missing: it is on another broker of a larger cluster, or "
               "in a directory that log.dirs lacks.",
               topic->name, count);
}

static const struct catalog_topic *find_topic_by_id(const struct catalog *catalog, struct uuid id)
{
    EACH(topic, catalog->topics) {
        if (uuid_equal(topic->id, id)) {
            return topic;
        }
    }
    return NULL;
}

/* A future folder counts only if Kafka stopped between the two renames that end a move. */
static bool assign_folder(struct catalog *catalog, const struct kafka_dir *dir,
                          struct kafka_folder *folder)
{
    const struct catalog_topic *topic = ARRAY_FIND(catalog->topics, folder->topic);
    struct uuid id;
    const struct path path = files_join(dir->path, folder->name);
    if (!files_check(log_dir_topic_id(path.text, &id), "read", path.text)) {
        return false;
    }
    bool is_other = topic != NULL && !uuid_is_zero(id) && !uuid_equal(id, topic->id);
    assert(folder->partition >= 0);
    if (is_other && dir->uses_zookeeper) {
        return TAKEOVER_FAIL("%s/%s/partition.metadata does not have the id of its topic.",
                             dir->path, folder->name);
    }
    const struct catalog_topic *owner =
        topic == NULL || is_other ? find_topic_by_id(catalog, id) : NULL;
    if (owner != NULL && view_is_any_case(view_text(owner->name), folder->topic)) {
        return TAKEOVER_FAIL("%s has the id of the topic %s, whose name differs in case. Give the "
                             "folder that name, or move it out of the directory.",
                             path.text, owner->name);
    }
    if (topic == NULL || is_other || folder->partition >= topic->partitions.count) {
        log_warn(TAKEOVER_LOG,
                 "%s/%s belongs to no current topic; it stays with Kafka's originals.", dir->path,
                 folder->name);
        return true;
    }
    struct catalog_partition *partition = &topic->partitions.items[folder->partition];
    if (partition->folder == NULL || partition->folder->is_future) {
        partition->folder = folder;
        partition->dir = (int32_t)(dir - catalog->dirs.items);
        return true;
    }
    return folder->is_future || TAKEOVER_FAIL("%s is in both %s and %s.", folder->name,
                                              catalog->dirs.items[partition->dir].path, dir->path);
}

/* The ids whose first half is zero stand for no particular directory (KIP-858). */
static bool is_in_unlisted_dir(const struct catalog *catalog,
                               const struct partition_record *partition)
{
    assert(partition != NULL);
    bool is_unlisted = partition->directories_count > 0 &&
                       memcmp(partition->directories, &(struct uuid){0}, UUID_BYTES / 2) != 0;
    EACH(dir, catalog->dirs) {
        is_unlisted =
            is_unlisted && !uuid_equal(dir->identity.directory_id, partition->directories[0]);
    }
    return is_unlisted;
}

/* Only a crash during a topic's creation leaves partitions without a folder, and those have not
 * changed their leader yet. */
static bool check_folders(const struct catalog *catalog, const struct catalog_topic *topic)
{
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        const struct kafka_folder *folder = topic->partitions.items[i].folder;
        if (folder != NULL && !folder->is_future) {
            continue;
        }
        const struct partition_record *partition = find_partition(catalog, topic, i);
        if (catalog->empty_dir != NULL || catalog->dirs.items[0].is_clean ||
            is_in_unlisted_dir(catalog, partition) ||
            (folder == NULL && partition->leader_epoch > 0)) {
            return TAKEOVER_FAIL(
                "No directory has the folder %s-%d. Mount all of Kafka's directories "
                "and name them in log.dirs, or create that folder to start the "
                "partition empty.",
                topic->name, i);
        }
        if (folder == NULL) {
            log_warn(TAKEOVER_LOG, "%s-%d has no folder in log.dirs, and starts empty.",
                     topic->name, i);
        }
    }
    return true;
}

bool catalog_find_topics(struct catalog *catalog)
{
    const struct kafka_metadata *metadata = &catalog->metadata;
    bool is_valid = true;
    assert(catalog->topics.count == 0 && catalog->dirs.count > 0);
    for (size_t i = 0; i < record_table_count(metadata->brokers) && is_valid; i++) {
        const struct register_broker_record *broker = record_table_at(metadata->brokers, i);
        is_valid = broker->broker_id == catalog->kafka_node_id ||
                   TAKEOVER_FAIL("This node is part of a larger cluster: broker %d is registered.",
                                 broker->broker_id);
    }
    for (size_t i = 0; i < record_table_count(metadata->topics) && is_valid; i++) {
        is_valid = add_topic(catalog, record_table_at(metadata->topics, i));
    }
    ARRAY_SORT(catalog->topics, array_compare_names);
    for (int32_t i = 1; i < catalog->topics.count && is_valid; i++) {
        const char *name = catalog->topics.items[i].name;
        is_valid = strcmp(catalog->topics.items[i - 1].name, name) != 0 ||
                   TAKEOVER_FAIL("The metadata has two topics named %s.", name);
    }
    EACH(dir, catalog->dirs) {
        EACH(folder, dir->folders) {
            is_valid = is_valid && assign_folder(catalog, dir, folder);
        }
    }
    EACH(topic, catalog->topics) {
        is_valid = is_valid && check_folders(catalog, topic);
    }
    return is_valid;
}
