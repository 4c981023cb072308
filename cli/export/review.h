/* Decides what Kafka gets of each topic, config and ACL, by broker/config/moves.txt and by its
 * value. The export of a stopped node and the check of a running cluster share it. */
#ifndef OTTLA_CLI_EXPORT_REVIEW_H
#define OTTLA_CLI_EXPORT_REVIEW_H

#include "base/losses.h"
#include "broker/config/keys.h"
#include "client/util/props.h"

struct binding;

struct review {
    struct arena *arena;
    struct losses losses;   /* of records or rights; they need --accept-loss */
    struct losses settings; /* they need that, or --accept-settings */
    struct losses changes;  /* they keep the effect, and need no consent */
    struct strings other_keys;
    struct strings raised_topics;
};

struct topic_review {
    const char *name;
    struct props overrides;
    int32_t replicas;        /* of the partition with the fewest */
    int32_t default_min_isr; /* the brokers' */
    struct ints doubtful;    /* partitions without a readable majority */
    int64_t remote_offsets;
    int64_t delayed;
    bool is_mirrored;
    bool has_records;
};

/* One without findings. */
struct review review_begin(struct arena *arena);

/* The topic's configs on Kafka. */
struct props review_topic(struct review *review, const struct topic_review *topic);

/* The value of a dynamic broker or group config in Kafka's metadata; null if it has none there. */
const char *review_config(struct review *review, enum config_scope scope, const char *name,
                          const char *value);

/* Adds the loss of a key in a node's properties, if it is one. */
void review_static(struct review *review, const char *name, const char *value);

/* The ACL's host as Kafka needs it. */
const char *review_acl(struct review *review, const struct binding *acl, bool is_enforced);

/* A broker key's value with the same effect on Kafka; null if Kafka would reject it. */
const char *review_broker_value(struct arena *arena, enum config_key key, const char *value);

/* Prints the lists. Returns whether all that needs consent has it. */
bool review_report(struct review *review, bool accepts_loss, bool accepts_settings);

#endif
