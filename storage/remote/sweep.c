/* The objects of a segment share a stem, BASE.EPOCH.RANDOM., and its marker sorts last. So an
 * interrupted removal does not restart the grace period. */
#include "storage/remote/sweep.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "storage/remote/reference_index.h"
#include "storage/remote/remote_segment.h"

#define MARKER LAYOUT_UNUSED

enum { STEM_BYTES = 49, TIME_MAX_DIGITS = 18 };

struct entry {
    const char *name;
    uint64_t id;
    bool is_live;
};

static int by_id(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

static int by_name(const void *left, const void *right)
{
    return strcmp(((const struct entry *)left)->name, ((const struct entry *)right)->name);
}

int64_t sweep_grace_left_ms(const char *name, const char *prefix, int64_t now_ms, int64_t grace_ms)
{
    const char *time = strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : "";
    size_t digits = strspn(time, "0123456789");
    assert(grace_ms >= 0);
    if (digits == 0 || digits > TIME_MAX_DIGITS || time[digits] != '\0') {
        return -1;
    }
    int64_t age_ms = now_ms - strtoll(time, NULL, 10);
    return age_ms >= grace_ms ? 0 : grace_ms - (age_ms > 0 ? age_ms : 0);
}

static int64_t grace_left_ms(const struct sweep *sweep, const char *name)
{
    assert(strlen(name) >= STEM_BYTES);
    return sweep_grace_left_ms(name + STEM_BYTES, MARKER, sweep->now_ms, sweep->grace_ms);
}

/* Collects the objects that this sweep may remove unless a manifest needs them, by name. */
static void find_candidates(struct sweep *sweep, const struct buffer *names, struct buffer *entries)
{
    size_t count = sweep->live.length / sizeof(uint64_t);
    if (count > 0) {
        qsort(sweep->live.data, count, sizeof(uint64_t), by_id);
    }
    EACH_OBJECT(name, names) {
        struct entry entry = {name};
        int64_t epoch;
        if (!remote_segment_parse_name(name, &entry.id, &epoch) || epoch > sweep->epoch) {
            continue;
        }
        entry.is_live = count > 0 &&
                        bsearch(&entry.id, sweep->live.data, count, sizeof entry.id, by_id) != NULL;
        if (!entry.is_live || grace_left_ms(sweep, name) >= 0) {
            buffer_append(entries, &entry, sizeof entry);
        }
    }
    if (entries->length > 0) {
        qsort(entries->data, entries->length / sizeof(struct entry), sizeof(struct entry), by_name);
    }
}

/* A segment that is in use again loses its markers. */
static enum status sweep_segment(struct object_store *store, struct sweep *sweep,
                                 const struct entry *objects, size_t count, bool is_used,
                                 struct store_error *error)
{
    const char *folder = sweep->folder.text;
    enum status status = STATUS_OK;
    int64_t left_ms = sweep->grace_ms > 0 ? -1 : 0;
    for (size_t i = 0; i < count; i++) {
        int64_t marker_ms = grace_left_ms(sweep, objects[i].name);
        left_ms = marker_ms > left_ms ? marker_ms : left_ms;
    }
    if (!is_used && left_ms < 0) {
        const struct object_name marker = object_name("%s%.*s" MARKER "%" PRId64, folder,
                                                      STEM_BYTES, objects->name, sweep->now_ms);
        status = object_put(store, marker.text, LAYOUT_NO_CONTENT, error);
        sweep->writes++;
        left_ms = sweep->grace_ms;
    }
    if (!is_used && left_ms > 0) {
        sweep->wait_ms = sweep->wait_ms == 0 || left_ms < sweep->wait_ms ? left_ms : sweep->wait_ms;
        return status;
    }
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        bool is_marker = grace_left_ms(sweep, objects[i].name) >= 0;
        if (is_marker || !is_used) {
            status = object_remove(store, object_name("%s%s", folder, objects[i].name).text, error);
            sweep->writes++;
            sweep->removals += status == STATUS_OK && !is_marker;
        }
    }
    return status;
}

enum status sweep_run(struct object_store *store, struct sweep *sweep, struct store_error *error)
{
    const char *folder = sweep->folder.text;
    struct reference_index references = {0};
    struct buffer names = {0};
    struct buffer candidates = {0};
    struct buffer ids = {0};
    assert(sweep->writes == 0 && sweep->max_writes > 0);
    enum status status =
        object_list(store, folder, object_name("%020" PRId64, sweep->below).text, &names, error);
    find_candidates(sweep, &names, &candidates);
    const struct entry *entries = (const void *)candidates.data;
    size_t count = candidates.length / sizeof *entries;
    for (size_t i = 0; i < count; i++) {
        buffer_append(&ids, &entries[i].id, sizeof entries[i].id);
    }
    if (status == STATUS_OK && count > 0) {
        status = reference_index_load(store, folder, &ids, &references, error);
    }
    for (size_t end = 0; end < count && status == STATUS_OK && sweep->writes < sweep->max_writes;) {
        const struct entry *first = &entries[end];
        while (end < count && memcmp(entries[end].name, first->name, STEM_BYTES) == 0) {
            end++;
        }
        status =
            sweep_segment(store, sweep, first, (size_t)(entries + end - first),
                          first->is_live || reference_index_has(&references, first->id), error);
    }
    reference_index_free(&references);
    buffer_free(&ids);
    buffer_free(&candidates);
    buffer_free(&names);
    return status;
}
