/* Deletes backups, and removes what deleted backups, failed attempts and deleted topics have left
 * in the cluster's folder. The segments of a live topic are left to its leaders' sweeps.
 *
 * A topic counts as deleted if its folder was listed before a ReadIndex whose image lacks it. The
 * folder then gets a marker with the time, and keeps all its segments for the grace period. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "features/backup/state.h"
#include "broker/quorum/metadata_state.h"
#include "io/clock.h"
#include "storage/remote/reference_index.h"
#include "storage/remote/sweep.h"

/* For so long, the summary of a backup that has its metadata may still be on its way. */
enum { IN_DOUBT_MS = 24 * 60 * 60 * 1000 };

static enum status remove_backup(struct remote_job *job, const struct backup_summary *summary,
                                 const char *reason)
{
    assert(strcmp(layout_cluster(summary->store_id).text, job->node->folder.text) == 0);
    enum status status = catalog_remove(job->node->store, summary, &job->error);
    if (status == STATUS_OK) {
        log_info("backup", "Deleted backup %s %s.", summary->name.text, reason);
    }
    return status;
}

static enum status delete_named(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    struct uuid own = operation->summary.store_id;
    enum status status = operation->is_restoring
                             ? store_fail(&job->error, STATUS_BUSY, "a restore is running")
                             : backup_find(job);
    if (status == STATUS_OK &&
        (!job->node->has_folder || !uuid_equal(operation->summary.store_id, own))) {
        return store_fail(&job->error, STATUS_INVALID,
                          "it belongs to another cluster. If that cluster is gone, remove its "
                          "folder %s from the store",
                          layout_cluster(operation->summary.store_id).text);
    }
    return status == STATUS_OK ? remove_backup(job, &operation->summary, "on request") : status;
}

void backup_delete(struct operation *operation)
{
    operation->backups->needs_full_cleanup = true;
    operation_job(operation, delete_named, operation_end);
}

static enum status apply_retention(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    int64_t retention_ms =
        config_long(operation->backups->broker->config, CONFIG_OTTLA_BACKUP_RETENTION_MS);
    struct backup_summaries all = {0};
    int64_t newest_ms = 0;
    int64_t now_ms = clock_wall_ms();
    int64_t made_ms = now_ms;
    enum status status =
        catalog_list(job->node->store, &operation->backups->catalog, &all, &job->error);
    for (size_t i = all.count; i > 0 && status == STATUS_OK; i--) {
        const struct backup_summary *summary = &all.items[i - 1];
        if (!backup_same_writer(summary, &operation->summary)) {
            continue;
        }
        /* A backup with a future time is at least as old as the next one. */
        made_ms = summary->time_ms <= now_ms ? summary->time_ms : made_ms;
        if (newest_ms == 0) {
            backups_pass_name(operation->backups, &summary->name);
            newest_ms = summary->time_ms;
            job->node->is_backup_partial = summary->is_partial;
        } else if (summary->is_scheduled && retention_ms >= 0 && !operation->is_restoring &&
                   now_ms - made_ms > retention_ms && !backup_is_last_copy(&all, i - 1)) {
            operation->is_full = true;
            status = remove_backup(job, summary, "by ottla.backup.retention.ms");
        }
    }
    free(all.items);
    if (status == STATUS_OK || newest_ms > 0) {
        job->node->last_backup_ms = newest_ms;
        operation->backups->has_listed = true;
    }
    return status != STATUS_OK
               ? status
               : object_list(job->node->store,
                             object_name("%s" LAYOUT_TOPICS, job->node->folder.text).text,
                             &operation->live_folders, &job->error);
}

static void sort_folders(struct metadata_command *command, struct image *image,
                         struct record_list *records)
{
    struct operation *operation = container_of(command, struct operation, command);
    bool is_image_whole = !operation->backups->broker->metadata->has_skipped_records;
    struct buffer all = operation->live_folders;
    assert(records->count == 0 && operation->dead_folders.length == 0);
    operation->live_folders = (struct buffer){0};
    EACH_OBJECT(name, &all) {
        struct uuid id;
        if (!layout_topic_id(name, &id)) {
            continue;
        }
        if (image_topic_by_id(image, id) == NULL && is_image_whole) {
            buffer_append(&operation->dead_folders, name, strlen(name) + 1);
        } else if (operation->is_full) {
            buffer_append(&operation->live_folders, name, strlen(name) + 1);
        }
    }
    buffer_free(&all);
}

