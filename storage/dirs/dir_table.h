/* The directory table: which data directory holds the replica of each partition group.
 *
 * It is a file in the metadata directory of a node that has, or has had, several directories. It
 * alone decides: data of a partition group in any other directory is stray. A partition group
 * without an entry belongs to directory 0. After dir_table_bind, any thread may use the table. */
#ifndef OTTLA_STORAGE_DIRS_DIR_TABLE_H
#define OTTLA_STORAGE_DIRS_DIR_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "base/uuid.h"

#define DIR_TABLE_NAME "replica.dirs"

enum { DIR_TABLE_MAX_DIRS = 128, DIR_NONE = -1 };

struct dir_hints;
struct dir_table;

struct dir_name {
    struct uuid id; /* zero: unknown */
    char *path;
};

struct dir_entry {
    int dir;
    int target;      /* of a pending move, or DIR_NONE */
    bool is_rebuilt; /* an earlier replica, with its votes, was lost with its directory */
};

/* Reads the table; without a file it is empty. A failure is logged. Blocks. */
MUST_USE enum status dir_table_read(const char *directory, struct dir_table **table);

/* Null is allowed. */
void dir_table_free(struct dir_table *table);

/* The preferred directories of future replicas, which live as long as the table. */
struct dir_hints *dir_table_hints(struct dir_table *table);

/* The directories that the entries refer to. Valid until dir_table_bind. */
const struct dir_name *dir_table_dirs(const struct dir_table *table, int *count);

/* The index of the directory with this id, or DIR_NONE. */
int dir_table_find_dir(const struct dir_table *table, struct uuid id);

/* Renumbers the entries for this list, which must have every directory that holds a replica. */
void dir_table_bind(struct dir_table *table, const struct dir_name *dirs, int count);

/* Whether the partition group has an entry. If not, or if `table` is null, `entry` is the default.
 */
bool dir_table_get(struct dir_table *table, uint64_t group, struct dir_entry *entry);

/* Adds or replaces an entry, in memory. */
void dir_table_set(struct dir_table *table, uint64_t group, struct dir_entry entry);

/* Removes an entry, in memory. `table` may be null. */
void dir_table_remove(struct dir_table *table, uint64_t group);

/* Removes the entries that were read from the file and have not been set since. */
void dir_table_prune(struct dir_table *table);

/* The number of partition groups in a directory. */
size_t dir_table_count(struct dir_table *table, int dir);

/* Whether the file has the directory of this entry. */
bool dir_table_is_durable(struct dir_table *table, uint64_t group);

/* Makes all earlier changes durable. Blocks. */
MUST_USE enum status dir_table_save(struct dir_table *table);

#endif
