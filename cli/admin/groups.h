/* Listing, describing and deleting groups, of both the classic and the KIP-848 protocol. */
#ifndef OTTLA_CLI_ADMIN_GROUPS_H
#define OTTLA_CLI_ADMIN_GROUPS_H

#include "cli/admin/partitions.h"

struct group_listing {
    const char *id;
    const char *type;     /* "Classic", "Consumer", "Share", "Streams"; "" from an old broker */
    const char *protocol; /* "consumer", "connect"; "" for a group that only commits offsets */
    const char *state;    /* "Stable"; "" from an old broker */
};

struct group_listings {
    struct group_listing *items;
    int32_t count;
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

struct group_description {
    const char *id;
    const char *state;
    const char *assignor; /* "": none */
    struct node_info coordinator;
    bool is_classic;
    int32_t epoch; /* this and the next: KIP-848 groups only */
    int32_t assignment_epoch;
    struct {
        struct group_member *items;
        int32_t count;
    } members; /* sorted by id */
};

/* The groups of all brokers; with `only_consumers` those of the protocol "consumer" or none. */
MUST_USE bool admin_list_groups(struct client *client, struct arena *arena, bool only_consumers,
                                struct group_listings *groups);

/* Describes a consumer group. A missing group is KAFKA_GROUP_ID_NOT_FOUND, or the state "Dead" on
 * a broker older than Kafka 4. */
MUST_USE bool admin_describe_group(struct client *client, struct arena *arena, const char *id,
                                   struct group_description *group);

/* Deletes a group that has no members, with its offsets. */
MUST_USE bool admin_delete_group(struct client *client, struct arena *arena, const char *id);

#endif
