/* The cluster's folder in the store. Its name is a random id in the metadata log, so two clusters
 * never share one, even with the same URL and cluster.id. The marker is written before that id is
 * committed: a node that cannot find it has another store, or an unmounted directory. */
#include <assert.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/log.h"
#include "broker/backup/state.h"
#include "io/clock.h"
#include "io/random.h"

enum { MARKER_MAX_BYTES = 65536, RETRY_MS = 1000 };

static enum status write_marker(struct remote_job *job)
{
    const struct backups *backups = container_of(job, struct operation, job)->backups;
    json_t *root = json_pack("{s:i, s:o?}", "version", 1, "cluster_id",
                             json_string(backups->broker->cluster_id));
    char *text = json_dumps(root, 0);
    assert(text != NULL);
    enum status status = object_put(
        job->node->store,
        object_name("%s" LAYOUT_MARKER, layout_cluster(backups->proposed_store_id).text).text,
        view_text(text), &job->error);
    free(text);
    json_decref(root);
    return status;
}

static void record_id(struct metadata_command *command, struct image *image,
                      struct record_list *records)
{
    assert(image_format_level(image) >= FORMAT_LEVEL_REMOTE);
    if (uuid_is_zero(backups_read_id(image, STORE_ID_KEY))) {
        backups_record_id(
            records, STORE_ID_KEY,
            container_of(command, struct operation, command)->backups->proposed_store_id);
    }
}

static void marker_written(struct operation *operation)
{
    operation_command(operation, record_id, operation_end);
}

void store_claim(struct operation *operation)
{
    if (!uuid_is_zero(operation->summary.store_id)) {
        operation_end(operation);
        return;
    }
    if (uuid_is_zero(operation->backups->proposed_store_id)) {
        operation->backups->proposed_store_id = random_uuid();
    }
    operation_job(operation, write_marker, marker_written);
}

/* Before there is a folder, a listing shows a wrong bucket or credential. */
static enum status run_check(struct remote_job *job)
{
    const struct object_range all = {.length = MARKER_MAX_BYTES, .is_whole = true};
    struct buffer bytes = {0};
    enum status status =
        container_of(job, struct backups, check)->checks_marker
            ? object_get(job->node->store,
                         object_name("%s" LAYOUT_MARKER, job->node->folder.text).text, all, &bytes,
                         &job->error)
            : object_list(job->node->store, LAYOUT_ROOT, NULL, &bytes, &job->error);
    buffer_free(&bytes);
    return status != STATUS_NOT_FOUND
               ? status
               : store_fail(
                     &job->error, status,
                     "%s. This is not the cluster's store, so this node uploads nothing and "
                     "keeps its local segments. All nodes need the same bucket or shared directory",
                     job->error.text);
}

static void checked(struct remote_job *job, enum status status)
{
    struct backups *backups = container_of(job, struct backups, check);
    struct remote_node *node = job->node;
    int64_t wait_ms =
        config_long(backups->broker->config, CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS);
    bool is_available = status == STATUS_OK && backups->checks_marker;
    assert(backups->is_checking);
    if (is_available && !node->is_available) {
        log_info("remote", "The remote store %s is available; this cluster's folder is %s.",
                 node->url, node->folder.text);
    }
    node->is_available = is_available;
    node->is_verified = is_available || (node->is_verified && status != STATUS_NOT_FOUND);
    backups->is_checking = false;
    backups->check_ms = clock_monotonic_ms() +
                        (uint64_t)(status != STATUS_OK && wait_ms > RETRY_MS ? RETRY_MS : wait_ms);
}

void store_check_tick(struct backups *backups, uint64_t now_ms)
{
    struct remote_node *node = backups->broker->remote;
    if (node->store == NULL) {
        return;
    }
    struct uuid id =
        node->has_folder ? (struct uuid){0} : backups_read_id(backups_image(backups), STORE_ID_KEY);
    if (!uuid_is_zero(id)) {
        node->folder = layout_cluster(id);
        node->has_folder = true;
    }
    if (!backups->is_checking &&
        (now_ms >= backups->check_ms || backups->checks_marker != node->has_folder)) {
        backups->is_checking = true;
        backups->checks_marker = node->has_folder;
        backups->check = (struct remote_job){REMOTE_CONTROL, run_check, checked};
        remote_job_submit(&backups->broker->shards[0], &backups->check);
    }
}
