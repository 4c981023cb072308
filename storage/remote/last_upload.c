/* Only committed batches are uploaded, so a segment is valid even if no tier log ever listed it. */
#include "storage/remote/last_upload.h"

#include <assert.h>

enum { TAG_SHIFT = 48, TAG_DELAY_LOG = 0xde1a, ADOPTION_TAGS = 0x7fff };

static uint64_t tag_of(int64_t adopted_ms)
{
    return adopted_ms == 0 ? 0 : 1 + (uint64_t)adopted_ms % ADOPTION_TAGS;
}

uint64_t last_upload_segment_id(uint64_t random, bool is_delay_log, int64_t adopted_ms)
{
    uint64_t tag = is_delay_log ? TAG_DELAY_LOG : tag_of(adopted_ms);
    return tag << TAG_SHIFT | random >> (64 - TAG_SHIFT);
}

static void exclude(struct inventory *inventory, const struct partition_manifest *manifest,
                    int first_role)
{
    for (int role = first_role; role < MANIFEST_LOGS; role++) {
        for (size_t i = 0; i < manifest_log_count(&manifest->logs[role]); i++) {
            const struct stored_segment *found =
                inventory_find(inventory, manifest_log_at(&manifest->logs[role], i));
            if (found != NULL) {
                inventory->items[found - inventory->items] =
                    (struct stored_segment){found->segment};
            }
        }
    }
}

/* The ids of release 0.3.0 have no tag, so only their manifests identify its delay logs. */
static enum status exclude_delay_logs(struct object_store *store, const char *folder,
                                      struct inventory *inventory, struct store_error *error)
{
    struct buffer names = {0};
    enum status status =
        object_list(store, object_name("%s" LAYOUT_BACKUPS, folder).text, &names, error);
    EACH_OBJECT(name, &names) {
        struct partition_manifest manifest = {0};
        struct backup_name backup;
        if (status == STATUS_OK && backup_name_parse(view_text(name), &backup)) {
            status = partition_manifest_read(store, folder, name, &manifest, error);
            status = status == STATUS_NOT_FOUND || status == STATUS_CORRUPT ? STATUS_OK : status;
            exclude(inventory, &manifest, 1);
            partition_manifest_free(&manifest);
        }
    }
    buffer_free(&names);
    return status;
}

/* A backup has all of its own history from before the adoption. */
static void exclude_other_histories(struct inventory *inventory, int64_t adopted_ms)
{
    for (size_t i = 0; i < inventory->count && adopted_ms != 0; i++) {
        if (inventory->items[i].segment.id >> TAG_SHIFT != tag_of(adopted_ms)) {
            inventory->items[i] = (struct stored_segment){inventory->items[i].segment};
        }
    }
}

static bool is_candidate(const struct stored_segment *stored, struct upload_filter filter)
{
    /* One object of an unused segment is the rest of a removal, and no loss. */
    bool is_present = stored->unused_ms > 0 ? stored_segment_is_whole(stored)
                                            : stored->has_log || stored->has_index;
    return is_present && stored->segment.id >> TAG_SHIFT != TAG_DELAY_LOG &&
           stored->segment.writer_epoch <= filter.max_epoch;
}

static bool has_untagged(const struct inventory *inventory, struct upload_filter filter)
{
    for (size_t i = 0; i < inventory->count && filter.adopted_ms == 0; i++) {
        if (is_candidate(&inventory->items[i], filter) &&
            inventory->items[i].segment.id >> TAG_SHIFT != 0) {
            return true;
        }
    }
    return false;
}

static void skip_to(struct manifest_log *log, int64_t offset)
{
    if (offset > log->end_offset) {
        manifest_log_add_gap(log, log->end_offset, offset);
        log->end_offset = offset;
    }
}

static enum status add_segments(struct object_store *store, const char *folder,
                                const struct inventory *inventory, struct upload_filter filter,
                                struct manifest_log *log, struct store_error *error)
{
    bool has_start = log->end_offset > 0;
    int64_t known_end = 0; /* also of the segments that are not usable */
    for (size_t i = 0; i < inventory->count; i++) {
        const struct stored_segment *stored = &inventory->items[i];
        struct remote_segment segment = stored->segment;
        if (!is_candidate(stored, filter)) {
            continue;
        }
        if (!has_start) {
            log->start_offset = log->end_offset = segment.base_offset;
            has_start = true;
        }
        enum status status = remote_segment_describe(store, folder, &segment, VIEW_NULL, error);
        if (status != STATUS_OK && !object_is_lost(store, folder, status)) {
            return status;
        }
        /* Without an index, the upload may never have ended. */
        int64_t end =
            status == STATUS_OK ? segment.end_offset : segment.base_offset + stored->has_index;
        known_end = end > known_end ? end : known_end;
        if (status == STATUS_OK && stored_segment_is_whole(stored) && end > log->end_offset &&
            (filter.adopted_ms == 0 || segment.id >> TAG_SHIFT == tag_of(filter.adopted_ms))) {
            skip_to(log, segment.base_offset);
            buffer_append(&log->segments, &segment, sizeof segment);
            log->end_offset = end;
        }
    }
    skip_to(log, known_end);
    return STATUS_OK;
}

enum status last_upload_extend(struct object_store *store, const char *folder,
                               struct upload_filter filter, struct partition_manifest *manifest,
                               struct store_error *error)
{
    struct manifest_log *log = &manifest->logs[0];
    struct inventory inventory = {0};
    size_t count = manifest_log_count(log);
    enum status status = inventory_read(store, folder, &inventory, error);
    exclude(&inventory, manifest, 0);
    if (log->end_offset > 0 || log->last_epoch < 0) { /* the manifest is a backup's */
        exclude_other_histories(&inventory, filter.adopted_ms);
    }
    if (status == STATUS_OK && has_untagged(&inventory, filter)) {
        status = exclude_delay_logs(store, folder, &inventory, error);
    }
    if (count > 0 && manifest_log_at(log, count - 1)->end_offset > log->end_offset) {
        log->end_offset = manifest_log_at(log, count - 1)->end_offset;
    }
    log->last_epoch = -1;
    status =
        status == STATUS_OK ? add_segments(store, folder, &inventory, filter, log, error) : status;
    assert(log->start_offset <= log->end_offset);
    inventory_free(&inventory);
    return status;
}
