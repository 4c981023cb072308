/* Plans a restore before it changes anything: the source of each topic, and the records
 * that it lacks. A cluster's objects are not inspected, so that its whole topics open at
 * once; the leaders find the lost ones. */
#include "features/backup/inspect.h"
#include "features/backup/state.h"

static bool is_cluster(const struct operation *operation)
{
    return operation->type == OPERATION_RESTORE_CLUSTER;
}

static bool is_tiered(const struct backup_metadata_topic *topic)
{
    const struct backup_metadata_config *config =
        backup_find_config(topic, VIEW_LITERAL("remote.storage.enable"));
    return config != NULL && view_is(config->value, "true");
}

/* Takes the partitions and configs that a tiered topic had at its last upload. */
static enum status plan_last_upload(struct operation *operation,
                                    struct backup_metadata_topic *topic,
                                    struct restore_source *source)
{
    struct store_error *error = &operation->job.error;
    struct backup_metadata description;
    int32_t backed_up = source->backup.text[0] != '\0' ? topic->partition_count : 0;
    enum status status = catalog_read_description(operation_store(operation), source->folder.text,
                                                  &operation->arena, &description, error);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    if (status == STATUS_OK && description.adopted_ms > source->adopted_ms) {
        return store_fail(error, STATUS_INVALID,
                          "the last uploads of %.*s do not continue this backup, because the store "
                          "was adopted after it",
                          VIEW_PRINT(topic->name));
    }
    /* Within one history, more partitions prove a later description, whatever the clocks were. */
    if (status == STATUS_OK && description.topics->partition_count >= backed_up &&
        (description.time_ms >= operation->summary.time_ms ||
         (description.topics->partition_count > backed_up &&
          description.adopted_ms == source->adopted_ms))) {
        *topic = *description.topics;
    }
    source->to_last_upload = is_tiered(topic);
    source->partition_count = topic->partition_count;
    source->added_count = backed_up >= 0 ? topic->partition_count - backed_up : 0;
    return source->to_last_upload || is_cluster(operation)
               ? STATUS_OK
               : store_fail(error, STATUS_INVALID, "--last-upload needs a tiered topic");
}

static enum status plan_topic(struct operation *operation, struct backup_metadata_topic *topic,
                              struct restore_source *source)
{
    struct inspection inspection = {operation_store(operation), &operation->job.error,
                                    &operation->losses,
                                    operation->is_full ? &operation->done_bytes : NULL};
    *source = inspect_source(&operation->summary, topic);
    source->is_cluster = is_cluster(operation);
    source->accepts_loss = operation->accepts_loss;
    source->epoch = operation->metadata.epoch;
    if (topic->last_complete.length > 0) {
        losses_add(&operation->notes, "The last backup with all of %.*s was %.*s.",
                   VIEW_PRINT(topic->name), VIEW_PRINT(topic->last_complete));
    }
    enum status status =
        operation->to_last_upload ? plan_last_upload(operation, topic, source) : STATUS_OK;
    if (status == STATUS_OK && (!source->is_cluster || source->to_last_upload)) {
        status = inspect_topic(&inspection, topic, source);
        source->size_bytes = inspection.size_bytes;
        source->epoch = inspection.max_epoch > source->epoch ? inspection.max_epoch : source->epoch;
    }
    if (!source->is_cluster) {
        operation->oldest_ms = inspection.oldest_ms;
        operation->done_bytes = inspection.size_bytes;
    }
    if (is_tiered(topic) && !source->to_last_upload &&
        (source->is_cluster || inspection.has_later_uploads)) {
        losses_add(
            &operation->notes,
            "%.*s is tiered. Records that were uploaded after the backup come back only with %s.",
            VIEW_PRINT(topic->name),
            source->is_cluster ? "ottla.restore.last.upload=true" : "--last-upload");
    }
    return status;
}

static enum status note_other_tiered_topics(struct operation *operation)
{
    struct object_store *store = operation_store(operation);
    const struct object_name topics =
        object_name("%s" LAYOUT_TOPICS, layout_cluster(operation->summary.store_id).text);
    struct buffer names = {0};
    enum status status = object_list(store, topics.text, &names, &operation->job.error);
    EACH_OBJECT(name, &names) {
        const struct object_name folder = object_name("%s%s", topics.text, name);
        struct backup_metadata description;
        struct uuid id;
        bool is_other = status == STATUS_OK && layout_topic_id(name, &id);
        for (int32_t i = 0; i < operation->metadata.topics_count && is_other; i++) {
            is_other = !uuid_equal(id, operation->metadata.topics[i].topic_id);
        }
        if (is_other &&
            catalog_read_description(store, folder.text, &operation->arena, &description,
                                     &operation->job.error) == STATUS_OK &&
            description.time_ms >= operation->summary.time_ms) {
            losses_add(&operation->notes,
                       "A tiered topic is newer than the backup. To get it, run: ottla restore "
                       "%.*s --last-upload --folder %s",
                       VIEW_PRINT(description.topics->name), folder.text);
        }
    }
    buffer_free(&names);
    return status;
}

enum status restore_plan_records(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    struct backup_metadata *metadata = &operation->metadata;
    enum status status = backup_find(job);
    if (status != STATUS_OK) {
        return status;
    }
    if (is_cluster(operation)) {
        operation_add_stored_losses(operation);
        status = note_other_tiered_topics(operation);
    } else {
        struct backup_metadata_topic *topic =
            backup_find_topic(metadata, view_text(operation->topic));
        if (topic == NULL) {
            return store_fail(&job->error, STATUS_CORRUPT, "the backup's metadata has changed");
        }
        status = operation->wants_offsets ? restore_read_offsets(operation, topic) : STATUS_OK;
        metadata->topics = topic;
        metadata->topics_count = 1;
    }
    operation->sources = arena_take(&operation->arena, (size_t)metadata->topics_count + 1,
                                    sizeof *operation->sources);
    for (int32_t i = 0; i < metadata->topics_count && status == STATUS_OK; i++) {
        status = plan_topic(operation, &metadata->topics[i], &operation->sources[i]);
    }
    return status;
}
