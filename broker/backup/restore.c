/* Starts a restore with one batch of metadata records, so it has either begun or left no trace. The
 * leaders of the new topics do the rest. */
#include <assert.h>
#include <string.h>

#include "base/log.h"
#include "broker/backup/metadata_copy.h"
#include "broker/backup/state.h"
#include "broker/config/describe.h"
#include "broker/quorum/brokers_to_come.h"
#include "io/clock.h"

/* The brokers of a new cluster count as complete once none has registered for so long. */
enum { SETTLE_MS = 2000, FEW_BROKERS_SETTLE_MS = 15000, POLL_MS = 100 };

static bool add_topic(struct operation *operation, struct command *command,
                      const struct backup_metadata_topic *topic, struct view name)
{
    const struct restore_source source = {
        operation->type == OPERATION_RESTORE_CLUSTER,
        operation->metadata.epoch,
        topic->partition_count,
        topic->size_bytes,
        operation->summary.name,
        layout_topic(layout_cluster(operation->summary.store_id).text, topic->name,
                     topic->topic_id)};
    struct view why = metadata_restore_topic(command, topic, name, &source);
    if (why.data != NULL) {
        store_fail(&operation->error, STATUS_INVALID, "topic %.*s: %.*s", VIEW_PRINT(name),
                   VIEW_PRINT(why));
    }
    if (operation->no_expiry) {
        record_list_add(command->records, &config_record_type, 0,
                        &(struct config_record){CONFIG_RESOURCE_TOPIC, name,
                                                VIEW_LITERAL("retention.ms"), VIEW_LITERAL("-1")});
    }
    return why.data == NULL;
}

static void add_cluster(struct operation *operation, struct command *command)
{
    const struct backup_metadata *metadata = &operation->metadata;
    if (image_next_group_id(command->controller->image) != METADATA_GROUP_ID + 1) {
        store_fail(&operation->error, STATUS_INVALID,
                   "a node without that key has created a topic");
        return;
    }
    if (uuid_is_zero(operation->summary.lineage) ||
        !metadata_restore_cluster(command, metadata, operation->backups->broker->cluster_id)) {
        store_fail(&operation->error, STATUS_INVALID, "the backup's metadata is invalid");
        return;
    }
    backups_record_id(command->records, LINEAGE_KEY, operation->summary.lineage);
    bool is_added = true;
    for (int32_t i = 0; i < metadata->topics_count && is_added; i++) {
        is_added = add_topic(operation, command, &metadata->topics[i], metadata->topics[i].name);
    }
}

static void make_records(struct metadata_command *own, struct image *image,
                         struct record_list *records)
{
    struct operation *operation = container_of(own, struct operation, command);
    const struct controller controller = {image};
    struct command command;
    enum status status = command_start(&command, &controller, &operation->arena, records);
    assert(status == STATUS_OK && image_format_level(image) >= FORMAT_LEVEL_REMOTE);
    if (operation->type == OPERATION_RESTORE_CLUSTER) {
        add_cluster(operation, &command);
    } else if (image_topic(image, view_text(operation->new_name)) != NULL) {
        store_fail(&operation->error, STATUS_INVALID,
                   "topic %s exists; choose another name with --as", operation->new_name);
    } else {
        add_topic(operation, &command, backup_find_topic(&operation->metadata, operation->topic),
                  view_text(operation->new_name));
    }
    if (operation->error.text[0] != '\0') {
        record_list_cut(records, 0);
    } else {
        log_info("backup", "Restoring %s%s from backup %s.",
                 operation->topic[0] != '\0' ? "topic " : "the cluster", operation->new_name,
                 operation->summary.name.text);
    }
}

static bool has_all_brokers(const struct operation *operation)
{
    const struct backups *backups = operation->backups;
    const struct broker *broker = backups->broker;
    bool are_few = false;
    for (int32_t i = 0; i < operation->metadata.topics_count; i++) {
        are_few |= operation->metadata.topics[i].replication_factor > backups->broker_count;
    }
    return !broker->in_cluster ||
           (backups->broker_count >=
                config_int(broker->config, CONFIG_OTTLA_INTERNAL_TOPIC_MIN_BROKERS) &&
            backups->broker_count > 0 && brokers_to_come(broker, backups_image(backups)) == 0 &&
            clock_monotonic_ms() - backups->brokers_changed_ms >=
                (are_few ? FEW_BROKERS_SETTLE_MS : SETTLE_MS));
}

static void found(struct operation *operation)
{
    assert(operation->summary.name.text[0] != '\0');
    if (operation->type == OPERATION_RESTORE_CLUSTER && !has_all_brokers(operation)) {
        operation_wait(operation, POLL_MS, found);
    } else {
        operation_command(operation, make_records, operation_end);
    }
}

void backup_restore(struct operation *operation)
{
    struct view name = config_text(operation->backups->broker->config, CONFIG_OTTLA_RESTORE_BACKUP);
    if (operation->type == OPERATION_RESTORE_CLUSTER && name.length > 0 &&
        !backup_name_parse(name, &operation->backup)) {
        store_fail(&operation->error, STATUS_INVALID,
                   "ottla.restore.backup is not the name of a backup");
        operation_end(operation);
        return;
    }
    operation_job(operation, backup_find, found);
}
