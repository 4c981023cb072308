/* Each checkpoint has Raft index 1, so a later replica catches up from the logs. Its term is above
 * Kafka's leader epochs of the topic: clients ignore metadata with a lower epoch than they have
 * seen, and partitions reject markers with a lower coordinator epoch. */
#include "cli/takeover/staging.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "broker/config/topic_name.h"
#include "broker/controller/producer_ids.h"
#include "broker/data_dir.h"
#include "broker/metadata/format_level.h"
#include "broker/metadata/image.h"
#include "broker/peer/node_level.h"
#include "cli/takeover/settings.h"
#include "cli/takeover/share_state.h"
#include "io/clock.h"
#include "messages/ottla_records.h"
#include "protocol/records.h"
#include "storage/checkpoint.h"
#include "storage/dirs/dir_table.h"

enum { BATCH_BYTES = 256 * 1024, MAX_LEADER_EPOCH = INT32_MAX / 2 };

struct build {
    struct staging *staging;
    struct catalog *catalog;
    int32_t node_id;
    int64_t next_group_id;
    struct dir_table *table; /* null with one directory */
    struct record_list records;
};

static bool format_dir(const struct build *build, int32_t index, struct dir_name *names)
{
    const struct kafka_dir *kafka = &build->catalog->dirs.items[index];
    const struct log_dir_settings settings = {
        .path = build->staging->targets[index],
        .node_id = build->node_id,
        .cluster_id = build->catalog->cluster_id,
        .directory_id = kafka->identity.directory_id,
        .is_secondary = index != METADATA_DIR,
    };
    struct log_dir *dir;
    enum status status = log_dir_open(&settings, &dir);
    if (status == STATUS_OK) {
        assert(log_dir_is_new(dir));
        names[index] = (struct dir_name){log_dir_identity(dir)->directory_id,
                                         text_mutable(build->catalog->arena, kafka->path)};
        status = settings.is_secondary ? log_dir_set_owner(dir, names[METADATA_DIR].id) : STATUS_OK;
        status =
            status == STATUS_OK ? node_level_write(settings.path, FORMAT_LEVEL_LATEST) : status;
        status = status == STATUS_OK ? file_make_directory(log_dir_journal_home(dir)) : status;
        status = status == STATUS_OK ? file_make_directory(log_dir_groups_path(dir)) : status;
        log_dir_close(dir);
    }
    return files_check(status, "format", settings.path);
}

static bool format_dirs(struct build *build)
{
    struct dir_name names[DATA_DIRS_MAX] = {0};
    int32_t count = build->catalog->dirs.count;
    const char *first = build->staging->targets[METADATA_DIR];
    const struct quorum_list voters = build->staging->voters;
    assert(count > 0 && count <= DATA_DIRS_MAX);
    for (int32_t i = 0; i < count; i++) {
        if (!format_dir(build, i, names)) {
            return false;
        }
    }
    enum status status = voters.count > 0 ? quorum_file_write(first, voters, voters) : STATUS_OK;
    status = status == STATUS_OK && count > 1 ? dir_table_read(first, &build->table) : status;
    if (status == STATUS_OK && count > 1) {
        dir_table_bind(build->table, names, count);
    }
    return files_check(status, "format", first);
}

static bool write_checkpoint(const struct build *build, int32_t dir,
                             const struct checkpoint *checkpoint)
{
    assert(checkpoint->index == 1 && checkpoint->term > 0);
    if (build->staging->targets == NULL) {
        return true;
    }
    char path[FILE_PATH_MAX];
    char *text = checkpoint_text(checkpoint);
    checkpoint_path(PATH_IN(build->staging->targets[dir], "groups"), checkpoint->group, "", path);
    bool is_written =
        files_make_directory(path) && files_write(PATH_IN(path, "checkpoint"), view_text(text));
    free(text);
    if (build->table != NULL && checkpoint->group != METADATA_GROUP_ID) {
        dir_table_set(build->table, checkpoint->group, (struct dir_entry){dir, DIR_NONE});
    }
    return is_written;
}

