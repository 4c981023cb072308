/* Streams groups (KIP-1071). Their offsets are those of a consumer group. */
#ifndef OTTLA_CLIENT_ADMIN_STREAMS_GROUPS_H
#define OTTLA_CLIENT_ADMIN_STREAMS_GROUPS_H

#include "client/admin/groups.h"
#include "messages/streams_group_describe.h"

struct streams_description {
    /* A member's assignment is the input and repartition partitions of its active tasks. */
    struct group_description group;
    struct strings input_topics;
    struct strings internal_topics; /* repartition and changelog topics that are not input */
    /* Its members are in the order of those above. */
    const struct streams_group_describe_response_described_group *response;
};

/* StreamsGroupDescribe; `with_nodes` also asks for the topology description. A missing group, or
 * one of another type, is KAFKA_GROUP_ID_NOT_FOUND. */
struct streams_description *admin_describe_streams_groups(struct client *client,
                                                          struct arena *arena, struct strings ids,
                                                          bool with_nodes);

/* Whether the topic has a name that Kafka Streams gives to this application's internal topics. */
bool admin_is_streams_internal(struct arena *arena, const char *application, const char *topic);

#endif
