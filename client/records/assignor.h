/* The partition assignors that a consumer runs as the leader of a classic group. Pure. */
#ifndef OTTLA_CLIENT_RECORDS_ASSIGNOR_H
#define OTTLA_CLIENT_RECORDS_ASSIGNOR_H

#include "client/metadata.h"
#include "client/records/settings.h"
#include "messages/consumer_protocol.h"

struct assignor_claim {
    const char *topic;
    int32_t partition;
};

struct assignor_member {
    const char *order; /* the instance id, else the member id */
    struct view id;
    struct strings topics;                          /* sorted */
    struct consumer_protocol_assignment assignment; /* starts zeroed; the result */
    struct {
        struct assignor_claim *items;
        int32_t count;
    } claims; /* the partitions that it has, or had last */
};

struct assignor_members {
    struct assignor_member *items;
    int32_t count;
};

/* The name of the assignor in JoinGroup. */
const char *assignor_name(enum assignor assignor);

/* Sorts the members and gives each partition to exactly one subscriber of its topic. The
 * cooperative assignor leaves out those that another member must give up first. */
void assignor_run(struct arena *arena, enum assignor assignor, struct assignor_members members,
                  struct topic_infos topics);

/* The part of assignor_run for the two sticky assignors. */
void assignor_run_sticky(struct arena *arena, bool is_cooperative, struct assignor_members members,
                         struct topic_infos topics);

/* The indexes of the members that subscribe to the topic. */
struct ints assignor_subscribers(struct arena *arena, struct assignor_members members,
                                 const char *topic);

/* Adds the topic's partition at that position to the member's assignment. */
void assignor_give(struct arena *arena, struct assignor_member *member,
                   const struct topic_info *topic, int32_t position);

#endif
