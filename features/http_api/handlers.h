/* The handlers of the route table, by file. The files openapi_*.py describe each. */
#ifndef OTTLA_FEATURES_HTTP_API_HANDLERS_H
#define OTTLA_FEATURES_HTTP_API_HANDLERS_H

#include "features/http_api/exchange.h"

/* about.c */
api_handler api_get_openapi, api_get_session, api_get_permissions;

/* activity.c, replay.c and trace.c */
api_handler api_get_stats, api_list_delayed, api_get_rebalance, api_replay, api_trace;

/* balance.c */
api_handler api_plan_reassignments, api_cancel_reassignments, api_elect_leaders, api_get_balance,
    api_alter_balance, api_change_replication_factor;

/* cluster.c */
api_handler api_get_cluster, api_remove_broker, api_get_quorum, api_list_reassignments,
    api_start_reassignments;

/* configs.c */
api_handler api_get_topic_configs, api_change_topic_configs, api_get_broker_configs,
    api_change_broker_configs, api_get_group_configs, api_change_group_configs;

/* topics.c */
api_handler api_list_topics, api_create_topic, api_get_topic, api_delete_topic, api_add_partitions,
    api_truncate_topic;

/* read.c, produce.c and copy.c */
api_handler api_read_records, api_produce_records, api_copy_records;

/* groups.c */
api_handler api_list_groups, api_list_topic_groups, api_get_group, api_delete_group,
    api_reset_group, api_replay_queue, api_skip_record, api_delete_offsets;

/* insight/ */
api_handler api_get_doctor, api_get_held, api_get_history, api_list_clients, api_list_client_errors,
    api_get_topic_use, api_list_applications, api_list_findings, api_list_slow_requests,
    api_list_changes;

struct client_list;

/* Finishes a page about these clients, with `complete` and `hints`. */
json_t *api_finish_clients(struct page *page, const struct client_list *clients);

/* transactions.c */
api_handler api_list_transactions, api_get_transaction, api_abort_transaction;

/* security.c and tokens.c */
api_handler api_list_users, api_put_user, api_delete_user, api_list_acls, api_create_acl,
    api_delete_acl, api_list_quotas, api_change_quota, api_list_tokens, api_create_token,
    api_expire_token;

/* backups.c */
api_handler api_list_backups, api_create_backup, api_get_backup_status, api_restore_topic;

/* mirrors.c */
api_handler api_list_mirrors, api_get_mirror, api_create_mirror, api_alter_mirror, api_pause_mirror,
    api_resume_mirror, api_promote_mirror, api_delete_mirror;

/* mqtt.c */
api_handler api_list_mqtt_clients, api_list_mqtt_sessions, api_list_mqtt_retained,
    api_disconnect_mqtt_client, api_delete_mqtt_session, api_get_mqtt_session,
    api_get_mqtt_retained, api_delete_mqtt_retained;

/* about.c: asks first, so that an optional figure leaves no denial in the audit log. */
bool api_may_describe_cluster(struct exchange *exchange);

/* configs.c: reads an object of settings. Null values go to `deleted`, if that is not null. */
struct props api_settings(struct exchange *exchange, json_t *object, struct strings *deleted);

/* configs.c: adds "ignored" to the result if some settings of a resource have no effect. */
json_t *api_note_ignored(struct exchange *exchange, int resource_type, struct props settings,
                         json_t *result);

/* topics.c: guards_is_internal for this node, without a request. */
bool api_is_internal(const struct exchange *exchange, const char *topic);

/* topics.c: the topic of the path, or null. */
const struct topic_info *api_topic(struct exchange *exchange);
const struct topic_info *api_topic_named(struct exchange *exchange, const char *name);

/* The same, with the partitions of a list such as "0,3"; all of them for null. */
MUST_USE bool api_topic_partitions(struct exchange *exchange, const char *list,
                                   struct topic_partitions *partitions);

/* The generated OpenAPI document. */
extern const char api_openapi_document[];

struct planned_change;

/* The body's "dry_run" and "accept_loss". */
struct loss_consent {
    bool is_dry_run;
    bool accepts_loss;
};

/* From the request's body. */
struct loss_consent api_read_consent(struct exchange *exchange);

/* True if the change is to be made. Otherwise `result` is the handler's: the losses, or null. */
MUST_USE bool api_accept_change(struct exchange *exchange, const struct planned_change *change,
                                struct loss_consent consent, json_t **result);

#endif
