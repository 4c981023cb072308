/* A record map is a hash table of single allocations that hold their key and value. */
#include "broker/coordinator/group/modern/record_map.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "broker/coordinator/common/exchange.h"
#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "protocol/codec.h"

static size_t size_of(const struct mapped_record *record)
{
    return record->key.length + record->value.length + COORDINATOR_RECORD_OVERHEAD_BYTES;
}

struct mapped_record *record_map_find(const struct record_map *map, struct view key)
{
    struct mapped_record *record;
    HASH_FIND(hh, map->records, key.data, key.length, record);
    return record;
}

static void unlink_record(struct record_map *map, struct mapped_record *record)
{
    assert(map->records != NULL && map->bytes >= size_of(record));
    HASH_DEL(map->records, record);
    map->bytes -= size_of(record);
}

void record_map_remove(struct record_map *map, struct mapped_record *record)
{
    unlink_record(map, record);
    state_free(record);
}

static void link_record(struct record_map *map, struct mapped_record *record)
{
    struct mapped_record *old = record_map_find(map, record->key);
    if (old != NULL) {
        record_map_remove(map, old);
    }
    HASH_ADD_KEYPTR(hh, map->records, record->key.data, record->key.length, record);
    map->bytes += size_of(record);
}

void record_map_put(struct record_map *map, struct view key, struct view value)
{
    assert(key.data != NULL);
    struct mapped_record *record = state_new(1, sizeof *record + key.length + value.length);
    uint8_t *bytes = (uint8_t *)(record + 1);
    *record = (struct mapped_record){.key = {bytes, key.length}};
    memcpy(bytes, key.data, key.length);
    if (value.data != NULL) {
        memcpy(bytes + key.length, value.data, value.length);
        record->value = (struct view){bytes + key.length, value.length};
    }
    link_record(map, record);
}

void record_map_move(struct record_map *from, struct mapped_record *record, struct record_map *to)
{
    assert(from != to);
    unlink_record(from, record);
    link_record(to, record);
}

void record_map_free(struct record_map *map)
{
    struct mapped_record *record = map->records;
    HASH_CLEAR(hh, map->records);
    while (record != NULL) {
        struct mapped_record *next = record->hh.next;
        state_free(record);
        record = next;
    }
    map->bytes = 0;
}

void arena_init_unbounded(struct arena *arena)
{
    arena_init(arena, SIZE_MAX / 2);
}

void *arena_take_unbounded(struct arena *arena, int64_t count, size_t size)
{
    void *elements = arena_take(arena, count > 0 ? (size_t)count : 1, size);
    assert(elements != NULL);
    return elements;
}

void kept_value_free(struct kept_value *kept)
{
    coordinator_text_free(&kept->bytes);
    arena_free(&kept->arena);
    state_recount(STATE_GROUPS, &kept->arena_bytes, 0);
}

void kept_value_decoded(struct kept_value *kept)
{
    enum { FIRST_CHUNK_BYTES = 1024 };
    size_t bytes = kept->arena.used_bytes;
    state_recount(STATE_GROUPS, &kept->arena_bytes, bytes > 0 ? bytes + FIRST_CHUNK_BYTES : 0);
}

void kept_value_set(struct kept_value *kept, struct view bytes)
{
    struct view copy = coordinator_text_copy(bytes);
    kept_value_free(kept);
    kept->bytes = copy;
    arena_init_unbounded(&kept->arena);
}

void record_value_encode(struct buffer *buffer, const struct message_type *type,
                         const void *message)
{
    buffer_append_be16(buffer, 0);
    enum status status = message_encode_to(type, 0, message, buffer);
    assert(status == STATUS_OK); /* its strings come from decoded messages */
}

static bool decode(const struct message_type *type, struct view value, struct arena *arena,
                   void *message)
{
    if (value.length < 2 || load_be16(value.data) != 0) {
        return false;
    }
    struct view body = view_slice(value, 2, value.length - 2);
    return message_decode(type, 0, &body, arena, message) == STATUS_OK;
}

bool record_value_is_readable(const struct message_type *type, struct view value)
{
    struct arena arena;
    arena_init_unbounded(&arena);
    bool is_readable =
        decode(type, value, &arena, arena_take_unbounded(&arena, 1, type->body->size_bytes));
    arena_free(&arena);
    return is_readable;
}

void record_value_decode(const struct message_type *type, struct view value, struct arena *arena,
                         void *message)
{
    bool is_readable = decode(type, value, arena, message);
    assert(is_readable);
}
