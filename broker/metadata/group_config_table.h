/* The configs that groups have of their own: a record table of ConfigRecords, sorted by group id
 * and key name, which the metadata image shares with the cluster images. */
#ifndef OTTLA_BROKER_METADATA_GROUP_CONFIG_TABLE_H
#define OTTLA_BROKER_METADATA_GROUP_CONFIG_TABLE_H

#include "broker/config/keys.h"
#include "broker/metadata/record_table.h"
#include "messages/metadata_records.h"

/* Sets or, for a null value, removes a config. STATUS_INVALID for an unknown key or a value that
 * the key cannot have; the table is then unchanged. */
MUST_USE enum status group_config_table_apply(struct record_table **table,
                                              const struct config_record *record);

/* The group's own value, borrowed from the table; the null view if it has none. */
struct view group_config_table_find(const struct record_table *table, struct view group,
                                    enum config_key key);

/* Iterates over the groups that have a config. The cursor starts at 0; false after the last. */
bool group_config_table_next(const struct record_table *table, size_t *cursor, struct view *group);

#endif
