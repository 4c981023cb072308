/* The inside of features/backup/. The active controller runs one operation at a time, so a
 * cleanup never meets an unfinished backup of its own epoch. Operations are in its memory only. */
#ifndef OTTLA_FEATURES_BACKUP_STATE_H
#define OTTLA_FEATURES_BACKUP_STATE_H

#include "features/backup/backups.h"
#include "features/backup/publisher.h"
#include "features/backup/round.h"
#include "features/backup/store_check.h"
#include "broker/config/topic_name.h"
#include "broker/quorum/metadata_log.h"
#include "broker/store/restore_source.h"
#include "messages/errors.h"

/* ConfigRecords of this private resource type hold the cluster's ids and backup state. */
enum { CONFIG_RESOURCE_REMOTE = 120 };
#define STORE_ID_KEY "store.id"
#define LINEAGE_KEY "lineage"      /* only in a restored cluster */
#define PARENT_KEY "parent"        /* the backup that it was restored from */
#define VERIFIED_KEY "verified.ms" /* the last verification, or else the first backup */
#define DAMAGED_KEY "damaged.ms"   /* the time of the last backup that failed one */

enum operation_type {
    OPERATION_CREATE,
    OPERATION_VERIFY,
    OPERATION_DELETE,
    OPERATION_RESTORE,
    OPERATION_ADOPT,
    OPERATION_CLEANUP, /* from here on, they are not a client's */
    OPERATION_CLAIM,
    OPERATION_RESTORE_CLUSTER,
    OPERATION_VERIFY_SLICE,
};

/* The position of a verification. */
struct verification {
    struct backup_name backup;
    int32_t topic;
    int32_t partition;
    size_t segment;
    bool is_damaged;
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
    bool lets_expire; /* the operator has turned no_expiry off */
    bool is_dry_run;
    bool accepts_loss;
    bool to_last_upload;
    bool wants_offsets;
    struct object_name folder; /* of the topic to restore; empty: any */
    struct view pause;         /* in its arena: of the topic that it may replace; or null */
    _Atomic int64_t done_bytes;
    struct store_error error; /* empty: none */

    /* Its report, which jobs write and clients read after the end. */
    struct arena report;
    struct losses losses;
    struct losses notes;      /* warnings, and the candidates of an ambiguous choice */
    bool is_lossy;            /* the losses are the only reason for the error */
    struct buffer offsets;    /* struct describe_backup_operations_response_offset */
    struct uuid restoring_id; /* of the topic that it restores, until that is complete */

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
    struct broker_defaults defaults;
    struct restore_source *sources; /* for each topic of the metadata */
    int64_t oldest_ms;              /* of the one topic to restore, as in struct inspection */
    struct verification verification;
    bool owns_folder; /* the cluster's folder has the cluster's history */
    bool is_own;      /* the backup that was found is part of that */
    struct buffer live_folders;
    struct buffer dead_folders;
    int64_t grace_left_ms;      /* the shortest of a deleted topic; 0: none */
    struct history_token token; /* of an adoption */
    bool is_restoring;          /* some topic is */
    bool skips_tiers; /* the backup leaves out a tiered partition, so it ends no adoption */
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
    bool is_running;
    atomic_bool has_listed; /* last_backup_ms is known */
    bool needs_full_cleanup;
    int64_t last_attempt_ms; /* the time in its name, which no later attempt may reuse */
    uint64_t retry_ms;       /* of its own operations */
    uint64_t schedule_ms;    /* no scheduled backup starts earlier */
    uint64_t cleanup_ms;
    uint64_t verify_ms; /* no scheduled verification starts earlier */
    struct verification verification;
    struct publisher publisher;
    uint64_t grace_end_ms;
    int broker_count;
    uint64_t brokers_changed_ms;

    struct round restores;
    struct metadata_command restored;
    bool is_watching;
    bool awaits_reports;    /* the first ones for `restores` */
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

/* The same for a text, which is null if it is missing, and for a time, which is 0. */
struct view backups_read(const struct image *image, const char *key);
void backups_record(struct record_list *records, const char *key, const char *text);
int64_t backups_read_time(const struct image *image, const char *key);
void backups_record_time(struct record_list *records, const char *key, int64_t time_ms);

/* The time in a backup's name, or 0 if it is implausible. It orders the backups, and may be ahead
 * of the summary's time, which gives the age. */
int64_t backups_name_time(const struct backup_name *name);

/* Makes the names of later backups sort after this one. For the running operation or its job. */
void backups_pass_name(struct backups *backups, const struct backup_name *name);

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

/* The store that it reads. */
struct object_store *operation_store(const struct operation *operation);

/* Adds the losses that its backup was created with. */
void operation_add_stored_losses(struct operation *operation);

/* Sets the error of an operation whose losses are not accepted. */
void operation_fail_for_losses(struct operation *operation);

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

/* In a job: lists the losses of a new partial backup, and finds the last complete copies. */
MUST_USE enum status backup_describe_partial(struct operation *operation);

/* Whether a backup must not expire, because newer ones lack a part of it. */
bool backup_is_last_copy(const struct backup_summaries *all, size_t index);

/* A job: backup_find, and then narrows `metadata` to the topics to restore, sets `sources`, and
 * lists the losses of records. */
enum status restore_plan_records(struct remote_job *job);

/* Adds the overrides that keep those topics' effective configs on this cluster, and lists the
 * settings that cannot be kept. */
void restore_plan_settings(struct operation *operation, const struct config *config);

/* In a job: sets `offsets` to those that the backup's groups have for its topic. */
MUST_USE enum status restore_read_offsets(struct operation *operation,
                                          const struct backup_metadata_topic *topic);

/* Follows the topics that are being restored, and opens those that are complete. */
void restore_watch_tick(struct backups *backups, uint64_t now_ms);

/* Adds their progress. */
void restore_watch_describe(const struct backups *backups, struct arena *arena,
                            struct describe_backup_operations_response *response);

/* Whether topics are being restored, and all of them wait for a lost object. */
bool restore_is_blocked(const struct backups *backups);

/* Whether the operation has started a restore whose topic was deleted before it was complete. */
bool restore_is_cancelled(const struct operation *operation);

/* Whether any topic is being restored. */
bool restore_is_running(const struct image *image);

#endif
