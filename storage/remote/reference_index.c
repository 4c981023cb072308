/* In its envelope: the number of manifests, their names, and the runs. Consecutive manifests share
 * most segments, so there is about one run for each segment. */
#include "storage/remote/reference_index.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/sorted.h"
#include "storage/remote/partition_manifest.h"

enum { COUNT_BYTES = 4, NAME_BYTES = 32, RUN_BYTES = 16, INDEX_MAX_BYTES = 256 * 1024 * 1024 };

/* Each manifest from number `first` to below `end` refers to the segment. */
struct run {
    uint64_t id;
    uint32_t first;
    uint32_t end;
};

_Static_assert(sizeof(struct backup_name) == NAME_BYTES, "a name in the index");
_Static_assert(sizeof(struct run) == RUN_BYTES, "a run in the index");

static int by_id(const void *left, const void *right)
{
    const struct run *a = left;
    const struct run *b = right;
    return (a->id > b->id) - (a->id < b->id);
}

static int by_id_and_first(const void *left, const void *right)
{
    const struct run *a = left;
    const struct run *b = right;
    return a->id != b->id ? by_id(a, b) : (a->first > b->first) - (a->first < b->first);
}

static int newest_first(const void *left, const void *right)
{
    return memcmp(right, left, NAME_BYTES);
}

/* Sorts the runs, drops the empty ones, and joins those that touch. */
static void merge_runs(struct reference_index *index)
{
    struct run *runs = (void *)index->runs.data;
    size_t count = index->runs.length / RUN_BYTES;
    size_t kept = 0;
    sort_items(runs, count, RUN_BYTES, by_id_and_first);
    for (size_t i = 0; i < count; i++) {
        struct run *last = kept > 0 ? &runs[kept - 1] : NULL;
        if (last != NULL && last->id == runs[i].id && last->end >= runs[i].first) {
            last->end = runs[i].end > last->end ? runs[i].end : last->end;
        } else if (runs[i].first < runs[i].end) {
            runs[kept++] = runs[i];
        }
    }
    index->runs.length = kept * RUN_BYTES;
}

void reference_index_decode(struct view bytes, struct reference_index *index)
{
    assert(index->manifests.length == 0 && index->runs.length == 0);
    if (envelope_open(&bytes) != STATUS_OK || bytes.length < COUNT_BYTES) {
        return;
    }
    uint64_t count = load_be32(bytes.data);
    uint64_t at = COUNT_BYTES + count * NAME_BYTES;
    if (at > bytes.length || (bytes.length - at) % RUN_BYTES != 0) {
        return;
    }
    buffer_append(&index->manifests, bytes.data + COUNT_BYTES, count * NAME_BYTES);
    for (; at < bytes.length; at += RUN_BYTES) {
        const struct run run = {load_be64(bytes.data + at), load_be32(bytes.data + at + 8),
                                load_be32(bytes.data + at + 12)};
        if (run.first >= run.end || run.end > count) {
            reference_index_free(index);
            return;
        }
        buffer_append(&index->runs, &run, RUN_BYTES);
    }
    merge_runs(index);
}

/* A failure only costs the next sweep some reads, and must not keep a full store full. */
static void save(struct object_store *store, const char *name, const struct reference_index *index)
{
    const struct run *runs = (const void *)index->runs.data;
    struct buffer bytes = {0};
    struct store_error error;
    envelope_begin(&bytes);
    buffer_append_be32(&bytes, (uint32_t)(index->manifests.length / NAME_BYTES));
    buffer_append(&bytes, index->manifests.data, index->manifests.length);
    for (size_t i = 0; i < index->runs.length / RUN_BYTES; i++) {
        buffer_append_be64(&bytes, runs[i].id);
        buffer_append_be32(&bytes, runs[i].first);
        buffer_append_be32(&bytes, runs[i].end);
    }
    envelope_end(&bytes);
    if (bytes.length <= INDEX_MAX_BYTES &&
        object_put(store, name, buffer_view(&bytes), &error) != STATUS_OK) {
        log_debug("remote", "Keeping an old reference index: %s.", error.text);
    }
    buffer_free(&bytes);
}

