/* Asks the active controller to create topics on first use. As in Kafka, the partition counts and
 * replication factors in this broker's configuration take precedence over the controller's. */
#ifndef OTTLA_BROKER_QUORUM_AUTO_CREATE_CALL_H
#define OTTLA_BROKER_QUORUM_AUTO_CREATE_CALL_H

#include "broker/quorum/controller_call.h"

/* The version of a PeerAutoCreate body. The header says 0, so older releases read its start. */
enum { AUTO_CREATE_BODY_VERSION = 1 };

/* Replaces the content of `body` with a PeerAutoCreate request. */
void auto_create_encode(const struct broker *broker, struct view *names, int32_t count,
                        struct buffer *body);

/* Creates one topic unless it exists. The caller sets call->done, and frees `body` afterwards. */
void auto_create_call(struct shard *shard, struct controller_call *call, struct view name,
                      struct buffer *body);

#endif
