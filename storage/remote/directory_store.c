/* The object store of a file: URL. An object is a file, which gets its name after it is synced.
 *
 * An unmounted directory looks empty, and the next check of the history may be a task interval
 * away. So once a node has verified the cluster's folder, the store looks for its marker before
 * each write, and before it reports a missing folder in or above it as empty. Only an adoption
 * creates the folder again. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "base/memory.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "storage/remote/layout.h"
#include "storage/remote/object_store.h"

struct directory_store {
    struct object_store base;
    char *path;
};

static void path_of(struct object_store *store, const char *name, char path[FILE_PATH_MAX])
{
    file_path_format(path, "%s/%s", container_of(store, struct directory_store, base)->path, name);
}

static enum status result(enum status status, struct store_error *error)
{
    return status == STATUS_OK ? status : store_fail(error, status, "%s", status_text(status));
}

/* The store's home if the name is in it or is a folder above it, else null. */
static const char *home_of(struct object_store *store, const char *name)
{
    const char *home = store->home;
    if (home == NULL) {
        return NULL;
    }
    size_t length = strlen(name);
    bool is_folder = length == 0 || name[length - 1] == '/';
    bool is_above = is_folder && strncmp(name, home, length) == 0;
    return is_above || strncmp(name, home, strlen(home)) == 0 ? home : NULL;
}

static enum status check_mounted(struct object_store *store, const char *home,
                                 struct store_error *error)
{
    if (home == NULL) {
        return STATUS_OK;
    }
    char path[FILE_PATH_MAX];
    bool exists = false;
    path_of(store, object_name("%s" LAYOUT_MARKER, home).text, path);
    enum status status = file_exists(path, &exists);
    if (status == STATUS_OK && !exists) {
        return store_fail(error, STATUS_IO,
                          "the cluster's " LAYOUT_MARKER " has gone, as after an unmount");
    }
    return result(status, error);
}

/* It never creates the home, so an unmount after the check also fails the write. */
static enum status put(struct object_store *store, const char *name, struct view bytes,
                       struct store_error *error)
{
    char path[FILE_PATH_MAX];
    const char *home = home_of(store, name);
    enum status status = check_mounted(store, home, error);
    if (status != STATUS_OK) {
        return status;
    }
    path_of(store, name, path);
    size_t base_length = home != NULL ? strlen(path) - strlen(name) + strlen(home) : 0;
    char *slash = strrchr(path, '/');
    assert(slash != NULL);
    *slash = '\0';
    status = file_make_path_below(path, base_length);
    *slash = '/';
    return result(status == STATUS_OK ? file_replace(path, bytes, true) : status, error);
}

static enum status get(struct object_store *store, const char *name, struct object_range range,
                       struct buffer *out, struct store_error *error)
{
    char path[FILE_PATH_MAX];
    struct file *file;
    path_of(store, name, path);
    if (range.is_whole) {
        return result(file_read_whole(path, range.length, out), error);
    }
    enum status status = file_open(path, FILE_READ, &file);
    if (status == STATUS_OK) {
        size_t got = 0;
        status =
            file_read(file, range.position, buffer_extend(out, range.length), range.length, &got);
        out->length = got;
        file_unref(file);
    }
    return result(status, error);
}

static bool add_entry(void *context, const char *name, bool is_directory)
{
    struct object_listing *listing = context;
    object_listing_add(listing, object_name("%s%s", name, is_directory ? "/" : "").text);
    return listing->names->length <= OBJECT_LISTING_MAX_BYTES;
}

static enum status list(struct object_store *store, const char *folder,
                        struct object_listing *listing, struct store_error *error)
{
    char path[FILE_PATH_MAX];
    path_of(store, folder, path);
    enum status status = file_list(path, add_entry, listing);
    return status == STATUS_NOT_FOUND ? check_mounted(store, home_of(store, folder), error)
                                      : result(status, error);
}

/* The sync keeps removals in order: a manifest must not return after its objects are gone. */
static enum status remove_entry(struct object_store *store, const char *name,
                                struct store_error *error)
{
    char path[FILE_PATH_MAX];
    path_of(store, name, path);
    enum status status = file_remove(path);
    bool is_folder = path[strlen(path) - 1] == '/';
    return result(status == STATUS_OK && !is_folder ? file_sync_parent(path) : status, error);
}

static void close_store(struct object_store *base)
{
    struct directory_store *store = container_of(base, struct directory_store, base);
    free(store->path);
    free(store);
}

struct object_store *directory_store_new(const char *path)
{
    assert(path[0] != '\0' && strlen(path) < FILE_PATH_MAX / 2);
    struct directory_store *store = memory_new(sizeof *store);
    *store = (struct directory_store){{put, get, list, remove_entry, close_store},
                                      memory_copy_text(path)};
    return &store->base;
}
