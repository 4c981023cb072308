/* Asks the active controller to create topics on first use. As in Kafka, the partition counts and
 * replication factors in this broker's configuration take precedence over the controller's. */
#ifndef OTTLA_BROKER_QUORUM_AUTO_CREATE_CALL_H
#define OTTLA_BROKER_QUORUM_AUTO_CREATE_CALL_H

#include "broker/quorum/controller_call.h"
#include "messages/create_topics.h"

/* Replaces the content of `body` with a PeerAutoCreate request. */
void auto_create_encode(const struct broker *broker, struct view *names, int32_t count,
                        struct buffer *body);

/* Creates one topic unless it exists. The caller sets call->done, and frees `body` afterwards. */
void auto_create_call(struct shard *shard, struct controller_call *call, struct view name,
                      struct buffer *body);

/* The same with the topic's own counts and configuration, through CreateTopics. */
void auto_create_call_as(struct shard *shard, struct controller_call *call,
                         struct create_topics_request_creatable_topic *topic, struct buffer *body);

/* The topic's error in the response to either call; LEADER_NOT_AVAILABLE if it has none. */
int16_t auto_create_result(const struct controller_call *call, struct view body);

/* Reports such a result to io/problems.h, unless a retry may cure it or the name is invalid. */
void auto_create_report(struct view name, int16_t error);

#endif
