/* The objects of a segment share a stem, BASE.EPOCH.RANDOM., and its marker sorts last. So an
 * interrupted removal does not restart the grace period. */
#include "storage/remote/sweep.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/sorted.h"
#include "storage/remote/reference_index.h"
#include "storage/remote/remote_segment.h"

#define MARKER LAYOUT_UNUSED

enum { STEM_BYTES = 49, TIME_MAX_DIGITS = 18, PAGE_NAMES = 4000 };

struct entry {
    const char *name;
    uint64_t id;
    bool is_live;
};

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
static void find_candidates(struct sweep *sweep, struct buffer *entries)
{
    const struct object_name below = object_name("%020" PRId64, sweep->below);
    size_t count = sweep->live.length / sizeof(uint64_t);
    sort_items(sweep->live.data, count, sizeof(uint64_t), compare_u64);
    EACH_OBJECT(name, &sweep->page) {
        struct entry entry = {name};
        int64_t epoch;
        if (!remote_segment_parse_name(name, &entry.id, &epoch) || epoch > sweep->epoch ||
            strcmp(name, below.text) >= 0) {
            continue;
        }
        entry.is_live = count > 0 && bsearch(&entry.id, sweep->live.data, count, sizeof entry.id,
                                             compare_u64) != NULL;
        if (!entry.is_live || grace_left_ms(sweep, name) >= 0) {
            buffer_append(entries, &entry, sizeof entry);
        }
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
        int64_t due_ms = left_ms < INT64_MAX - sweep->now_ms ? sweep->now_ms + left_ms : INT64_MAX;
        sweep->due_ms = sweep->due_ms == 0 || due_ms < sweep->due_ms ? due_ms : sweep->due_ms;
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

/* A page ends with a whole segment, because its marker decides about the other objects. */
static enum status list_page(struct object_store *store, struct sweep *sweep,
                             struct store_error *error)
{
    const struct object_name after = sweep->last;
    const struct object_name before = object_name("%020" PRId64, sweep->below);
    struct object_listing listing = {&sweep->page, after.text[0] != '\0' ? after.text : NULL,
                                     before.text, PAGE_NAMES, &sweep->bookmark};
    enum status status = object_list_part(store, sweep->folder.text, &listing, error);
    const char *previous = NULL;
    const char *last = NULL; /* before the last stem */
    EACH_OBJECT(name, &sweep->page) {
        last = previous != NULL && strncmp(previous, name, STEM_BYTES) != 0 ? previous : last;
        previous = name;
    }
    last = last != NULL ? last : previous;
    sweep->last.text[0] = '\0';
    if (listing.is_partial && last != NULL) {
        sweep->last = object_name("%s", last);
        sweep->page.length = (size_t)(last - (const char *)sweep->page.data) + strlen(last) + 1;
    }
    return status;
}

static void keep_page_from(struct sweep *sweep, const char *name)
{
    size_t handled =
        name != NULL ? (size_t)(name - (const char *)sweep->page.data) : sweep->page.length;
    sweep->page.length -= handled;
    if (name != NULL) {
        memmove(sweep->page.data, name, sweep->page.length);
    }
    sweep->is_complete = sweep->page.length == 0 && sweep->last.text[0] == '\0';
}

enum status sweep_run(struct object_store *store, struct sweep *sweep, struct store_error *error)
{
    const char *folder = sweep->folder.text;
    struct reference_index references = {0};
    struct buffer candidates = {0};
    struct buffer ids = {0};
    assert(!sweep->is_complete && sweep->max_writes > 0);
    sweep->writes = 0;
    sweep->removals = 0;
    enum status status = sweep->page.length == 0 ? list_page(store, sweep, error) : STATUS_OK;
    find_candidates(sweep, &candidates);
    const struct entry *entries = (const void *)candidates.data;
    size_t count = candidates.length / sizeof *entries;
    for (size_t i = 0; i < count; i++) {
        buffer_append(&ids, &entries[i].id, sizeof entries[i].id);
    }
    if (status == STATUS_OK && count > 0) {
        status = reference_index_load(store, folder, &ids, &references, error);
    }
    size_t end = 0;
    while (end < count && status == STATUS_OK && sweep->writes < sweep->max_writes) {
        const struct entry *first = &entries[end];
        while (end < count && memcmp(entries[end].name, first->name, STEM_BYTES) == 0) {
            end++;
        }
        status =
            sweep_segment(store, sweep, first, (size_t)(entries + end - first),
                          first->is_live || reference_index_has(&references, first->id), error);
    }
    keep_page_from(sweep, end < count ? entries[end].name : NULL);
    reference_index_free(&references);
    buffer_free(&ids);
    buffer_free(&candidates);
    return status;
}

void sweep_free(struct sweep *sweep)
{
    buffer_free(&sweep->live);
    buffer_free(&sweep->page);
    buffer_free(&sweep->bookmark);
}
