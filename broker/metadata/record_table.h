/* A sorted set of decoded metadata records of one type. A table is reference-counted, and immutable
 * once it is shared: a change then copies the list, but not the records. Null is an empty table. */
#ifndef OTTLA_BROKER_METADATA_RECORD_TABLE_H
#define OTTLA_BROKER_METADATA_RECORD_TABLE_H

#include <stddef.h>

#include "broker/metadata/metadata_record.h"

struct record_table;

struct record_order {
    const struct message_type *type;
    /* Orders two records by their keys, as strcmp does. */
    int (*compare)(const void *record, const void *other);
};

/* Both are safe from every thread. */
struct record_table *record_table_ref(struct record_table *table);
void record_table_unref(struct record_table *table);

/* A record is borrowed: it is valid until the table is changed or released. */
size_t record_table_count(const struct record_table *table);
const void *record_table_at(const struct record_table *table, size_t index);

/* The index of the first record that is not before `key`, a record whose key fields are set. */
size_t record_table_lower_bound(const struct record_table *table, const void *key);

/* The record with that key, or null. */
const void *record_table_find(const struct record_table *table, const void *key);

/* Adds a copy of the record, in place of one with the same key. */
void record_table_put(struct record_table **table, const struct record_order *order,
                      const void *record);

/* Removes the record with that key, if there is one. `key` may be that record. */
void record_table_remove(struct record_table **table, const void *key);

/* Append one record, or all in order. */
void record_table_snapshot_one(const struct record_table *table, size_t index,
                               struct record_list *records);
void record_table_snapshot(const struct record_table *table, struct record_list *records);

#endif
