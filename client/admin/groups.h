/* Listing, describing and deleting groups, of both the classic and the KIP-848 protocol, and what
 * share_groups.h and streams_groups.h have in common with them. */
#ifndef OTTLA_CLIENT_ADMIN_GROUPS_H
#define OTTLA_CLIENT_ADMIN_GROUPS_H

#include "client/admin/partitions.h"

struct group_listing {
    const char *id;
    const char *type;     /* "Classic", "Consumer", "Share", "Streams"; "" from an old broker */
    const char *protocol; /* "consumer", "connect"; "" for a group that only commits offsets */
    const char *state;    /* "Stable"; "" from an old broker */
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
    } members;             /* sorted by id */
    bool lacks_partitions; /* a classic member's assignment is too large to show whole */
};

/* The groups of all brokers; with `only_consumers` those of the protocol "consumer" or none. */
MUST_USE bool admin_list_groups(struct client *client, struct arena *arena, bool only_consumers,
                                struct group_listings *groups);

/* Describes a consumer group. A missing group is KAFKA_GROUP_ID_NOT_FOUND, or the state "Dead" on
 * a broker older than Kafka 4. */
MUST_USE bool admin_describe_group(struct client *client, struct arena *arena, const char *id,
                                   struct group_description *group);

/* Describes a classic group of any protocol type. Only consumers have an assignment. */
MUST_USE bool admin_describe_classic_group(struct client *client, struct arena *arena,
                                           const char *id, struct group_description *group);

/* Sorts the members and adds the coordinator, after a successful request to it. */
void admin_finish_description(struct client *client, struct arena *arena,
                              struct group_description *group);

/* Fails unless a response has exactly one result. */
MUST_USE bool admin_check_one_group(struct client *client, int32_t count);

/* Appends these partitions of a topic. */
void admin_add_partitions(struct arena *arena, struct view topic, struct ints indexes,
                          struct topic_partitions *partitions);

/* Deletes a group that has no members, with its offsets. */
MUST_USE bool admin_delete_group(struct client *client, struct arena *arena, const char *id);

#endif