static bool has_name(const struct buffer *names, const char *wanted)
{
    EACH_OBJECT(name, names) {
        if (strcmp(name, wanted) == 0) {
            return true;
        }
    }
    return false;
}

/* The names of the backups that are complete or in doubt. A corrupt summary counts too. */
static enum status list_kept(struct remote_job *job, struct buffer *kept)
{
    const struct object_name folder = object_name("%s" LAYOUT_BACKUPS, job->node->folder.text);
    const struct backup_name settled = backup_name_new(clock_wall_ms() - IN_DOUBT_MS, 0);
    struct buffer names = {0};
    struct backup_name backup;
    enum status status = object_list(job->node->store, folder.text, &names, &job->error);
    EACH_OBJECT(name, &names) {
        if (backup_name_of_object(name, ".json", &backup)) {
            object_listing_add(&(struct object_listing){kept}, backup.text);
        }
    }
    EACH_OBJECT(name, &names) {
        if (status != STATUS_OK || !backup_name_of_object(name, ".metadata", &backup) ||
            has_name(kept, backup.text)) {
            continue;
        }
        if (strcmp(backup.text, settled.text) > 0 ||
            backup_name_epoch(&backup) > container_of(job, struct operation, job)->epoch) {
            object_listing_add(&(struct object_listing){kept}, backup.text);
        } else {
            status = object_remove(job->node->store, object_name("%s%s", folder.text, name).text,
                                   &job->error);
        }
    }
    buffer_free(&names);
    return status;
}

/* Only a directory store has folders to remove, and a failure costs nothing. */
static void remove_if_empty(struct object_store *store, const char *folder)
{
    struct buffer names = {0};
    struct store_error error;
    if (object_list(store, folder, &names, &error) == STATUS_OK && names.length == 0 &&
        object_remove(store, folder, &error) != STATUS_OK) {
        log_debug("backup", "Keeping an empty folder: %s.", error.text);
    }
    buffer_free(&names);
}

static enum status clean_partition(struct operation *operation, struct object_name folder,
                                   const struct buffer *kept, bool is_dead)
{
    struct remote_job *job = &operation->job;
    struct object_store *store = job->node->store;
    const struct object_name manifests = object_name("%s" LAYOUT_BACKUPS, folder.text);
    struct buffer names = {0};
    size_t left = 0;
    enum status status = object_list(store, manifests.text, &names, &job->error);
    EACH_OBJECT(name, &names) {
        struct backup_name backup;
        if (status == STATUS_OK &&
            (backup_name_of_object(name, "", &backup) ||
             backup_name_of_object(name, ".tmp", &backup)) &&
            backup_name_epoch(&backup) <= operation->epoch && !has_name(kept, name)) {
            status =
                object_remove(store, object_name("%s%s", manifests.text, name).text, &job->error);
            operation->progress += !is_dead;
        } else {
            left++;
        }
    }
    if (status == STATUS_OK && left == 1 && has_name(&names, REFERENCE_INDEX_NAME)) {
        status = object_remove(store, object_name("%s" REFERENCE_INDEX_NAME, manifests.text).text,
                               &job->error);
    }
    buffer_free(&names);
    if (status == STATUS_OK && is_dead) {
        struct sweep sweep = {folder, .epoch = INT32_MAX, .below = INT64_MAX,
                              .max_writes = SIZE_MAX};
        while (status == STATUS_OK && !sweep.is_complete) {
            status = sweep_run(store, &sweep, &job->error);
            job->node->removed_objects += sweep.removals;
        }
        sweep_free(&sweep);
        remove_if_empty(store, manifests.text);
        remove_if_empty(store, folder.text);
    }
    return status;
}

/* Sets the rest of a deleted topic's grace period, which the first call starts. Only a marker of
 * the cluster's present history counts. */
