/* The inside of broker/backup/. The active controller runs one operation at a time, so a cleanup
 * never meets an unfinished backup of its own epoch. Operations are in its memory only. */
#ifndef OTTLA_BROKER_BACKUP_STATE_H
#define OTTLA_BROKER_BACKUP_STATE_H

#include "broker/backup/backups.h"
#include "broker/backup/round.h"
#include "broker/backup/store_check.h"
#include "broker/config/topic_name.h"
#include "broker/quorum/metadata_log.h"
#include "messages/errors.h"

/* ConfigRecords of this private resource type hold two ids of the cluster. */
enum { CONFIG_RESOURCE_REMOTE = 120 };
#define STORE_ID_KEY "store.id"
#define LINEAGE_KEY "lineage" /* only in a restored cluster */

enum operation_type {
    OPERATION_CREATE,
    OPERATION_VERIFY,
    OPERATION_DELETE,
    OPERATION_RESTORE,
    OPERATION_ADOPT,
    OPERATION_CLEANUP, /* from here on, they are not a client's */
    OPERATION_CLAIM,
    OPERATION_RESTORE_CLUSTER,
};

struct operation {
    struct list_link link;
    struct backups *backups;
    enum operation_type type;
    struct uuid id; /* zero unless a client has started it */
    struct backup_name backup;
    char topic[TOPIC_NAME_LONGEST + 1];
    char new_name[TOPIC_NAME_LONGEST + 1];
    bool is_full;
    bool no_expiry;
    _Atomic int64_t done_bytes;
    struct store_error error; /* empty: none */

    /* While it runs. A job has the fields from `arena` on for itself. */
    int32_t epoch; /* of the active controller */
    void (*next)(struct operation *operation);
    struct remote_job job;
    struct metadata_command command;
    struct shard_timer timer;
    struct round round;
    int attempts;
    int64_t progress;
    uint64_t progress_ms;
    uint64_t next_group_id; /* of the image at the start of the attempt */
    int64_t partition_count;
    struct arena arena;
    struct backup_summary summary;
    struct backup_metadata metadata;
    struct buffer live_folders;
    struct buffer dead_folders;
    int64_t grace_left_ms;      /* the shortest of a deleted topic; 0: none */
    struct history_token token; /* of an adoption */
    bool is_restoring;          /* some topic is */
};

struct backups {
    struct broker *broker;
    struct catalog_cache catalog;
    struct uuid proposed_store_id;
    struct store_check check;
    bool defers_ready;

    /* On the active controller. */
    int32_t epoch;
    struct list queue; /* the first one may be running */
    struct list recent;
    uint64_t next_log_ms;
    bool is_running;
    atomic_bool has_listed; /* last_backup_ms is known */
    bool needs_full_cleanup;
    uint64_t retry_ms;    /* of its own operations */
    uint64_t schedule_ms; /* no scheduled backup starts earlier */
    uint64_t cleanup_ms;
    uint64_t grace_end_ms;
    int broker_count;
    uint64_t brokers_changed_ms;

    struct round restores;
    struct metadata_command restored;
    bool is_watching;
    int64_t watched_offset; /* of the metadata when `restores` was selected */
    uint64_t watch_ms;
    uint64_t report_ms;
};

/* backups.c */

/* The metadata image. */
const struct image *backups_image(const struct backups *backups);

/* One of the cluster's ids; zero if the metadata has none. */
struct uuid backups_read_id(const struct image *image, const char *key);

/* Adds the record that sets it. */
void backups_record_id(struct record_list *records, const char *key, struct uuid id);

/* operation.c. After each of the next four, `next` runs, unless the step has failed or the node is
 * no longer the active controller; then the operation ends. */

/* Blocking work. */
void operation_job(struct operation *operation, enum status (*run)(struct remote_job *job),
                   void (*next)(struct operation *operation));

/* A metadata command; it fails by setting operation->error. With a null `run`, only ReadIndex. */
void operation_command(struct operation *operation,
                       void (*run)(struct metadata_command *command, struct image *image,
                                   struct record_list *records),
                       void (*next)(struct operation *operation));

/* A round of its current phase, and a pause. */
void operation_round(struct operation *operation, void (*next)(struct operation *operation));
void operation_wait(struct operation *operation, uint64_t wait_ms,
                    void (*next)(struct operation *operation));

/* Ends it; it has failed if it has an error. */
void operation_end(struct operation *operation);

/* Queues a new one. */
struct operation *operation_add(struct backups *backups, enum operation_type type);

/* Starts the first in the queue, unless it is running. */
void operations_run(struct backups *backups);

/* Releases all. */
void operations_free(struct backups *backups);

/* The first steps of the operations. */
void backup_create(struct operation *operation);
void backup_verify(struct operation *operation);
void backup_delete(struct operation *operation);
void backup_restore(struct operation *operation);
void backup_cleanup(struct operation *operation);
void store_claim(struct operation *operation);
void store_adopt(struct operation *operation);

/* A job: sets `summary` to the backup that the operation names, or else to the newest that fits,
 * and reads its metadata unless it is to be deleted. */
enum status backup_find(struct remote_job *job);

/* The topic of that name in a backup, or null. */
const struct backup_metadata_topic *backup_find_topic(const struct backup_metadata *metadata,
                                                      const char *name);

/* Follows the topics that are being restored, and opens those that are complete. */
void restore_watch_tick(struct backups *backups, uint64_t now_ms);

/* Adds their progress. */
void restore_watch_describe(const struct backups *backups, struct arena *arena,
                            struct describe_backup_operations_response *response);

/* Whether any topic is being restored. */
bool restore_is_running(const struct image *image);

#endif