static bool import_partition(struct build *build, struct catalog_topic *topic, int32_t number)
{
    struct catalog *catalog = build->catalog;
    struct staging *staging = build->staging;
    struct catalog_partition *partition = &topic->partitions.items[number];
    struct imported_log *log = &partition->log;
    assert(partition->dir >= 0 && partition->dir < catalog->dirs.count);
    const struct path from =
        files_join(catalog->dirs.items[partition->dir].path, partition->folder->name);
    const char *to = staging->targets == NULL
                         ? NULL
                         : text_format(catalog->arena, "%s/%s-%d", staging->targets[partition->dir],
                                       topic->name, number);
    bool is_imported = strcmp(topic->name, TOPIC_SHARE_GROUP_STATE) == 0
                           ? share_state_import(from.text, partition->folder, to, topic->id, log)
                           : log_import(from.text, partition->folder, to, topic->id, log);
    if (log->leader_epoch > topic->leader_epoch) {
        topic->leader_epoch = log->leader_epoch;
    }
    staging->size_bytes += log->size_bytes;
    staging->copied_bytes += log->copied_bytes;
    return is_imported;
}

/* A partition group is in one directory, so each directory gets its share of the topic's groups. */
static bool add_groups(struct build *build, const struct catalog_topic *topic, int32_t dir,
                       struct partition_groups_record *record, uint8_t *slots)
{
    struct arena *arena = build->catalog->arena;
    struct ints numbers = {0};
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        if (topic->partitions.items[i].dir == dir) {
            ints_add(arena, &numbers, i);
        }
    }
    assert(topic->partitions.count > 0);
    int64_t max_groups =
        config_int(build->catalog->config, topic_is_internal(view_text(topic->name))
                                               ? CONFIG_OTTLA_INTERNAL_TOPIC_PARTITION_GROUPS
                                               : CONFIG_OTTLA_TOPIC_PARTITION_GROUPS);
    int32_t count = (int32_t)(max_groups * numbers.count / topic->partitions.count);
    count = count > 0 ? count : 1;
    for (int32_t group = 0; group < count && group < numbers.count; group++) {
        struct checkpoint checkpoint = {
            (uint64_t)build->next_group_id, 1, (uint64_t)topic->leader_epoch + 1,
            .partitions = ARRAY_NEW(arena, numbers.count / count + 1, struct checkpoint_partition)};
        assert(record->groups_count < TOPIC_GROUPS_MOST);
        for (int32_t i = group; i < numbers.count; i += count) {
            int32_t number = numbers.items[i];
            const struct imported_log *log = &topic->partitions.items[number].log;
            store_be16(slots + sizeof(uint16_t) * number, (uint16_t)record->groups_count);
            if (log->end_offset > 0) {
                checkpoint.partitions[checkpoint.partition_count++] = (struct checkpoint_partition){
                    topic->id, number, log->end_offset, log->start_offset};
            }
        }
        *ARRAY_PUSH_TO(arena, record->groups,
                       record->groups_count) = (struct partition_groups_record_partition_group){
            .group_id = build->next_group_id++, .replicas = &build->node_id, .replicas_count = 1};
        if (!write_checkpoint(build, dir, &checkpoint)) {
            return false;
        }
    }
    return true;
}

static bool add_topic(struct build *build, struct catalog_topic *topic)
{
    int32_t count = topic->partitions.count;
    for (int32_t i = 0; i < count; i++) {
        if (topic->partitions.items[i].folder != NULL && !import_partition(build, topic, i)) {
            return false;
        }
    }
    if (topic->leader_epoch > MAX_LEADER_EPOCH) {
        return TAKEOVER_FAIL("Topic %s has leader epoch %d; the max is %d.", topic->name,
                             topic->leader_epoch, MAX_LEADER_EPOCH);
    }
    uint8_t *slots = array_new(build->catalog->arena, count, sizeof(uint16_t));
    struct partition_groups_record groups = {.topic_id = topic->id,
                                             .slots = {slots, sizeof(uint16_t) * count}};
    for (int32_t dir = 0; dir < build->catalog->dirs.count; dir++) {
        if (!add_groups(build, topic, dir, &groups, slots)) {
            return false;
        }
    }
    assert(groups.groups_count > 0 && groups.groups_count <= count);
    record_list_add(&build->records, &topic_record_type, 0,
                    &(struct topic_record){view_text(topic->name), topic->id});
    record_list_add(&build->records, &partition_groups_record_type, 0, &groups);
    build->staging->partition_count += count;
    settings_keep_old_records(build->catalog, topic, &build->records);
    return settings_add_topic(build->catalog, topic->name, &build->records);
}

