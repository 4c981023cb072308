/* Verifies a backup: reads every object that a restore would read, and checks its checksums. */
#include <assert.h>

#include "broker/backup/state.h"
#include "storage/remote/partition_manifest.h"

static enum status verify_partition(struct operation *operation, const char *folder)
{
    struct object_store *store = operation->job.node->store;
    struct store_error *error = &operation->job.error;
    struct partition_manifest manifest = {0};
    enum status status =
        partition_manifest_read(store, folder, operation->summary.name.text, &manifest, error);
    for (int role = 0; role < MANIFEST_LOGS; role++) {
        for (size_t i = 0; i < manifest_log_count(&manifest.logs[role]) && status == STATUS_OK;
             i++) {
            struct buffer batches = {0};
            status = remote_segment_download(
                store, folder, manifest_log_at(&manifest.logs[role], i), &batches, error);
            operation->done_bytes += status == STATUS_OK ? (int64_t)batches.length : 0;
            buffer_free(&batches);
        }
    }
    partition_manifest_free(&manifest);
    return status;
}

static enum status verify_topics(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    const struct object_name cluster = layout_cluster(operation->summary.store_id);
    enum status status = STATUS_OK;
    assert(operation->done_bytes == 0);
    for (int32_t t = 0; t < operation->metadata.topics_count; t++) {
        const struct backup_metadata_topic *topic = &operation->metadata.topics[t];
        const struct object_name folder = layout_topic(cluster.text, topic->name, topic->topic_id);
        for (int32_t p = 0; p < topic->partition_count && status == STATUS_OK; p++) {
            status = verify_partition(operation, object_name("%s%d/", folder.text, p).text);
        }
    }
    return status;
}

static void found(struct operation *operation)
{
    operation_job(operation, verify_topics, operation_end);
}

void backup_verify(struct operation *operation)
{
    assert(operation->type == OPERATION_VERIFY);
    operation_job(operation, backup_find, found);
}
