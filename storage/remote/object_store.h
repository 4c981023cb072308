/* An object store: named, immutable byte strings below one URL. All calls block, and may run on
 * several threads at once.
 *
 * A name is relative to the URL, and a folder is a name that is empty or ends in a slash. A failed
 * write or removal may still take effect later. */
#ifndef OTTLA_STORAGE_REMOTE_OBJECT_STORE_H
#define OTTLA_STORAGE_REMOTE_OBJECT_STORE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "base/buffer.h"
#include "base/status.h"

enum { OBJECT_NAME_BYTES = 400, OBJECT_LISTING_MAX_BYTES = 256 * 1024 * 1024 };

struct object_name {
    char text[OBJECT_NAME_BYTES];
};

/* The reason of a failure, for a log line. It holds no secret. */
struct store_error {
    char text[768];
};

struct object_range {
    uint64_t position;
    size_t length;
    bool is_whole; /* the whole object, which has at most `length` bytes */
};

/* A request for a folder's objects and subfolders, relative to it. Set the first six fields. */
struct object_listing {
    struct buffer *names; /* gets them in no order, each with a final zero byte */
    const char *after;    /* only names above this one; null: all */
    const char *before;   /* likewise, below */
    size_t max_names;     /* the lowest so many; 0: all. The buffer must be empty, and is sorted */
    struct buffer *bookmark; /* null, or the store's own, kept between parts with rising `after` */
    bool is_tail; /* few names follow `after`, so short pages let the bookmark keep up with it */

    bool is_partial; /* there may be higher ones */
    size_t count;
    struct object_name cut; /* the lowest name that was left out for max_names */
};

/* Implementations embed it. Callers use the functions below. */
struct object_store {
    enum status (*put)(struct object_store *store, const char *name, struct view bytes,
                       struct store_error *error);
    enum status (*get)(struct object_store *store, const char *name, struct object_range range,
                       struct buffer *out, struct store_error *error);
    enum status (*list)(struct object_store *store, const char *folder,
                        struct object_listing *listing, struct store_error *error);
    enum status (*remove)(struct object_store *store, const char *name, struct store_error *error);
    void (*close)(struct object_store *store);
    atomic_bool is_cancelled; /* running and later calls fail soon */
    /* The cluster's folder, once its marker was seen; else null. A directory without that marker
     * may be unmounted: writes in it fail, as do listings of a missing folder in or above it. */
    const char *_Atomic home;
};

/* Formats a name. One that does not fit becomes an invalid name. */
struct object_name object_name(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Whether it has only A-Za-z0-9._-/ and no empty, "." or ".." component. */
bool object_name_is_valid(const char *name);

/* Sets the text, with control characters replaced, and returns `status`. */
enum status store_fail(struct store_error *error, enum status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Stores the object durably and atomically. */
MUST_USE enum status object_put(struct object_store *store, const char *name, struct view bytes,
                                struct store_error *error);

/* Reads into an empty buffer, which the caller frees in any case. STATUS_NOT_FOUND: no such object.
 * STATUS_CORRUPT: it does not have the range. */
MUST_USE enum status object_get(struct object_store *store, const char *name,
                                struct object_range range, struct buffer *out,
                                struct store_error *error);

/* Fills the listing. */
MUST_USE enum status object_list_part(struct object_store *store, const char *folder,
                                      struct object_listing *listing, struct store_error *error);

/* Appends all names of the folder. */
MUST_USE enum status object_list(struct object_store *store, const char *folder,
                                 struct buffer *names, struct store_error *error);

/* For implementations: offers an entry, in any order. One that lists in order may set is_partial
 * and stop when the listing has max_names. */
void object_listing_add(struct object_listing *listing, const char *name);

/* The entry after `previous`, or the first for null. Null at the end. */
const char *object_listing_next(const struct buffer *names, const char *previous);

#define EACH_OBJECT(name, names) \
    for (const char *(name) = NULL; ((name) = object_listing_next(names, name)) != NULL;)

/* Removes an object or an empty folder; a missing one is no failure. */
MUST_USE enum status object_remove(struct object_store *store, const char *name,
                                   struct store_error *error);

/* The store in a directory. The first write creates it. */
struct object_store *directory_store_new(const char *path);

#endif