static bool add_cluster(struct build *build)
{
    const struct catalog *catalog = build->catalog;
    struct record_list *records = &build->records;
    assert(records->count == 0 && catalog->cluster_id != NULL);
    record_list_add(records, &format_level_record_type, 0,
                    &(struct format_level_record){FORMAT_LEVEL_LATEST, FORMAT_LEVEL_LATEST});
    record_list_add(
        records, &cluster_record_type, 0,
        &(struct cluster_record){view_text(catalog->cluster_id), .has_kafka_group_hash = true});
    /* After an undo, Kafka goes on with its own next id. */
    producer_ids_skip(records, catalog->metadata.next_producer_id);
    security_image_snapshot(&catalog->metadata.security, records);
    return settings_add_others(catalog, records);
}

/* A node applies a batch at a time, and must not see a topic without its groups and configs. */
static bool may_start_batch(struct view record)
{
    int16_t id;
    int16_t version;
    struct view body;
    enum status status = metadata_record_open(record, &id, &version, &body);
    assert(status == STATUS_OK);
    return id != partition_groups_record_type.id && id != config_record_type.id;
}

static bool write_metadata(const struct build *build)
{
    const struct record_list *records = &build->records;
    const char *target = build->staging->targets[METADATA_DIR];
    struct buffer batches = {0};
    int64_t now_ms = clock_wall_ms();
    for (size_t i = 0; i < records->count;) {
        struct batch_builder builder;
        batch_builder_start(&builder);
        builder.header.base_offset = (int64_t)i;
        builder.header.leader_epoch = 0;
        do {
            batch_builder_add(&builder, now_ms, VIEW_NULL, record_list_get(records, i++), NULL, 0);
        } while (i < records->count && (builder.records.length < BATCH_BYTES ||
                                        !may_start_batch(record_list_get(records, i))));
        batch_builder_finish(&builder, 0, &batches);
    }
    struct checkpoint_partition log = {
        {.bytes = {[UUID_BYTES - 1] = 1}}, 0, (int64_t)records->count};
    const struct checkpoint checkpoint = {METADATA_GROUP_ID, 1, 1, .partitions = &log,
                                          .partition_count = 1};
    bool is_written =
        log_import_batches(PATH_IN(target, KAFKA_METADATA_FOLDER), log.topic_id, 0,
                           buffer_view(&batches)) &&
        write_checkpoint(build, METADATA_DIR, &checkpoint) &&
        (build->table == NULL || files_check(dir_table_save(build->table), "write to", target));
    buffer_free(&batches);
    return is_written;
}

static bool check_records(const struct build *build)
{
    struct image *image = image_new(build->catalog->config);
    bool is_valid = image_accepts(image, &build->records);
    image_free(image);
    return is_valid || TAKEOVER_FAIL("Kafka's metadata is inconsistent.");
}

bool staging_run(struct staging *staging)
{
    struct build build = {staging, staging->catalog,
                          config_int(staging->catalog->config, CONFIG_NODE_ID),
                          METADATA_GROUP_ID + 1};
    assert(staging->partition_count == 0);
    bool is_done = add_cluster(&build) && (staging->targets == NULL || format_dirs(&build));
    EACH(topic, staging->catalog->topics) {
        is_done = is_done && add_topic(&build, topic);
    }
    is_done =
        is_done && check_records(&build) && (staging->targets == NULL || write_metadata(&build));
    staging->metadata_end_offset = (int64_t)build.records.count;
    record_list_free(&build.records);
    dir_table_free(build.table);
    return is_done;
}