/* Drops the manifests that the sorted listing lacks, and flags the others in `is_known`. */
static void keep_listed(struct reference_index *index, const struct backup_name *listed,
                        size_t listed_count, bool *is_known)
{
    struct backup_name *names = (void *)index->manifests.data;
    struct run *runs = (void *)index->runs.data;
    size_t count = index->manifests.length / NAME_BYTES;
    uint32_t *numbers = memory_new_zero(count + 1, sizeof *numbers);
    for (size_t i = 0; i < count; i++) {
        const struct backup_name *found =
            bsearch(&names[i], listed, listed_count, NAME_BYTES, newest_first);
        numbers[i + 1] = numbers[i] + (found != NULL);
        if (found != NULL) {
            is_known[found - listed] = true;
            names[numbers[i]] = *found;
        }
    }
    index->manifests.length = (size_t)numbers[count] * NAME_BYTES;
    for (size_t i = 0; i < index->runs.length / RUN_BYTES; i++) {
        runs[i] = (struct run){runs[i].id, numbers[runs[i].first], numbers[runs[i].end]};
    }
    free(numbers);
    merge_runs(index);
}

static void add_manifest(struct reference_index *index, const struct backup_name *name,
                         const struct partition_manifest *manifest)
{
    uint32_t number = (uint32_t)(index->manifests.length / NAME_BYTES);
    buffer_append(&index->manifests, name, NAME_BYTES);
    for (int role = 0; role < MANIFEST_LOGS; role++) {
        for (size_t i = 0; i < manifest_log_count(&manifest->logs[role]); i++) {
            const struct run run = {manifest_log_at(&manifest->logs[role], i)->id, number,
                                    number + 1};
            buffer_append(&index->runs, &run, RUN_BYTES);
        }
    }
    merge_runs(index);
}

static bool has_all(const struct reference_index *index, const struct buffer *wanted)
{
    const uint64_t *ids = (const void *)wanted->data;
    for (size_t i = 0; i < wanted->length / sizeof *ids; i++) {
        if (!reference_index_has(index, ids[i])) {
            return false;
        }
    }
    return true;
}

/* A manifest that vanishes after it was listed is a failure: a newer one, which the listing missed,
 * may have taken over its segments. */
static enum status update(struct object_store *store, const char *folder, struct buffer *listing,
                          const struct buffer *wanted, struct reference_index *index,
                          struct store_error *error)
{
    const struct object_name name = object_name("%s" LAYOUT_BACKUPS REFERENCE_INDEX_NAME, folder);
    const struct object_range all = {.length = INDEX_MAX_BYTES, .is_whole = true};
    struct backup_name *listed = (void *)listing->data;
    size_t count = listing->length / NAME_BYTES;
    bool *is_known = memory_new_zero(count, sizeof *is_known);
    struct buffer bytes = {0};
    if (object_get(store, name.text, all, &bytes, error) == STATUS_OK) {
        reference_index_decode(buffer_view(&bytes), index);
    }
    buffer_free(&bytes);
    qsort(listed, count, NAME_BYTES, newest_first);
    keep_listed(index, listed, count, is_known);
    size_t known_bytes = index->manifests.length;
    enum status status = STATUS_OK;
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        struct partition_manifest manifest = {0};
        if (is_known[i]) {
            continue;
        }
        if (has_all(index, wanted)) {
            break;
        }
        status = partition_manifest_read(store, folder, listed[i].text, &manifest, error);
        if (status == STATUS_OK) {
            add_manifest(index, &listed[i], &manifest);
        }
        partition_manifest_free(&manifest);
    }
    if (index->manifests.length > known_bytes) {
        save(store, name.text, index);
    }
    free(is_known);
    return status;
}

enum status reference_index_load(struct object_store *store, const char *folder,
                                 const struct buffer *wanted, struct reference_index *index,
                                 struct store_error *error)
{
    struct buffer names = {0};
    struct buffer listing = {0};
    enum status status =
        object_list(store, object_name("%s" LAYOUT_BACKUPS, folder).text, &names, error);
    EACH_OBJECT(name, &names) {
        struct backup_name backup;
        if (backup_name_parse(view_text(name), &backup)) {
            buffer_append(&listing, &backup, NAME_BYTES);
        }
    }
    if (status == STATUS_OK && listing.length > 0) {
        status = update(store, folder, &listing, wanted, index, error);
    }
    buffer_free(&names);
    buffer_free(&listing);
    return status;
}

bool reference_index_has(const struct reference_index *index, uint64_t segment_id)
{
    return index->runs.length > 0 &&
           bsearch(&(struct run){segment_id}, index->runs.data, index->runs.length / RUN_BYTES,
                   RUN_BYTES, by_id) != NULL;
}

void reference_index_free(struct reference_index *index)
{
    buffer_free(&index->manifests);
    buffer_free(&index->runs);
}