static enum status find_grace(struct operation *operation, const char *folder,
                              const struct buffer *names, int64_t *left_ms)
{
    const struct object_name prefix =
        object_name(LAYOUT_DELETED "%" PRId64 "-", operation->summary.adopted_ms);
    int64_t grace_ms =
        config_long(operation->backups->broker->config, CONFIG_OTTLA_REMOTE_DELETE_GRACE_MS);
    int64_t now_ms = clock_wall_ms();
    EACH_OBJECT(name, names) {
        *left_ms = sweep_grace_left_ms(name, prefix.text, now_ms, grace_ms);
        if (*left_ms >= 0) {
            return STATUS_OK;
        }
    }
    *left_ms = names->length > 0 ? grace_ms : 0;
    return *left_ms == 0 ? STATUS_OK
                         : object_put(operation->job.node->store,
                                      object_name("%s%s%" PRId64, folder, prefix.text, now_ms).text,
                                      LAYOUT_NO_CONTENT, &operation->job.error);
}

static bool is_partition_folder(const char *name)
{
    return strcmp(name + strspn(name, "0123456789"), "/") == 0;
}

/* The markers stay while a backup keeps a partition. */
static enum status remove_topic_folder(struct remote_job *job, const char *folder)
{
    struct buffer names = {0};
    enum status status = object_list(job->node->store, folder, &names, &job->error);
    bool is_used = false;
    EACH_OBJECT(name, &names) {
        is_used |= is_partition_folder(name);
    }
    EACH_OBJECT(name, &names) {
        if (status == STATUS_OK && !is_used &&
            (strstr(name, LAYOUT_DELETED) == name || strcmp(name, LAYOUT_DESCRIPTION) == 0)) {
            status = object_remove(job->node->store, object_name("%s%s", folder, name).text,
                                   &job->error);
        }
    }
    if (status == STATUS_OK && !is_used) {
        remove_if_empty(job->node->store, folder);
    }
    buffer_free(&names);
    return status;
}

static enum status clean_topic(struct operation *operation, const char *name,
                               const struct buffer *kept, bool is_dead)
{
    struct remote_job *job = &operation->job;
    const struct object_name folder =
        object_name("%s" LAYOUT_TOPICS "%s", job->node->folder.text, name);
    struct buffer names = {0};
    int64_t wait_ms = 0;
    enum status status = object_list(job->node->store, folder.text, &names, &job->error);
    if (status == STATUS_OK && is_dead) {
        status = find_grace(operation, folder.text, &names, &wait_ms);
    }
    if (is_dead && wait_ms == 0 && operation->is_restoring) { /* perhaps from this folder */
        wait_ms = config_long(operation->backups->broker->config,
                              CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS);
    }
    if (wait_ms > 0 && (operation->grace_left_ms == 0 || wait_ms < operation->grace_left_ms)) {
        operation->grace_left_ms = wait_ms;
    }
    EACH_OBJECT(partition, &names) {
        if (status == STATUS_OK && wait_ms == 0 && is_partition_folder(partition)) {
            status = clean_partition(operation, object_name("%s%s", folder.text, partition), kept,
                                     is_dead);
        }
    }
    buffer_free(&names);
    return status == STATUS_OK && is_dead && wait_ms == 0 ? remove_topic_folder(job, folder.text)
                                                          : status;
}

static enum status clean_topics(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    struct buffer kept = {0};
    assert(job->node->has_folder);
    enum status status = list_kept(job, &kept);
    EACH_OBJECT(name, &operation->live_folders) {
        status = status == STATUS_OK ? clean_topic(operation, name, &kept, false) : status;
    }
    EACH_OBJECT(name, &operation->dead_folders) {
        status = status == STATUS_OK ? clean_topic(operation, name, &kept, true) : status;
    }
    buffer_free(&kept);
    return status;
}

static void cleaned(struct operation *operation)
{
    operation->backups->grace_end_ms =
        operation->grace_left_ms > 0 ? clock_monotonic_ms() + (uint64_t)operation->grace_left_ms
                                     : UINT64_MAX;
    if (operation->progress == 0) {
        operation_end(operation);
    } else {
        round_enter(&operation->round, BACKUP_SWEEP);
        operation_round(operation, operation_end);
    }
}

static void sorted(struct operation *operation)
{
    operation_job(operation, clean_topics, cleaned);
}

static void listed(struct operation *operation)
{
    operation_command(operation, sort_folders, sorted);
}

void backup_cleanup(struct operation *operation)
{
    struct backups *backups = operation->backups;
    assert(operation->type == OPERATION_CLEANUP);
    operation->is_full = backups->needs_full_cleanup;
    backups->needs_full_cleanup = false;
    backups->grace_end_ms = UINT64_MAX;
    backups->broker->remote->needs_cleanup = false;
    operation_job(operation, apply_retention, listed);
}
