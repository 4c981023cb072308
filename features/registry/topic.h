/* The Kafka requests on the schemas topic. A failure is in client_failure(). */
#ifndef OTTLA_FEATURES_REGISTRY_TOPIC_H
#define OTTLA_FEATURES_REGISTRY_TOPIC_H

#include "client/client.h"
#include "features/registry/records.h"
#include "features/registry/registry.h"

/* Marks this registry's records, also in a mirror's copy, which has no producer ids. */
#define TOPIC_OWN_HEADER "ottla"

/* The producer id and sequence that the next batch must have; see store.c. */
struct ticket {
    int64_t producer_id;
    int32_t sequence;
};

struct topic_end {
    bool exists;
    struct uuid id;
    int64_t offset;
};

/* The high watermark, which covers every write that was acknowledged before the call. */
MUST_USE bool topic_find_end(struct client *client, const char *topic, struct topic_end *end);

/* The log start offset. */
MUST_USE bool topic_find_start(struct client *client, const char *topic, int64_t *offset);

/* Creates the topic unless it exists. */
MUST_USE bool topic_create(struct client *client, const struct registry_settings *settings);

/* Fails with KAFKA_POLICY_VIOLATION if another registry product is active, or if the topic would
 * lose records. */
MUST_USE bool topic_check_writable(struct client *client, const struct registry_settings *settings);

/* Sends one batch. True also if the broker drops it because the ticket is used. */
MUST_USE bool topic_append(struct client *client, const char *topic, struct ticket ticket,
                           struct vector records);

#endif
