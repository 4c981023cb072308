/* Encoded records: the latest value of each key, and single values that are kept in memory. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_RECORD_MAP_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_RECORD_MAP_H

#include <uthash.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/view.h"
#include "protocol/descriptor.h"

struct mapped_record {
    UT_hash_handle hh;
    struct view key;
    struct view value; /* null: a tombstone */
};

/* In the order of the keys' last changes. Zeroed: empty. */
struct record_map {
    struct mapped_record *records;
    size_t bytes;
};

/* Copies the record into the map. */
void record_map_put(struct record_map *map, struct view key, struct view value);

/* The key's record, or null. */
struct mapped_record *record_map_find(const struct record_map *map, struct view key);

/* Removes one record, or all. */
void record_map_remove(struct record_map *map, struct mapped_record *record);
void record_map_free(struct record_map *map);

/* Moves a record to the end of another map, in place of one with the same key. */
void record_map_move(struct record_map *from, struct mapped_record *record, struct record_map *to);

/* A value's bytes and the memory of its decoded form. Zeroed: none. */
struct kept_value {
    struct view bytes;
    struct arena arena;
    size_t arena_bytes; /* as counted */
};

/* Replaces the value with a copy of `bytes`. */
void kept_value_set(struct kept_value *kept, struct view bytes);
void kept_value_free(struct kept_value *kept);

/* Counts the memory of the decoded form. */
void kept_value_decoded(struct kept_value *kept);

/* Appends version 0 of a value, after its version number. */
void record_value_encode(struct buffer *buffer, const struct message_type *type,
                         const void *message);

/* Whether this build can decode the value. */
bool record_value_is_readable(const struct message_type *type, struct view value);

/* Decodes a readable value. */
void record_value_decode(const struct message_type *type, struct view value, struct arena *arena,
                         void *message);

/* Starts an arena for data whose size is bounded elsewhere; it is never full. */
void arena_init_unbounded(struct arena *arena);

/* Zeroed elements from such an arena. A negative count gives none. */
void *arena_take_unbounded(struct arena *arena, int64_t count, size_t size);

#endif
