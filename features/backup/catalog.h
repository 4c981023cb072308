/* The backups in a store. A backup exists once its summary, NAME.json, does; that is written last
 * and removed first. All functions block. */
#ifndef OTTLA_FEATURES_BACKUP_CATALOG_H
#define OTTLA_FEATURES_BACKUP_CATALOG_H

#include <pthread.h>

#include "base/arena.h"
#include "messages/backups.h"
#include "storage/remote/layout.h"

struct backup_summary {
    struct backup_name name;
    struct uuid store_id; /* of its cluster */
    struct uuid lineage;  /* the same for a cluster and those restored from it */
    int64_t adopted_ms;   /* when that cluster had last adopted its folder; 0: never */
    bool is_scheduled;
    int64_t time_ms;
    int64_t topic_count;
    int64_t size_bytes;
    int64_t uploaded_bytes;
    struct backup_name parent; /* from which that cluster was restored; empty: none, or unknown */
    bool is_partial;
    /* The range of the backups that have the last complete copies of its partial topics. */
    struct backup_name keeps_from;
    struct backup_name keeps_to;
};

/* Oldest first. Free `items`. */
struct backup_summaries {
    struct backup_summary *items;
    size_t count;
    size_t unreadable; /* summaries that are corrupt or of a later version, and left out */
};

/* Summaries never change, so each is read once. */
struct catalog_cache {
    pthread_mutex_t lock;
    struct backup_summaries known;
};

/* The backups of all clusters in the store. */
MUST_USE enum status catalog_list(struct object_store *store, struct catalog_cache *cache,
                                  struct backup_summaries *found, struct store_error *error);

/* Whether both were made by one cluster, with one history. */
bool backup_same_writer(const struct backup_summary *a, const struct backup_summary *b);

/* The topic of that name in a backup, or null. */
struct backup_metadata_topic *backup_find_topic(const struct backup_metadata *metadata,
                                                struct view name);

/* The topic's override of that name, or null. */
struct backup_metadata_config *backup_find_config(const struct backup_metadata_topic *topic,
                                                  struct view name);

/* Reads all fields but the name and the store id. */
bool backup_summary_parse(struct view json, struct backup_summary *summary);

/* Stores the summary, which completes the backup. */
MUST_USE enum status catalog_add(struct object_store *store, const struct backup_summary *summary,
                                 struct store_error *error);

/* Removes the summary and the metadata. A cleanup removes the rest. */
MUST_USE enum status catalog_remove(struct object_store *store,
                                    const struct backup_summary *summary,
                                    struct store_error *error);

/* Stores a backup's metadata. */
MUST_USE enum status catalog_write_metadata(struct object_store *store,
                                            const struct backup_summary *summary,
                                            const struct backup_metadata *metadata,
                                            struct store_error *error);

/* Reads it into the arena. */
MUST_USE enum status catalog_read_metadata(struct object_store *store,
                                           const struct backup_summary *summary,
                                           struct arena *arena, struct backup_metadata *metadata,
                                           struct store_error *error);

/* Writes the bytes of a metadata object to an empty buffer. */
void catalog_encode_metadata(const struct backup_metadata *metadata, struct buffer *out);

/* Reads the description in a tiered topic's folder, which has exactly that topic. */
MUST_USE enum status catalog_read_description(struct object_store *store, const char *folder,
                                              struct arena *arena,
                                              struct backup_metadata *description,
                                              struct store_error *error);

#endif
