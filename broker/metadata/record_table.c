/* An entry is one allocation: its header, the decoded record, and the encoded bytes that the record
 * points into. Only a record with arrays also uses the entry's arena.
 *
 * A table is a list of chunks of entries, which tables share. A change copies the list and one
 * chunk: a few hundred pointers in a table of 100,000 records. */
#include "broker/metadata/record_table.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/sorted.h"
#include "protocol/codec.h"

struct entry {
    atomic_uint references;
    struct arena arena;
    max_align_t record[];
};

enum { CHUNK_ENTRIES = 256 };

/* Never empty. Immutable while it is shared. */
struct chunk {
    atomic_uint references;
    size_t count;
    struct entry *entries[CHUNK_ENTRIES];
};

struct slot {
    struct chunk *chunk;
    size_t first; /* the index of its first entry in the table */
};

struct record_table {
    atomic_uint references;
    const struct record_order *order;
    struct slot *slots;
    size_t slot_count;
    size_t count;
};

static struct entry *entry_new(const struct message_type *type, const void *record)
{
    struct buffer bytes = {0};
    enum status status = message_encode_to(type, type->last_version, record, &bytes);
    assert(status == STATUS_OK);
    struct entry *entry = memory_new(sizeof *entry + type->body->size_bytes + bytes.length);
    uint8_t *copy = (uint8_t *)entry->record + type->body->size_bytes;
    memcpy(copy, bytes.data, bytes.length);
    atomic_init(&entry->references, 1);
    arena_init(&entry->arena, SIZE_MAX / 2);
    status = message_decode_whole(type, type->last_version, (struct view){copy, bytes.length},
                                  &entry->arena, entry->record);
    assert(status == STATUS_OK);
    buffer_free(&bytes);
    return entry;
}

static void entry_unref(struct entry *entry)
{
    unsigned before = atomic_fetch_sub_explicit(&entry->references, 1, memory_order_acq_rel);
    assert(before > 0);
    if (before == 1) {
        arena_free(&entry->arena);
        free(entry);
    }
}

/* A new chunk with references to a range of another's entries. */
static struct chunk *chunk_copy(const struct chunk *from, size_t first, size_t end)
{
    struct chunk *chunk = memory_new_zero(1, sizeof *chunk);
    atomic_init(&chunk->references, 1);
    for (size_t i = first; i < end; i++) {
        atomic_fetch_add_explicit(&from->entries[i]->references, 1, memory_order_relaxed);
        chunk->entries[chunk->count++] = from->entries[i];
    }
    return chunk;
}

static void chunk_unref(struct chunk *chunk)
{
    if (atomic_fetch_sub_explicit(&chunk->references, 1, memory_order_acq_rel) == 1) {
        for (size_t i = 0; i < chunk->count; i++) {
            entry_unref(chunk->entries[i]);
        }
        free(chunk);
    }
}

/* The last slot that begins at or before the index. */
static size_t slot_of(const struct record_table *table, size_t index)
{
    assert(table->slot_count > 0);
    return LOWER_BOUND(i, table->slot_count - 1, table->slots[i + 1].first <= index);
}

struct record_table *record_table_ref(struct record_table *table)
{
    if (table != NULL) {
        unsigned before = atomic_fetch_add_explicit(&table->references, 1, memory_order_relaxed);
        assert(before > 0);
    }
    return table;
}

void record_table_unref(struct record_table *table)
{
    if (table == NULL ||
        atomic_fetch_sub_explicit(&table->references, 1, memory_order_acq_rel) > 1) {
        return;
    }
    for (size_t i = 0; i < table->slot_count; i++) {
        chunk_unref(table->slots[i].chunk);
    }
    free(table->slots);
    free(table);
}

size_t record_table_count(const struct record_table *table)
{
    return table != NULL ? table->count : 0;
}

const void *record_table_at(const struct record_table *table, size_t index)
{
    assert(table != NULL && index < table->count);
    const struct slot *slot = &table->slots[slot_of(table, index)];
    return slot->chunk->entries[index - slot->first]->record;
}

size_t record_table_lower_bound(const struct record_table *table, const void *key)
{
    return LOWER_BOUND(i, record_table_count(table),
                       table->order->compare(record_table_at(table, i), key) < 0);
}

static bool has_key_at(const struct record_table *table, size_t index, const void *key)
{
    return index < record_table_count(table) &&
           table->order->compare(record_table_at(table, index), key) == 0;
}

const void *record_table_find(const struct record_table *table, const void *key)
{
    size_t index = record_table_lower_bound(table, key);
    return has_key_at(table, index, key) ? record_table_at(table, index) : NULL;
}

