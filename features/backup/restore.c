/* Starts a restore with one batch of metadata records, so it has either begun or left no trace. The
 * leaders of the new topics do the rest. */
#include <assert.h>
#include <string.h>

#include "base/log.h"
#include "features/backup/inspect.h"
#include "features/backup/metadata_copy.h"
#include "features/backup/state.h"
#include "broker/config/describe.h"
#include "broker/replica/status.h"
#include "io/clock.h"
#include "protocol/restore_pause.h"

/* The brokers of a new cluster count as complete once none has registered for so long. */
enum { SETTLE_MS = 2000, FEW_BROKERS_SETTLE_MS = 15000, POLL_MS = 100 };

static bool add_topic(struct operation *operation, struct command *command, int32_t index,
                      struct view name)
{
    struct view why = metadata_restore_topic(command, &operation->metadata.topics[index], name,
                                             &operation->sources[index]);
    if (why.data != NULL) {
        store_fail(&operation->error, STATUS_INVALID, "topic %.*s: %.*s", VIEW_PRINT(name),
                   VIEW_PRINT(why));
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
    backups_record(command->records, PARENT_KEY, operation->summary.name.text);
    bool is_added = true;
    for (int32_t i = 0; i < metadata->topics_count && is_added; i++) {
        is_added = add_topic(operation, command, i, metadata->topics[i].name);
    }
}

/* Why the restore cannot take the place of this topic; null if it can. */
static const char *why_irreplaceable(const struct operation *operation,
                                     const struct topic_image *topic)
{
    const struct topic_settings *settings = topic_image_settings(topic);
    bool is_own_backup = operation->metadata.topics_count > 0 &&
                         uuid_equal(operation->metadata.topics[0].topic_id, topic->id);
    if (!topic->is_automatic || topic->is_internal || is_own_backup ||
        !view_is(topic->name, operation->topic)) {
        return "";
    }
    if (settings->is_protected || settings->expects_delays) {
        return ", and has deletion protection or delayed delivery";
    }
    if (operation->pause.length == 0) {
        return ", because it was created automatically. Only ottla restore can replace it";
    }
    const struct topic_override *pause = topic_override_find(
        topic->overrides, topic->override_count, TOPIC_CONFIG_OTTLA_RESTORE_PAUSE);
    return operation->is_dry_run || (pause != NULL && view_equal(pause->value, operation->pause))
               ? NULL
               : ", and another command has changed its pause";
}

static bool is_name_free(struct operation *operation, const struct image *image)
{
    const struct topic_image *topic = image_topic(image, view_text(operation->new_name));
    const char *why = topic != NULL ? why_irreplaceable(operation, topic) : NULL;
    if (why != NULL) {
        store_fail(&operation->error, STATUS_INVALID,
                   "topic %s exists%s; restore it under another name", operation->new_name, why);
    }
    return why == NULL;
}

/* The new topic inherits the pause of the one that it replaces. */
static void add_only_topic(struct operation *operation, struct command *command)
{
    struct view name = view_text(operation->new_name);
    const struct topic_image *old = image_topic(command->controller->image, name);
    if (old != NULL) {
        record_list_add(command->records, &remove_topic_record_type, 0,
                        &(struct remove_topic_record){old->id});
    }
    if (add_topic(operation, command, 0, name) && old != NULL) {
        record_list_add(command->records, &config_record_type, 0,
                        &(struct config_record){CONFIG_RESOURCE_TOPIC, name,
                                                VIEW_LITERAL(RESTORE_PAUSE_KEY), operation->pause});
    }
}

static void make_records(struct metadata_command *own, struct image *image,
                         struct record_list *records)
{
    struct operation *operation = container_of(own, struct operation, command);
    const struct controller controller = {
        .image = image, .ignores_case = replicas_ignore_case(operation->backups->broker)};
    struct command command;
    enum status status = command_start(&command, &controller, &operation->arena, records);
    assert(status == STATUS_OK);
    restore_plan_settings(operation, image_broker_config(image));
    if (operation->losses.count > 0 && !operation->accepts_loss) {
        operation_fail_for_losses(operation);
    } else if (operation->type == OPERATION_RESTORE_CLUSTER) {
        add_cluster(operation, &command);
    } else if (is_name_free(operation, image)) {
        add_only_topic(operation, &command);
    }
    if (operation->error.text[0] != '\0' || operation->is_dry_run) {
        record_list_cut(records, 0);
    } else {
        log_info("backup", "Restoring %s%s from backup %s.",
                 operation->topic[0] != '\0' ? "topic " : "the cluster", operation->new_name,
                 operation->summary.name.text[0] != '\0' ? operation->summary.name.text : "(none)");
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
            backups->broker_count > 0 &&
            clock_monotonic_ms() - backups->brokers_changed_ms >=
                (are_few ? FEW_BROKERS_SETTLE_MS : SETTLE_MS));
}

static void started(struct operation *operation)
{
    if (operation->type == OPERATION_RESTORE && !operation->is_dry_run) {
        const struct topic_image *topic =
            image_topic(backups_image(operation->backups), view_text(operation->new_name));
        if (topic == NULL) {
            store_fail(&operation->error, STATUS_NOT_FOUND, "the topic was deleted");
        } else if (topic_image_settings(topic)->is_restoring) {
            operation->restoring_id = topic->id;
        }
    }
    operation_end(operation);
}

static void has_defaults(struct operation *operation)
{
    operation_command(operation, make_records, started);
}

static void found(struct operation *operation)
{
    assert(operation->sources != NULL);
    if (operation->type == OPERATION_RESTORE_CLUSTER && !has_all_brokers(operation)) {
        operation_wait(operation, POLL_MS, found);
    } else {
        operation->round.request.wants_defaults = true;
        round_enter(&operation->round, BACKUP_RESTORE);
        operation_round(operation, has_defaults);
    }
}

static void record_acceptance(struct metadata_command *command, struct image *image,
                              struct record_list *records)
{
    struct operation *operation = container_of(command, struct operation, command);
    const struct topic_image *topic = image_topic(image, view_text(operation->new_name));
    struct restore_source source;
    if (topic == NULL) {
        store_fail(&operation->error, STATUS_NOT_FOUND, "the topic was deleted");
    } else if (restore_source_of(topic, &source) && !operation->is_dry_run) {
        source.accepts_loss = true;
        record_list_add(
            records, &config_record_type, 0,
            &(struct config_record){CONFIG_RESOURCE_TOPIC, topic->name,
                                    view_text(config_keys[TOPIC_CONFIG_OTTLA_RESTORE_SOURCE].name),
                                    restore_source_format(&source, &operation->arena)});
    }
}

static void running_inspected(struct operation *operation)
{
    operation_command(operation, record_acceptance, started);
}

static enum status inspect_running(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    const struct restore_source *source = operation->sources;
    struct inspection inspection = {
        source->is_cluster && job->node->source != NULL ? job->node->source : job->node->store,
        &job->error, &operation->losses, &operation->done_bytes};
    return inspect_topic(&inspection,
                         &(struct backup_metadata_topic){view_text(operation->new_name)}, source);
}

/* Whether the request accepts the losses of a restore that is running from the same source. */
static bool continues_restore(struct operation *operation)
{
    const struct topic_image *topic =
        image_topic(backups_image(operation->backups), view_text(operation->new_name));
    struct restore_source *source = arena_take(&operation->arena, 1, sizeof *source);
    struct uuid id;
    if (!operation->accepts_loss || !restore_source_of(topic, source) ||
        !layout_topic_id(source->folder.text, &id) ||
        (operation->backup.text[0] != '\0' &&
         strcmp(operation->backup.text, source->backup.text) != 0)) {
        return false;
    }
    operation->sources = source;
    operation->backup = source->backup;
    return view_is(topic->name, operation->topic) ||
           strstr(source->folder.text, layout_topic("/", view_text(operation->topic), id).text) !=
               NULL;
}

static void read_keys(struct operation *operation)
{
    const struct config *config = operation->backups->broker->config;
    struct view name = config_text(config, CONFIG_OTTLA_RESTORE_BACKUP);
    operation->accepts_loss = config_bool(config, CONFIG_OTTLA_RESTORE_ACCEPT_LOSS);
    operation->no_expiry = config_bool(config, CONFIG_OTTLA_RESTORE_NO_EXPIRY);
    operation->lets_expire =
        config_origin(config, CONFIG_OTTLA_RESTORE_NO_EXPIRY) != CONFIG_ORIGIN_DEFAULT;
    operation->to_last_upload = config_bool(config, CONFIG_OTTLA_RESTORE_LAST_UPLOAD);
    if (name.length > 0 && !backup_name_parse(name, &operation->backup)) {
        store_fail(&operation->error, STATUS_INVALID,
                   "ottla.restore.backup is not the name of a backup");
    }
}

void backup_restore(struct operation *operation)
{
    if (operation->type == OPERATION_RESTORE_CLUSTER) {
        read_keys(operation);
    } else if (continues_restore(operation)) {
        operation_job(operation, inspect_running, running_inspected);
        return;
    } else if (operation_store(operation) == NULL) {
        store_fail(&operation->error, STATUS_INVALID, "it needs ottla.remote.url");
    } else if (is_name_free(operation, backups_image(operation->backups)) &&
               topic_is_internal(view_text(operation->new_name))) {
        store_fail(&operation->error, STATUS_INVALID, "the topic is internal");
    }
    if (operation->error.text[0] != '\0') {
        operation_end(operation);
    } else {
        operation_job(operation, restore_plan_records, found);
    }
}
