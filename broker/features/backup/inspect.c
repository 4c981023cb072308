/* Compares each partition's manifest with a listing of its folder. A segment counts as lost only
 * after a failed read. */
#include "broker/features/backup/inspect.h"

#include <assert.h>

#include "io/clock.h"
#include "storage/remote/last_upload.h"

struct visit {
    struct inspection *inspection;
    struct view topic;
    struct object_name folder;
    struct partition_manifest manifest;
    struct inventory inventory;
    size_t segment; /* over all logs */
};

struct restore_source inspect_source(const struct backup_summary *summary,
                                     const struct backup_metadata_topic *topic)
{
    return (struct restore_source){.partition_count = topic->partition_count,
                                   .size_bytes = topic->size_bytes,
                                   .backup = summary->name,
                                   .folder = layout_topic(layout_cluster(summary->store_id).text,
                                                          topic->name, topic->topic_id),
                                   .adopted_ms = summary->adopted_ms};
}

static void add_loss(const struct visit *visit, const char *part, const char *reason)
{
    losses_add(visit->inspection->losses, "%.*s-%d: %s: %s.", VIEW_PRINT(visit->topic),
               visit->inspection->partition, part, reason);
}

static void add_range(const struct visit *visit, int role, struct manifest_gap range,
                      const char *reason)
{
    struct store_error part;
    store_fail(&part, STATUS_CORRUPT, LOST_OFFSETS, range.from, range.to - 1);
    add_loss(visit, role == 0 ? part.text : LOST_DELAYED, reason);
}

static enum status check_segment(struct visit *visit, int role, size_t number)
{
    struct inspection *inspection = visit->inspection;
    struct object_store *store = inspection->store;
    const struct remote_segment *segment = manifest_log_at(&visit->manifest.logs[role], number);
    const struct stored_segment *stored = inventory_find(&visit->inventory, segment);
    struct buffer batches = {0};
    if (inspection->read_bytes == NULL && stored_segment_is_whole(stored)) {
        return STATUS_OK;
    }
    enum status status =
        remote_segment_download(store, visit->folder.text, segment, &batches, inspection->error);
    buffer_free(&batches);
    if (object_is_lost(store, visit->folder.text, status)) {
        inspection->lost_objects++;
        add_range(visit, role, manifest_log_range(&visit->manifest.logs[role], number),
                  inspection->error->text);
    } else if (status != STATUS_OK) {
        return status;
    } else if (inspection->read_bytes != NULL) {
        *inspection->read_bytes += segment->size_bytes;
    }
    if (!inspection->marks_corrupt || stored == NULL ||
        stored->is_corrupt == (status == STATUS_CORRUPT)) {
        return STATUS_OK;
    }
    const struct object_name marker =
        remote_segment_name(visit->folder.text, segment, INVENTORY_CORRUPT);
    return stored->is_corrupt
               ? object_remove(store, marker.text, inspection->error)
               : object_put(store, marker.text, LAYOUT_NO_CONTENT, inspection->error);
}

static void count_segment(struct inspection *inspection, int role,
                          const struct remote_segment *segment)
{
    inspection->size_bytes += segment->size_bytes;
    if (segment->writer_epoch > inspection->max_epoch) {
        inspection->max_epoch = segment->writer_epoch;
    }
    if (role == 0 && segment->max_timestamp > 0 &&
        (inspection->oldest_ms == 0 || segment->max_timestamp < inspection->oldest_ms)) {
        inspection->oldest_ms = segment->max_timestamp;
    }
}

static enum status check_log(struct visit *visit, int role)
{
    struct inspection *inspection = visit->inspection;
    const struct manifest_log *log = &visit->manifest.logs[role];
    enum status status = STATUS_OK;
    for (struct manifest_gap gap = {0}; manifest_log_find_gap(log, gap.to, &gap);) {
        add_range(visit, role, gap, LOST_IN_GAP);
    }
    for (size_t i = 0; i < manifest_log_count(log) && status == STATUS_OK && !inspection->is_paused;
         i++) {
        if (visit->segment++ < inspection->segment) {
            continue;
        }
        count_segment(inspection, role, manifest_log_at(log, i));
        status = check_segment(visit, role, i);
        inspection->segment++;
        inspection->is_paused =
            inspection->pause_ms > 0 && clock_monotonic_ms() >= inspection->pause_ms;
    }
    return status;
}

static enum status check_partition(struct visit *visit, const struct restore_source *source)
{
    struct inspection *inspection = visit->inspection;
    struct object_store *store = inspection->store;
    const char *folder = visit->folder.text;
    enum status status = restore_source_manifest(store, source, inspection->partition,
                                                 &visit->manifest, inspection->error);
    if (object_is_lost(store, folder, status)) {
        inspection->lost_objects++;
        add_loss(visit, LOST_PARTITION, inspection->error->text);
        partition_manifest_free(&visit->manifest);
        status = STATUS_OK;
    }
    if (status == STATUS_OK && source->to_last_upload) {
        status =
            last_upload_extend(store, folder, (struct upload_filter){source->adopted_ms, INT32_MAX},
                               &visit->manifest, inspection->error);
    }
    status = status == STATUS_OK
                 ? inventory_read(store, folder, &visit->inventory, inspection->error)
                 : status;
    inspection->has_later_uploads |=
        inventory_seek(&visit->inventory, visit->manifest.logs->end_offset) <
        visit->inventory.count;
    for (int role = 0; role < MANIFEST_LOGS && status == STATUS_OK; role++) {
        status = check_log(visit, role);
    }
    return status;
}

enum status inspect_topic(struct inspection *inspection, const struct backup_metadata_topic *topic,
                          const struct restore_source *source)
{
    int32_t known_losses = inspection->losses->count;
    assert(!inspection->is_paused);
    for (; inspection->partition < source->partition_count; inspection->partition++) {
        struct visit visit = {inspection, topic->name,
                              object_name("%s%d/", source->folder.text, inspection->partition)};
        enum status status = check_partition(&visit, source);
        partition_manifest_free(&visit.manifest);
        inventory_free(&visit.inventory);
        if (status != STATUS_OK || inspection->is_paused) {
            return status;
        }
        inspection->segment = 0;
    }
    inspection->partition = 0;
    if (topic->is_partial && inspection->losses->count == known_losses) {
        losses_add(inspection->losses, "%.*s: not all partitions were copied.",
                   VIEW_PRINT(topic->name));
    }
    return STATUS_OK;
}
