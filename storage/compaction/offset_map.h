/* The cleaner's map from a record key to the key's latest offset. Keys are represented by a 96-bit
 * hash, so an entry takes 16 bytes. The map starts small and grows up to a limit. */
#ifndef OTTLA_STORAGE_COMPACTION_OFFSET_MAP_H
#define OTTLA_STORAGE_COMPACTION_OFFSET_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/view.h"

struct offset_map;

struct key_hash {
    uint64_t high;
    uint32_t low;
};

enum { OFFSET_MAP_MIN_BYTES = 64 * 1024 };

/* Offsets must be at least `base_offset` and less than this above it. */
#define OFFSET_MAP_MAX_SPAN ((int64_t)UINT32_MAX - 1)

/* A limit below OFFSET_MAP_MIN_BYTES is raised to it. The load factor is kept within 0.1 to 0.9. */
struct offset_map *offset_map_new(int64_t base_offset, size_t max_bytes, double load_factor,
                                  uint64_t seed);

/* Null is allowed. */
void offset_map_free(struct offset_map *map);

/* Hashes a key, and starts loading its slot into the CPU cache. */
struct key_hash offset_map_hash(const struct offset_map *map, struct view key);

/* The same hash for a key that arrives in pieces. `next` returns false after the last one. */
struct key_hash offset_map_hash_pieces(const struct offset_map *map,
                                       bool (*next)(void *context, struct view *piece),
                                       void *context);

/* False if the key is new and the map is full. An empty map takes any key. */
bool offset_map_put(struct offset_map *map, struct key_hash hash, int64_t offset);

/* -1 if the key is unknown. */
int64_t offset_map_get(const struct offset_map *map, struct key_hash hash);

/* The memory of the slots. */
size_t offset_map_bytes(const struct offset_map *map);

#endif
