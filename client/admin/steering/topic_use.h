/* The guards of topics, when they were last used, and the records that wait for groups. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_TOPIC_USE_H
#define OTTLA_CLIENT_ADMIN_STEERING_TOPIC_USE_H

#include "client/admin/partitions.h"
#include "client/util/json.h"

enum topic_mark { MARK_PROTECTED = 1, MARK_READ_ONLY = 2, MARK_WAITS = 4, MARK_MIRRORED = 8 };

struct group_hold {
    const char *group; /* null: the client may not describe it */
    int64_t bytes;
};

struct topic_use {
    const char *name;
    unsigned marks;     /* enum topic_mark */
    int64_t written_ms; /* -1: never, as far as the brokers know */
    int64_t read_ms;
    int64_t kept_ms; /* its history, if the limit of a disk has cut that; or -1 */
    int64_t retention_ms;
    struct {
        struct group_hold *items;
        int32_t count;
    } holds;
};

/* Sorted by name. Empty for Apache Kafka. */
struct topic_uses {
    struct topic_use *items;
    int32_t count;
    bool is_complete; /* every broker that was needed has responded */
};

/* Only the marks, from one broker. */
struct topic_uses admin_topic_marks(struct client *client, struct arena *arena,
                                    struct strings names);

/* Everything, from all brokers. Null names stand for the topics with ottla.retention.groups. */
struct topic_uses admin_topic_uses(struct client *client, struct arena *arena,
                                   const struct strings *names);

/* An array of the marks' names, and one of the holds. */
json_t *topic_marks_json(const struct topic_use *use);
json_t *topic_holds_json(const struct topic_use *use);

#endif
