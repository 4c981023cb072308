/* The checks that all stores share. Names may come from stored objects, so none is trusted. */
#include "storage/remote/object_store.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct object_name object_name(const char *format, ...)
{
    struct object_name name;
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(name.text, sizeof name.text, format, arguments);
    va_end(arguments);
    assert(length >= 0);
    if ((size_t)length >= sizeof name.text) {
        name.text[0] = '?';
    }
    return name;
}

bool object_name_is_valid(const char *name)
{
    assert(name != NULL);
    for (const char *at = name; *at != '\0';) {
        size_t length = strspn(at, NAME_CHARACTERS);
        if (length <= 2 && strspn(at, ".") == length) {
            return false;
        }
        at += length + (at[length] == '/');
    }
    return strlen(name) < OBJECT_NAME_BYTES;
}

enum status store_fail(struct store_error *error, enum status status, const char *format, ...)
{
    struct store_error made; /* the arguments may include the old text */
    va_list arguments;
    assert(status != STATUS_OK);
    va_start(arguments, format);
    vsnprintf(made.text, sizeof made.text, format, arguments);
    va_end(arguments);
    for (char *at = made.text; *at != '\0'; at++) {
        *at = (unsigned char)*at < ' ' ? ' ' : *at;
    }
    *error = made;
    return status;
}

static enum status admit(const struct object_store *store, const char *name,
                         struct store_error *error)
{
    assert(store != NULL && error != NULL);
    if (atomic_load(&store->is_cancelled)) {
        return store_fail(error, STATUS_CLOSED, "the node is shutting down");
    }
    return object_name_is_valid(name) ? STATUS_OK
                                      : store_fail(error, STATUS_INVALID, "invalid object name");
}

static enum status explain(enum status status, const char *verb, const char *name,
                           struct store_error *error)
{
    return status == STATUS_OK
               ? status
               : store_fail(error, status, "cannot %s %s: %s", verb, name, error->text);
}

enum status object_put(struct object_store *store, const char *name, struct view bytes,
                       struct store_error *error)
{
    assert(bytes.length > 0);
    enum status status = admit(store, name, error);
    status = status == STATUS_OK ? store->put(store, name, bytes, error) : status;
    return explain(status, "write", name, error);
}

enum status object_get(struct object_store *store, const char *name, struct object_range range,
                       struct buffer *out, struct store_error *error)
{
    assert(out->length == 0);
    assert(range.length > 0 && (!range.is_whole || range.position == 0));
    enum status status = admit(store, name, error);
    status = status == STATUS_OK ? store->get(store, name, range, out, error) : status;
    if (status == STATUS_OK && !range.is_whole && out->length != range.length) {
        status = store_fail(error, STATUS_CORRUPT, "the object is truncated");
    }
    return explain(status, "read", name, error);
}

static int by_name(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

static void keep_lowest(struct object_listing *listing)
{
    const char **sorted = memory_new((listing->count + 1) * sizeof *sorted);
    struct buffer kept = {0};
    size_t count = 0;
    EACH_OBJECT(name, listing->names) {
        sorted[count++] = name;
    }
    qsort((void *)sorted, count, sizeof *sorted, by_name);
    if (count > listing->max_names) {
        count = listing->max_names;
        listing->cut = object_name("%s", sorted[count]);
        listing->is_partial = true;
    }
    for (size_t i = 0; i < count; i++) {
        buffer_append(&kept, sorted[i], strlen(sorted[i]) + 1);
    }
    free((void *)sorted);
    buffer_free(listing->names);
    *listing->names = kept;
    listing->count = count;
}

enum status object_list_part(struct object_store *store, const char *folder,
                             struct object_listing *listing, struct store_error *error)
{
    assert(listing->max_names == 0 || listing->names->length == 0);
    enum status status = admit(store, folder, error);
    status = status == STATUS_OK ? store->list(store, folder, listing, error) : status;
    if (status == STATUS_OK && listing->names->length > OBJECT_LISTING_MAX_BYTES) {
        status = store_fail(error, STATUS_LIMIT, "its names take more than 256 MiB");
    }
    if (listing->max_names > 0) {
        keep_lowest(listing);
    }
    return explain(status, "list", folder, error);
}

enum status object_list(struct object_store *store, const char *folder, struct buffer *names,
                        struct store_error *error)
{
    return object_list_part(store, folder, &(struct object_listing){names}, error);
}

void object_listing_add(struct object_listing *listing, const char *name)
{
    if (name[0] == '\0' || !object_name_is_valid(name) ||
        (listing->after != NULL && strcmp(name, listing->after) <= 0) ||
        (listing->before != NULL && strcmp(name, listing->before) >= 0) ||
        (listing->cut.text[0] != '\0' && strcmp(name, listing->cut.text) >= 0)) {
        return;
    }
    buffer_append(listing->names, name, strlen(name) + 1);
    if (++listing->count == 2 * listing->max_names) {
        keep_lowest(listing);
    }
}

const char *object_listing_next(const struct buffer *names, const char *previous)
{
    const char *first = (const char *)names->data;
    size_t at = previous == NULL ? 0 : (size_t)(previous - first) + strlen(previous) + 1;
    assert(at <= names->length);
    return at < names->length ? first + at : NULL;
}

enum status object_remove(struct object_store *store, const char *name, struct store_error *error)
{
    assert(name[0] != '\0');
    enum status status = admit(store, name, error);
    status = status == STATUS_OK ? store->remove(store, name, error) : status;
    return explain(status == STATUS_NOT_FOUND ? STATUS_OK : status, "remove", name, error);
}
