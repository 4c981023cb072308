/* 256 tables with linear probing, chosen by the hash. Each grows by itself, so that growing never
 * needs the memory of two whole maps. */
#include "storage/compaction/offset_map.h"

#include <assert.h>
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/memory.h"

enum { TABLE_COUNT = 256, FIRST_SLOTS = 16, MAX_SLOTS = 1 << 24 };

/* Below the limit a table grows at this load, where probing is still short. */
static const double GROWTH_LOAD = 0.7;

struct slot {
    uint64_t high;
    uint32_t low;
    uint32_t offset; /* relative to the base, plus 1; 0: the slot is free */
};

struct table {
    struct slot *slots;
    uint32_t capacity;
    uint32_t count;
    uint32_t max_count;
};

struct offset_map {
    int64_t base_offset;
    uint64_t seed;
    double load_factor;
    uint32_t max_capacity; /* of one table */
    struct table tables[TABLE_COUNT];
};

_Static_assert(sizeof(struct slot) * TABLE_COUNT * FIRST_SLOTS == OFFSET_MAP_MIN_BYTES, "minimum");

static uint32_t home_of(const struct table *table, uint64_t high)
{
    return (uint32_t)(((high >> 32) * table->capacity) >> 32);
}

/* The key's slot, or the free one where it belongs. */
static struct slot *find(const struct table *table, struct key_hash hash)
{
    uint32_t at = home_of(table, hash.high);
    struct slot *slot = &table->slots[at];
    while (slot->offset != 0 && (slot->high != hash.high || slot->low != hash.low)) {
        at = at + 1 == table->capacity ? 0 : at + 1;
        slot = &table->slots[at];
    }
    return slot;
}

static void resize(const struct offset_map *map, struct table *table, uint32_t capacity)
{
    struct table old = *table;
    bool is_last = capacity == map->max_capacity;
    double load = is_last || map->load_factor < GROWTH_LOAD ? map->load_factor : GROWTH_LOAD;
    table->slots = memory_new_zero(capacity, sizeof *table->slots);
    table->capacity = capacity;
    table->max_count = (uint32_t)(capacity * load);
    assert(table->max_count > 0 && table->max_count < capacity);
    for (uint32_t i = 0; i < old.capacity; i++) {
        const struct slot *slot = &old.slots[i];
        if (slot->offset != 0) {
            *find(table, (struct key_hash){slot->high, slot->low}) = *slot;
        }
    }
    free(old.slots);
}

struct offset_map *offset_map_new(int64_t base_offset, size_t max_bytes, double load_factor,
                                  uint64_t seed)
{
    struct offset_map *map = memory_new_zero(1, sizeof *map);
    size_t slots = max_bytes / sizeof(struct slot) / TABLE_COUNT;
    slots = slots < FIRST_SLOTS ? FIRST_SLOTS : slots;
    map->max_capacity = (uint32_t)(slots > MAX_SLOTS ? MAX_SLOTS : slots);
    map->base_offset = base_offset;
    map->seed = seed;
    map->load_factor = load_factor < 0.1 ? 0.1 : load_factor < 0.9 ? load_factor : 0.9;
    for (size_t i = 0; i < TABLE_COUNT; i++) {
        resize(map, &map->tables[i], FIRST_SLOTS);
    }
    return map;
}

void offset_map_free(struct offset_map *map)
{
    for (size_t i = 0; map != NULL && i < TABLE_COUNT; i++) {
        free(map->tables[i].slots);
    }
    free(map);
}

struct key_hash offset_map_hash(const struct offset_map *map, struct view key)
{
    assert(key.data != NULL);
    XXH128_hash_t full = XXH3_128bits_withSeed(key.data, key.length, map->seed);
    struct key_hash hash = {full.high64, (uint32_t)full.low64};
    const struct table *table = &map->tables[hash.high % TABLE_COUNT];
    __builtin_prefetch(&table->slots[home_of(table, hash.high)]);
    return hash;
}

struct key_hash offset_map_hash_pieces(const struct offset_map *map,
                                       bool (*next)(void *context, struct view *piece),
                                       void *context)
{
    XXH3_state_t state;
    struct view piece;
    XXH3_INITSTATE(&state);
    XXH3_128bits_reset_withSeed(&state, map->seed);
    while (next(context, &piece)) {
        XXH3_128bits_update(&state, piece.data, piece.length);
    }
    XXH128_hash_t full = XXH3_128bits_digest(&state);
    return (struct key_hash){full.high64, (uint32_t)full.low64};
}

bool offset_map_put(struct offset_map *map, struct key_hash hash, int64_t offset)
{
    assert(offset >= map->base_offset && offset - map->base_offset < OFFSET_MAP_MAX_SPAN);
    struct table *table = &map->tables[hash.high % TABLE_COUNT];
    struct slot *slot = find(table, hash);
    if (slot->offset == 0 && table->count >= table->max_count) {
        if (table->capacity == map->max_capacity) {
            return false;
        }
        uint32_t doubled = table->capacity * 2;
        resize(map, table, doubled < map->max_capacity ? doubled : map->max_capacity);
        slot = find(table, hash);
    }
    table->count += slot->offset == 0 ? 1 : 0;
    *slot = (struct slot){hash.high, hash.low, (uint32_t)(offset - map->base_offset + 1)};
    return true;
}

int64_t offset_map_get(const struct offset_map *map, struct key_hash hash)
{
    const struct slot *slot = find(&map->tables[hash.high % TABLE_COUNT], hash);
    return slot->offset == 0 ? -1 : map->base_offset + slot->offset - 1;
}

size_t offset_map_bytes(const struct offset_map *map)
{
    size_t slots = 0;
    for (size_t i = 0; i < TABLE_COUNT; i++) {
        slots += map->tables[i].capacity;
    }
    return slots * sizeof(struct slot);
}
