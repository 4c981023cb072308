/* Groups the objects of a listing by their segment. */
#include "storage/remote/inventory.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/sorted.h"
#include "storage/remote/layout.h"

static int by_offset(const void *left, const void *right)
{
    const struct remote_segment *a = &((const struct stored_segment *)left)->segment;
    const struct remote_segment *b = &((const struct stored_segment *)right)->segment;
    if (a->base_offset != b->base_offset) {
        return a->base_offset < b->base_offset ? -1 : 1;
    }
    return (a->id > b->id) - (a->id < b->id);
}

static bool parse_object(const char *name, struct stored_segment *stored)
{
    int64_t epoch;
    *stored = (struct stored_segment){.segment.base_offset = strtoll(name, NULL, 10)};
    if (!remote_segment_parse_name(name, &stored->segment.id, &epoch) || epoch > INT32_MAX ||
        stored->segment.base_offset >= INT64_MAX / 2) {
        return false;
    }
    const char *suffix = strrchr(name, '.') + 1;
    stored->segment.writer_epoch = (int32_t)epoch;
    stored->has_log = strcmp(suffix, "log") == 0;
    stored->has_index = strcmp(suffix, "chunks") == 0;
    stored->is_corrupt = strcmp(suffix, INVENTORY_CORRUPT) == 0;
    if (view_starts_with(view_text(suffix), VIEW_LITERAL(LAYOUT_UNUSED))) {
        stored->unused_ms = strtoll(suffix + strlen(LAYOUT_UNUSED), NULL, 10);
    }
    return stored->unused_ms >= 0;
}

static void merge(struct stored_segment *stored, const struct stored_segment *object)
{
    stored->has_log |= object->has_log;
    stored->has_index |= object->has_index;
    stored->is_corrupt |= object->is_corrupt;
    if (object->unused_ms > 0 &&
        (stored->unused_ms == 0 || object->unused_ms < stored->unused_ms)) {
        stored->unused_ms = object->unused_ms;
    }
}

void inventory_parse(struct inventory *inventory, const struct buffer *names)
{
    size_t count = 0;
    inventory_free(inventory);
    EACH_OBJECT(name, names) {
        count++;
    }
    struct stored_segment *items = memory_new_zero(count + 1, sizeof *items);
    count = 0;
    EACH_OBJECT(name, names) {
        count += parse_object(name, &items[count]);
    }
    qsort(items, count, sizeof *items, by_offset);
    inventory->items = items;
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && by_offset(&items[inventory->count - 1], &items[i]) == 0) {
            merge(&items[inventory->count - 1], &items[i]);
        } else {
            items[inventory->count++] = items[i];
        }
    }
}

enum status inventory_read(struct object_store *store, const char *folder,
                           struct inventory *inventory, struct store_error *error)
{
    struct buffer names = {0};
    enum status status = object_list(store, folder, &names, error);
    inventory_parse(inventory, &names);
    buffer_free(&names);
    return status;
}

size_t inventory_seek(const struct inventory *inventory, int64_t offset)
{
    return LOWER_BOUND(i, inventory->count, inventory->items[i].segment.base_offset < offset);
}

const struct stored_segment *inventory_find(const struct inventory *inventory,
                                            const struct remote_segment *segment)
{
    const struct stored_segment key = {*segment};
    assert(inventory->items != NULL);
    return bsearch(&key, inventory->items, inventory->count, sizeof key, by_offset);
}

bool stored_segment_is_whole(const struct stored_segment *stored)
{
    return stored != NULL && stored->has_log && stored->has_index && !stored->is_corrupt;
}

void inventory_free(struct inventory *inventory)
{
    free(inventory->items);
    *inventory = (struct inventory){0};
}

bool object_is_lost(struct object_store *store, const char *folder, enum status status)
{
    if (status != STATUS_NOT_FOUND) {
        return status == STATUS_CORRUPT;
    }
    const struct object_name cluster =
        object_name("%.*s", (int)strlen(LAYOUT_ROOT) + UUID_TEXT_LENGTH + 1, folder);
    struct buffer names = {0};
    struct store_error error;
    bool is_lost =
        object_list(store, cluster.text, &names, &error) == STATUS_OK && names.length > 0;
    buffer_free(&names);
    return is_lost;
}
