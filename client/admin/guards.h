/* The guards of topics and ACLs, below every front end for people: `ottla`, `rpk`, the HTTP API
 * with the console, and the REST Proxy. Kafka's tools do not pass here, and keep Kafka's behaviour.
 * The rules that bind every client are the controller's (docs/reference/topics-and-groups.md). */
#ifndef OTTLA_CLIENT_ADMIN_GUARDS_H
#define OTTLA_CLIENT_ADMIN_GUARDS_H

#include "client/admin/acls.h"
#include "client/admin/configs.h"
#include "client/admin/offsets.h"
#include "client/admin/topics.h"

/* The internal topics whose names a cluster configures. */
struct internal_topics {
    const char *schema_topic; /* ottla.schema.registry.topic; null: unknown */
};

/* Apache Kafka leaves it unknown. */
MUST_USE bool guards_read_internal(struct client *client, struct arena *arena,
                                   struct internal_topics *internal);

/* The same for a client that may describe only these topics. */
MUST_USE bool guards_read_named(struct client *client, struct arena *arena, struct strings names,
                                struct internal_topics *internal);

/* Whether a coordinator, the consumption archive or a Schema Registry keeps its state there. */
bool guards_is_internal(struct internal_topics internal, const char *topic);

/* How far the caller has agreed to a change of an internal topic. */
enum consent {
    CONSENT_NONE,
    CONSENT_BY_NAME,   /* enough for a change that cuts nothing off from its state */
    CONSENT_CONFIRMED, /* enough for any */
};

enum guarded_change {
    GUARDED_NOTHING,
    GUARDED_CREATION,
    GUARDED_RETENTION,
    GUARDED_POLICY,
    GUARDED_TRUNCATION,
    GUARDED_DELETION,
};

/* The gravest change among these settings of the topic. */
enum guarded_change guards_config_change(const char *topic, struct props set,
                                         struct strings deleted);

/* Fails with KAFKA_INVALID_TOPIC_EXCEPTION if the topic is internal and the consent is too weak,
 * and with KAFKA_TOPIC_DELETION_DISABLED for the truncation of a protected topic. The functions
 * below include it, so a front end needs it only before it asks a question. */
MUST_USE bool guards_check(struct client *client, struct arena *arena, const char *topic,
                           enum guarded_change change, enum consent consent);

/* As admin_create_topic. A front end that takes a topic's name for consent needs no guard. */
MUST_USE bool guarded_create(struct client *client, struct arena *arena,
                             const struct new_topic *topic, enum consent consent);

/* As admin_alter_configs. */
struct list_result *guarded_alter_all(struct client *client, struct arena *arena,
                                      struct config_changes changes, enum consent consent);

/* As admin_alter_config. */
MUST_USE bool guarded_alter(struct client *client, struct arena *arena, const char *topic,
                            struct props set, struct strings deleted, enum consent consent);

/* As admin_delete_records for offsets of this topic. Fails if one partition does. */
MUST_USE bool guarded_truncate(struct client *client, struct arena *arena, const char *topic,
                               struct partition_offsets offsets, enum consent consent);

/* As admin_delete_topics. The topics of `confirmed` have CONSENT_CONFIRMED. */
struct list_result *guarded_delete_all(struct client *client, struct arena *arena,
                                       struct strings topics, enum consent consent,
                                       struct strings confirmed);

/* The same for one topic, whose failure becomes the client's. */
MUST_USE bool guarded_delete(struct client *client, struct arena *arena, const char *topic,
                             enum consent consent);

/* As admin_unregister_broker, for one that is stopped and has no replicas. */
MUST_USE bool guarded_unregister(struct client *client, struct arena *arena, int32_t id);

/* Why the name of a new user or principal is probably mistyped: a message, or null. */
const char *guards_name_fault(struct arena *arena, const char *name);

/* Why a new ACL would match nothing, or not what it seems to: a message, or null. A Deny of that
 * kind leaves open what its author believes to be closed. */
const char *guards_acl_fault(struct arena *arena, const struct binding *acl);

#endif
