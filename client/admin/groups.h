/* Listing, describing and deleting groups, of both the classic and the KIP-848 protocol, and what
 * share_groups.h and streams_groups.h have in common with them. */
#ifndef OTTLA_CLIENT_ADMIN_GROUPS_H
#define OTTLA_CLIENT_ADMIN_GROUPS_H

#include "client/admin/list_call.h"
#include "client/admin/partitions.h"

struct group_listing {
    const char *id;
    const char *type;     /* "Classic", "Consumer", "Share", "Streams"; "" from an old broker */
    const char *protocol; /* "consumer", "connect"; "" for a group that only commits offsets */
    const char *state;    /* "Stable"; "" from an old broker */
    int32_t coordinator;  /* the broker that has listed it */
};

struct group_listings {
    struct group_listing *items;
    int32_t count;
    bool is_complete; /* false: a coordinator is offline, so groups may be missing */
};

struct group_member {
    const char *id;
    const char *instance_id; /* "": a dynamic member */
    const char *client_id;
    const char *host;
    struct topic_partitions assignment;
    struct topic_partitions target_assignment; /* this and the rest: KIP-848 groups only */
    int32_t epoch;
    int8_t protocol; /* 0: classic, 1: consumer, -1: unknown */
};

enum group_type { GROUP_TYPE_CLASSIC, GROUP_TYPE_CONSUMER, GROUP_TYPE_SHARE, GROUP_TYPE_STREAMS };

struct group_description {
    const char *id;
    const char *state;
    const char *assignor; /* "": none */
    struct node_info coordinator;
    enum group_type type;
    int32_t epoch; /* this and the next: not in classic groups */
    int32_t assignment_epoch;
    struct {
        struct group_member *items;
        int32_t count;
    } members;              /* sorted by id */
    bool lacks_partitions;  /* a classic member's assignment is too large to show whole */
    struct failure failure; /* if there is one, only the id is set */
};

/* The groups of all brokers; with `only_consumers` those of the protocol "consumer" or none. */
MUST_USE bool admin_list_groups(struct client *client, struct arena *arena, bool only_consumers,
                                struct group_listings *groups);

/* Describes consumer groups, in their order. A missing group is KAFKA_GROUP_ID_NOT_FOUND, or the
 * state "Dead" on a broker older than Kafka 4. */
struct group_description *admin_describe_groups(struct client *client, struct arena *arena,
                                                struct strings ids);

/* The same for one group, whose failure becomes the client's. */
MUST_USE bool admin_describe_group(struct client *client, struct arena *arena, const char *id,
                                   struct group_description *group);

/* Describes classic groups of any protocol type. Only consumers have an assignment. */
struct group_description *admin_describe_classic_groups(struct client *client, struct arena *arena,
                                                        struct strings ids);

/* True if none has a failure; otherwise the first one becomes the client's. */
MUST_USE bool admin_check_groups(struct client *client, const struct group_description *groups,
                                 int32_t count);

/* The part of a description that every type has. */
struct group_description admin_begin_description(const char *id, const struct list_result *result);

/* Appends these partitions of a topic. */
void admin_add_partitions(struct arena *arena, struct view topic, struct ints indexes,
                          struct topic_partitions *partitions);

/* Deletes groups that have no members, with their offsets. */
struct list_result *admin_delete_groups(struct client *client, struct arena *arena,
                                        struct strings ids);

#endif
