/* Chooses the backup of an operation. Without a name, it never guesses between unrelated
 * clusters. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "broker/backup/state.h"

const struct backup_metadata_topic *backup_find_topic(const struct backup_metadata *metadata,
                                                      const char *name)
{
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        if (view_is(metadata->topics[i].name, name)) {
            return &metadata->topics[i];
        }
    }
    return NULL;
}

/* Keeps this cluster's lineage if it has a backup, and else takes the only one there is. */
static enum status choose_lineage(const struct backup_summaries *all, struct uuid *lineage,
                                  struct store_error *error)
{
    const struct backup_summary *other = NULL;
    if (all->unreadable > 0) {
        return store_fail(error, STATUS_CORRUPT,
                          "the summary of a backup is corrupt or of a later "
                          "version, so the newest backup is unknown; name one");
    }
    if (all->count == 0) {
        return store_fail(error, STATUS_NOT_FOUND, "the store has no backup");
    }
    const struct backup_summary *newest = &all->items[all->count - 1];
    for (size_t i = 0; i < all->count; i++) {
        if (uuid_equal(all->items[i].lineage, *lineage)) {
            return STATUS_OK;
        }
        other = uuid_equal(all->items[i].lineage, newest->lineage) ? other : &all->items[i];
    }
    *lineage = newest->lineage;
    return other == NULL
               ? STATUS_OK
               : store_fail(
                     error, STATUS_INVALID,
                     "the store has backups of several clusters, such as %s and %s; name one",
                     newest->name.text, other->name.text);
}

static enum status choose(struct operation *operation, struct object_store *store,
                          const struct backup_summaries *all)
{
    struct store_error *error = &operation->job.error;
    const char *name = operation->backup.text;
    struct uuid lineage = operation->summary.lineage;
    enum status status = name[0] == '\0' ? choose_lineage(all, &lineage, error) : STATUS_OK;
    bool has_backup = false;
    for (size_t i = all->count; i > 0 && status == STATUS_OK; i--) {
        const struct backup_summary *summary = &all->items[i - 1];
        if (name[0] != '\0' ? strcmp(summary->name.text, name) != 0
                            : !uuid_equal(summary->lineage, lineage)) {
            continue;
        }
        has_backup = true;
        arena_free(&operation->arena);
        arena_init(&operation->arena, SIZE_MAX / 2);
        if (operation->type != OPERATION_DELETE) {
            status = catalog_read_metadata(store, summary, &operation->arena, &operation->metadata,
                                           error);
        }
        if (status == STATUS_OK &&
            (operation->topic[0] == '\0' ||
             backup_find_topic(&operation->metadata, operation->topic) != NULL)) {
            operation->summary = *summary;
            return STATUS_OK;
        }
    }
    if (status == STATUS_OK && has_backup) {
        return store_fail(error, STATUS_NOT_FOUND, "topic %s is not in %s", operation->topic,
                          name[0] != '\0' ? name : "any backup");
    }
    return status != STATUS_OK
               ? status
               : store_fail(error, STATUS_NOT_FOUND, "the store has no backup %s", name);
}

enum status backup_find(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    struct object_store *store =
        operation->type == OPERATION_RESTORE_CLUSTER ? job->node->source : job->node->store;
    struct backup_summaries all = {0};
    assert(store != NULL && operation->summary.name.text[0] == '\0');
    enum status status = catalog_list(store, &operation->backups->catalog, &all, &job->error);
    status = status == STATUS_OK ? choose(operation, store, &all) : status;
    free(all.items);
    return status;
}
