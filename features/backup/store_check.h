/* Each node's periodic check that the cluster's folder has the cluster's history
 * (storage/remote/store_history.h). The active controller also extends that history. */
#ifndef OTTLA_FEATURES_BACKUP_STORE_CHECK_H
#define OTTLA_FEATURES_BACKUP_STORE_CHECK_H

#include "broker/quorum/lag/metadata_barrier.h"
#include "broker/quorum/metadata_log.h"
#include "broker/store/remote_node.h"
#include "storage/remote/store_history.h"

struct backups;
struct operation;

enum store_need {
    STORE_NEED_STATE,   /* any result */
    STORE_NEED_SAME,    /* the operation fails without STORE_SAME */
    STORE_NEED_ADVANCE, /* ends a backup: a new token makes every earlier disk copy a fork */
};

struct store_check {
    enum store_state state;
    struct history_token newest; /* in the folder */
    uint64_t due_ms;
    uint64_t advance_ms; /* when the next token is due; 0 unless this is the active controller */
    uint64_t uploaded_bytes; /* by this node, at the last token */

    struct operation *waiter;
    enum store_need need;
    uint64_t deadline_ms; /* of the waiter, while the store fails */

    /* The running check. Its job has the fields from `has_folder` on for itself. */
    bool is_running;
    bool is_for_waiter;
    bool has_advanced;
    bool awaits_barrier;
    struct metadata_barrier barrier;
    struct remote_job job;
    struct metadata_command command;
    bool has_folder;
    bool has_marker;
    struct store_history own;
    struct history_cursor cursor;
    struct history_token added;
    struct history_token found;
};

/* Starts a check when one is due. */
void store_check_tick(struct backups *backups, uint64_t now_ms);

/* A step of an operation: a check that starts after this call. */
void operation_check_store(struct operation *operation, enum store_need need,
                           void (*next)(struct operation *operation));

/* store_marker.c */

/* Finds whether the folder has the marker of this cluster. Blocks. */
MUST_USE enum status store_marker_read(struct remote_job *job, const char *cluster_id,
                                       bool *is_valid);

/* The tokens in the metadata, and the records that set them. */
struct store_history store_history_of(const struct image *image);
void store_history_record(struct record_list *records, const struct store_history *history);

/* The time of the last adoption, or 0. */
int64_t store_adopted_ms(const struct image *image);

/* An adoption lasts until a backup has uploaded the segments that the folder lacked. */
bool store_is_adopting(const struct image *image);
void store_record_adopting(struct record_list *records, bool is_adopting);

#endif
