/* A mirror's coordinator: copies everything except records, in rounds, and drives a promotion.
 * Each step is idempotent, so another broker can take over at any time. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_COORDINATOR_H
#define OTTLA_FEATURES_MIRROR_COPY_COORDINATOR_H

#include "client/admin/transactions.h"
#include "features/mirror/copy/session.h"

/* The thread's function. */
void mirror_coordinator_run(struct mirror_host *host);

/* One round. Its steps add their failures and losses to the session's report. */
struct mirror_round {
    struct mirror_session *session;
    struct arena *arena;
    const struct mirror_status *status;
    bool is_read_only; /* the check of a paused mirror */
    bool is_thorough;  /* a check, or the mirror is drained */
    bool is_final;     /* it is drained, so the settings of a switch are copied */
    bool lists_rest;   /* a check, or it drains: settings that stay behind become warnings */

    struct view source_id;
    struct topic_infos topics; /* of the source */
    const char *witness;       /* a mirrored topic that the source still has; null: none */
    struct strings groups;     /* of the source, after mirror_sync_groups */
    struct transaction_infos transactions; /* likewise, after mirror_await_commits */
    int32_t lasting_problems;              /* those of the report that are losses too */
};

/* Adds a problem that no retry removes. A promotion can accept it as a loss. */
void mirror_lasting_problem(struct mirror_round *round, const char *topic, const char *action,
                            const char *cause);

/* source_identity.c: lists the source's topics. False unless it is the cluster that was copied. */
MUST_USE bool mirror_identify_source(struct mirror_round *round);

/* source_identity.c: whether the cluster and this topic, which may be null, are still those of the
 * round. It follows a read of the source, because a retry may have reached their successors. */
MUST_USE bool mirror_confirm_source(struct mirror_round *round, const char *topic);

/* source_identity.c: the mirrored topic, unless it is stopped or the source no longer has it. */
const struct mirror_topic_status *mirror_followed_topic(const struct mirror_round *round,
                                                        const char *name);

/* The steps that copy. `synced` is a memo of the topics that are up to date. */
void mirror_sync_topics(struct mirror_round *round, struct buffer *synced);
void mirror_sync_groups(struct mirror_round *round);
void mirror_sync_acls(struct mirror_round *round);

/* settings_sync.c: quotas, group configs and the brokers' defaults. A mirror that keeps the
 * identity copies them in a final round. All that stays behind becomes a warning. */
void mirror_sync_settings(struct mirror_round *round);

/* transaction_sync.c: for a final round. An id that is not copied yet is pending. */
void mirror_copy_transactions(struct mirror_round *round);

/* acl_sync.c: finds out whether the source restricts access and this node does not. False if the
 * source does not say. */
bool mirror_compare_access(struct mirror_round *round, bool *opens);

/* switch_check.c: reports the clients that could not follow a switch of their address. */
void mirror_list_restarts(struct mirror_round *round);

/* switch_check.c: reports the commits whose markers are not all written as pending, if the mirror
 * keeps the identity. False after a problem. */
MUST_USE bool mirror_await_commits(struct mirror_round *round);

/* drain.c: reports the records that are not copied yet as pending. The hash changes when the source
 * gets a record. False after a problem. */
MUST_USE bool mirror_compare_ends(struct mirror_round *round, uint64_t *ends_hash);

#endif
