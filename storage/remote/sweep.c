/* A manifest that vanishes after it was listed fails the sweep: a newer one, which the listing
 * missed, may have taken over its segments. */
#include "storage/remote/sweep.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "storage/remote/partition_manifest.h"

static int by_id(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

/* Keeps the names of those segments that this sweep may remove and that are not among the ids. */
static void keep_unused(const struct sweep *sweep, struct buffer *names, struct buffer *ids)
{
    struct buffer unused = {0};
    size_t count = ids->length / sizeof(uint64_t);
    assert(ids->length % sizeof(uint64_t) == 0);
    if (count > 0) {
        qsort(ids->data, count, sizeof(uint64_t), by_id);
    }
    EACH_OBJECT(name, names) {
        uint64_t id;
        int64_t epoch;
        if (remote_segment_parse_name(name, &id, &epoch) && epoch <= sweep->epoch &&
            (count == 0 || bsearch(&id, ids->data, count, sizeof id, by_id) == NULL)) {
            object_listing_add(&unused, name, NULL);
        }
    }
    assert(unused.length <= names->length);
    buffer_free(names);
    *names = unused;
}

static enum status spare_backup(struct object_store *store, const struct sweep *sweep,
                                const char *backup, struct buffer *names, struct store_error *error)
{
    struct partition_manifest manifest = {0};
    struct buffer ids = {0};
    enum status status =
        partition_manifest_read(store, sweep->folder.text, backup, &manifest, error);
    for (int role = 0; role < MANIFEST_LOGS; role++) {
        for (size_t i = 0; i < manifest_log_count(&manifest.logs[role]); i++) {
            buffer_append(&ids, &manifest_log_at(&manifest.logs[role], i)->id, sizeof(uint64_t));
        }
    }
    keep_unused(sweep, names, &ids);
    buffer_free(&ids);
    partition_manifest_free(&manifest);
    return status;
}

enum status sweep_run(struct object_store *store, struct sweep *sweep, struct store_error *error)
{
    const char *folder = sweep->folder.text;
    struct buffer names = {0};
    struct buffer backups = {0};
    assert(sweep->removals == 0 && sweep->max_removals > 0);
    enum status status =
        object_list(store, folder, object_name("%020" PRId64, sweep->below).text, &names, error);
    keep_unused(sweep, &names, &sweep->live);
    if (status == STATUS_OK && names.length > 0) {
        status = object_list(store, object_name("%s" LAYOUT_BACKUPS, folder).text, NULL, &backups,
                             error);
    }
    EACH_OBJECT(name, &backups) {
        struct backup_name backup;
        if (status == STATUS_OK && names.length > 0 &&
            backup_name_parse(view_text(name), &backup)) {
            status = spare_backup(store, sweep, name, &names, error);
        }
    }
    EACH_OBJECT(name, &names) {
        if (status == STATUS_OK && sweep->removals < sweep->max_removals) {
            status = object_remove(store, object_name("%s%s", folder, name).text, error);
            sweep->removals += status == STATUS_OK;
        }
    }
    buffer_free(&names);
    buffer_free(&backups);
    return status;
}
