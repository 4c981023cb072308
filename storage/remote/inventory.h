/* The segments that a partition's folder really has, from one listing. */
#ifndef OTTLA_STORAGE_REMOTE_INVENTORY_H
#define OTTLA_STORAGE_REMOTE_INVENTORY_H

#include "storage/remote/remote_segment.h"

/* The suffix of an object beside a segment, which says that a verification found it corrupt. */
#define INVENTORY_CORRUPT "corrupt"

struct stored_segment {
    struct remote_segment segment; /* only base_offset, writer_epoch and id */
    bool has_log;
    bool has_index;
    bool is_corrupt;
    int64_t unused_ms; /* when a sweep marked it as unused; 0: never */
};

/* Start it zeroed. Sorted by base offset. */
struct inventory {
    struct stored_segment *items;
    size_t count;
};

/* Replaces the inventory with the segments among these names. */
void inventory_parse(struct inventory *inventory, const struct buffer *names);

/* The same from the store. */
MUST_USE enum status inventory_read(struct object_store *store, const char *folder,
                                    struct inventory *inventory, struct store_error *error);

/* The index of the first segment whose base offset is not below `offset`. */
size_t inventory_seek(const struct inventory *inventory, int64_t offset);

/* Null if the folder has no object of the segment. */
const struct stored_segment *inventory_find(const struct inventory *inventory,
                                            const struct remote_segment *segment);

/* Whether it has both objects, and is not known to be corrupt. False for null. */
bool stored_segment_is_whole(const struct stored_segment *stored);

/* Empties it. */
void inventory_free(struct inventory *inventory);

/* Whether a read with this result shows that an object below `folder` is missing or corrupt. It
 * does not if its cluster's whole folder is absent, as in a directory that is not mounted. */
bool object_is_lost(struct object_store *store, const char *folder, enum status status);

#endif
