/* An entry is one allocation: its header, the decoded record, and the encoded bytes that the record
 * points into. Only a record with arrays also uses the entry's arena. */
#include "broker/metadata/record_table.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "protocol/codec.h"

struct entry {
    atomic_uint references;
    struct arena arena;
    max_align_t record[];
};

struct record_table {
    atomic_uint references;
    const struct record_order *order;
    struct entry **entries;
    size_t count;
    size_t capacity;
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
    for (size_t i = 0; i < table->count; i++) {
        entry_unref(table->entries[i]);
    }
    free((void *)table->entries);
    free(table);
}

size_t record_table_count(const struct record_table *table)
{
    return table != NULL ? table->count : 0;
}

const void *record_table_at(const struct record_table *table, size_t index)
{
    assert(table != NULL && index < table->count);
    return table->entries[index]->record;
}

size_t record_table_lower_bound(const struct record_table *table, const void *key)
{
    size_t low = 0;
    size_t high = record_table_count(table);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (table->order->compare(table->entries[middle]->record, key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool has_key_at(const struct record_table *table, size_t index, const void *key)
{
    return index < record_table_count(table) &&
           table->order->compare(table->entries[index]->record, key) == 0;
}

const void *record_table_find(const struct record_table *table, const void *key)
{
    size_t index = record_table_lower_bound(table, key);
    return has_key_at(table, index, key) ? table->entries[index]->record : NULL;
}

/* The same records in a table that is not shared and has room for one more. */
static struct record_table *make_writable(struct record_table *table,
                                          const struct record_order *order)
{
    assert(table == NULL || table->order == order);
    if (table != NULL && table->count < table->capacity &&
        atomic_load_explicit(&table->references, memory_order_acquire) == 1) {
        return table;
    }
    struct record_table *copy = memory_new_zero(1, sizeof *copy);
    atomic_init(&copy->references, 1);
    copy->order = order;
    copy->count = record_table_count(table);
    copy->capacity = copy->count + copy->count / 4 + 4;
    copy->entries = (struct entry **)memory_new_zero(copy->capacity, sizeof(struct entry *));
    for (size_t i = 0; i < copy->count; i++) {
        copy->entries[i] = table->entries[i];
        atomic_fetch_add_explicit(&copy->entries[i]->references, 1, memory_order_relaxed);
    }
    record_table_unref(table);
    return copy;
}

void record_table_put(struct record_table **table, const struct record_order *order,
                      const void *record)
{
    assert(order->type->kind == MESSAGE_RECORD && order->compare != NULL);
    struct entry *entry = entry_new(order->type, record);
    struct record_table *own = make_writable(*table, order);
    size_t index = record_table_lower_bound(own, entry->record);
    assert(own->count < own->capacity);
    if (has_key_at(own, index, entry->record)) {
        entry_unref(own->entries[index]);
    } else {
        memmove((void *)&own->entries[index + 1], (void *)&own->entries[index],
                (own->count++ - index) * sizeof(struct entry *));
    }
    own->entries[index] = entry;
    *table = own;
}

void record_table_remove(struct record_table **table, const void *key)
{
    size_t index = record_table_lower_bound(*table, key);
    if (!has_key_at(*table, index, key)) {
        return;
    }
    struct record_table *own = make_writable(*table, (*table)->order);
    entry_unref(own->entries[index]);
    memmove((void *)&own->entries[index], (void *)&own->entries[index + 1],
            (--own->count - index) * sizeof(struct entry *));
    *table = own;
}

void record_table_snapshot(const struct record_table *table, struct record_list *records)
{
    for (size_t i = 0; i < record_table_count(table); i++) {
        const struct message_type *type = table->order->type;
        record_list_add(records, type, type->last_version, table->entries[i]->record);
    }
}
