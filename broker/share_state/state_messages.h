/* Converts between the messages of the APIs 83 to 87 and arrays of share operations. The requests
 * and responses of all five have one shape: topics, each with partitions. */
#ifndef OTTLA_BROKER_SHARE_STATE_STATE_MESSAGES_H
#define OTTLA_BROKER_SHARE_STATE_STATE_MESSAGES_H

#include "broker/coordinator/share/coordinator.h"
#include "protocol/descriptor.h"

/* The number of partitions in a request or response. `has_empty_topic` may be null. */
int64_t share_message_count(const struct message_type *type, const void *message,
                            bool *has_empty_topic);

/* Copies each partition's fields into the next operation. Views and batches stay the message's. */
void share_message_read(const struct message_type *type, const void *message,
                        struct share_operation *const *operations);

/* A request or response of the operations, in the arena, which must have room. Neighbours with one
 * topic id share a topic. A result with an error has defaults in its other fields. */
void *share_message_make(const struct message_type *type, struct share_operation *const *operations,
                         size_t count, struct arena *arena);

/* A response with the topics of the request, likewise; one operation for each of its partitions. */
void *share_message_respond(enum api_key api, const void *request,
                            struct share_operation *const *operations, struct arena *arena);

#endif
