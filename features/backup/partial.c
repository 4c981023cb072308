/* Partial backups: their losses, and the older backups that they keep from expiring. Each partial
 * topic inherits the name of its last complete copy from the previous backup. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "features/backup/inspect.h"
#include "features/backup/state.h"

static void inherit(struct operation *operation, struct backup_metadata_topic *topic,
                    const struct backup_metadata *previous, const char *previous_name)
{
    const struct backup_metadata_topic *old = backup_find_topic(previous, topic->name);
    struct backup_summary *summary = &operation->summary;
    struct backup_name name;
    if (old == NULL || !uuid_equal(old->topic_id, topic->topic_id) ||
        !backup_name_parse(old->is_partial ? old->last_complete : view_text(previous_name),
                           &name)) {
        return;
    }
    topic->last_complete = arena_copy(&operation->arena, view_text(name.text));
    if (summary->keeps_from.text[0] == '\0' || strcmp(name.text, summary->keeps_from.text) < 0) {
        summary->keeps_from = name;
    }
    if (strcmp(name.text, summary->keeps_to.text) > 0) {
        summary->keeps_to = name;
    }
}

/* The cluster's newest backup with readable metadata, which stays empty if there is none. */
static enum status read_previous(struct operation *operation, struct backup_name *name,
                                 struct backup_metadata *metadata)
{
    struct remote_job *job = &operation->job;
    struct backup_summaries all = {0};
    enum status status =
        catalog_list(job->node->store, &operation->backups->catalog, &all, &job->error);
    for (size_t i = all.count; i > 0 && status == STATUS_OK && name->text[0] == '\0'; i--) {
        if (!backup_same_writer(&all.items[i - 1], &operation->summary)) {
            continue;
        }
        status = catalog_read_metadata(job->node->store, &all.items[i - 1], &operation->arena,
                                       metadata, &job->error);
        if (status == STATUS_NOT_FOUND || status == STATUS_CORRUPT) {
            *metadata = (struct backup_metadata){0};
            status = STATUS_OK;
        } else {
            *name = all.items[i - 1].name;
        }
    }
    free(all.items);
    return status;
}

enum status backup_describe_partial(struct operation *operation)
{
    struct backup_metadata *metadata = &operation->metadata;
    struct inspection inspection = {operation->job.node->store, &operation->job.error,
                                    &operation->losses};
    struct backup_metadata previous = {0};
    struct backup_name name = {0};
    assert(operation->summary.is_partial);
    enum status status = read_previous(operation, &name, &previous);
    for (int32_t i = 0; i < metadata->topics_count && status == STATUS_OK; i++) {
        struct backup_metadata_topic *topic = &metadata->topics[i];
        if (topic->is_partial) {
            const struct restore_source source = inspect_source(&operation->summary, topic);
            inherit(operation, topic, &previous, name.text);
            status = inspect_topic(&inspection, topic, &source);
        }
    }
    metadata->losses = operation->losses.items;
    metadata->losses_count = operation->losses.count;
    return status;
}

bool backup_is_last_copy(const struct backup_summaries *all, size_t index)
{
    const struct backup_summary *old = &all->items[index];
    bool has_complete = false;
    for (size_t i = index + 1; i < all->count; i++) {
        const struct backup_summary *newer = &all->items[i];
        if (!backup_same_writer(old, newer)) {
            continue;
        }
        if (strcmp(newer->keeps_from.text, old->name.text) <= 0 &&
            strcmp(old->name.text, newer->keeps_to.text) <= 0) {
            return true;
        }
        has_complete |= !newer->is_partial;
    }
    return !has_complete && !old->is_partial;
}