/* The same records in a table that is not shared. */
static struct record_table *make_writable(struct record_table *table,
                                          const struct record_order *order)
{
    assert(table == NULL || table->order == order);
    if (table != NULL && atomic_load_explicit(&table->references, memory_order_acquire) == 1) {
        return table;
    }
    struct record_table *copy = memory_new_zero(1, sizeof *copy);
    atomic_init(&copy->references, 1);
    copy->order = order;
    copy->count = record_table_count(table);
    copy->slot_count = table != NULL ? table->slot_count : 0;
    copy->slots = memory_new_zero(copy->slot_count + 1, sizeof *copy->slots);
    for (size_t i = 0; i < copy->slot_count; i++) {
        copy->slots[i] = table->slots[i];
        atomic_fetch_add_explicit(&copy->slots[i].chunk->references, 1, memory_order_relaxed);
    }
    record_table_unref(table);
    return copy;
}

/* Gives the slot a chunk of its own, with the first `count` of its entries. */
static struct chunk *own_chunk(struct slot *slot, size_t count)
{
    struct chunk *old = slot->chunk;
    if (count < old->count || atomic_load_explicit(&old->references, memory_order_acquire) > 1) {
        slot->chunk = chunk_copy(old, 0, count);
        chunk_unref(old);
    }
    return slot->chunk;
}

static void insert_slot(struct record_table *table, size_t at, struct slot slot)
{
    table->slots = memory_resize(table->slots, table->slot_count + 1, sizeof slot);
    memmove(&table->slots[at + 1], &table->slots[at], (table->slot_count++ - at) * sizeof slot);
    table->slots[at] = slot;
}

static void insert_entry(struct record_table *table, size_t index, struct entry *entry)
{
    assert(table != NULL && index <= table->count);
    if (table->slot_count == 0) {
        insert_slot(table, 0, (struct slot){chunk_copy(NULL, 0, 0), 0});
    }
    size_t at = slot_of(table, index);
    if (table->slots[at].chunk->count == CHUNK_ENTRIES) {
        struct slot upper = {chunk_copy(table->slots[at].chunk, CHUNK_ENTRIES / 2, CHUNK_ENTRIES),
                             table->slots[at].first + CHUNK_ENTRIES / 2};
        own_chunk(&table->slots[at], CHUNK_ENTRIES / 2);
        insert_slot(table, at + 1, upper);
        at = slot_of(table, index);
    }
    struct chunk *chunk = own_chunk(&table->slots[at], table->slots[at].chunk->count);
    size_t place = index - table->slots[at].first;
    memmove((void *)&chunk->entries[place + 1], (void *)&chunk->entries[place],
            (chunk->count++ - place) * sizeof(struct entry *));
    chunk->entries[place] = entry;
    table->count++;
    for (size_t i = at + 1; i < table->slot_count; i++) {
        table->slots[i].first++;
    }
}

static void remove_entry(struct record_table *table, size_t index)
{
    assert(table != NULL && index < table->count);
    size_t at = slot_of(table, index);
    struct chunk *chunk = own_chunk(&table->slots[at], table->slots[at].chunk->count);
    size_t place = index - table->slots[at].first;
    entry_unref(chunk->entries[place]);
    memmove((void *)&chunk->entries[place], (void *)&chunk->entries[place + 1],
            (--chunk->count - place) * sizeof(struct entry *));
    table->count--;
    for (size_t i = at + 1; i < table->slot_count; i++) {
        table->slots[i].first--;
    }
    if (chunk->count == 0) {
        chunk_unref(chunk);
        memmove(&table->slots[at], &table->slots[at + 1],
                (--table->slot_count - at) * sizeof *table->slots);
    }
}

void record_table_put(struct record_table **table, const struct record_order *order,
                      const void *record)
{
    assert(order->type->kind == MESSAGE_RECORD && order->compare != NULL);
    struct entry *entry = entry_new(order->type, record);
    *table = make_writable(*table, order);
    size_t index = record_table_lower_bound(*table, entry->record);
    if (has_key_at(*table, index, entry->record)) {
        remove_entry(*table, index);
    }
    insert_entry(*table, index, entry);
}

void record_table_remove(struct record_table **table, const void *key)
{
    size_t index = record_table_lower_bound(*table, key);
    if (has_key_at(*table, index, key)) {
        *table = make_writable(*table, (*table)->order);
        remove_entry(*table, index);
    }
}

void record_table_snapshot_one(const struct record_table *table, size_t index,
                               struct record_list *records)
{
    const struct message_type *type = table->order->type;
    record_list_add(records, type, type->last_version, record_table_at(table, index));
}

void record_table_snapshot(const struct record_table *table, struct record_list *records)
{
    for (size_t i = 0; i < record_table_count(table); i++) {
        record_table_snapshot_one(table, i, records);
    }
}
