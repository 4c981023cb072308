/* Share groups (KIP-932): their description and their start offsets. */
#ifndef OTTLA_CLIENT_ADMIN_SHARE_GROUPS_H
#define OTTLA_CLIENT_ADMIN_SHARE_GROUPS_H

#include "client/admin/group_offsets.h"
#include "protocol/share_outcomes.h"

struct share_offset {
    struct topic_partition key;
    int64_t start; /* this and the others: -1 if unknown */
    int32_t leader_epoch;
    int64_t lag; /* the records from the start offset on that await delivery */
    int16_t error_code;
    struct share_outcomes outcomes; /* zeros from Kafka */
};

struct share_offsets {
    struct share_offset *items;
    int32_t count;
    struct failure failure;
};

/* ShareGroupDescribe. A missing group, or one of another type, is KAFKA_GROUP_ID_NOT_FOUND. */
struct group_description *admin_describe_share_groups(struct client *client, struct arena *arena,
                                                      struct strings ids);

/* The state of each partition of each group. A partition with an error has no figures. */
struct share_offsets *admin_list_share_offsets(struct client *client, struct arena *arena,
                                               struct strings groups);

/* The same for one group, whose failure becomes the client's. */
MUST_USE bool admin_share_offsets(struct client *client, struct arena *arena, const char *group,
                                  struct share_offsets *offsets);

/* The same as start offsets, in the place of a consumer group's committed offsets. */
MUST_USE bool admin_share_start_offsets(struct client *client, struct arena *arena,
                                        const char *group, struct partition_offsets *offsets);

/* Sets the plan's start offsets. The broker rejects this while the group has members. */
MUST_USE bool admin_alter_share_offsets(struct client *client, struct arena *arena,
                                        const char *group, struct reset_plan plan);

/* Deletes the group's state for the topics. Each result has the partition -1. */
MUST_USE bool admin_delete_share_offsets(struct client *client, struct arena *arena,
                                         const char *group, struct strings topics,
                                         struct partition_results *results);

#endif
