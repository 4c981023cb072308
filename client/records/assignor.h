/* The partition assignors that a consumer runs as the leader of a classic group. Pure. */
#ifndef OTTLA_CLIENT_RECORDS_ASSIGNOR_H
#define OTTLA_CLIENT_RECORDS_ASSIGNOR_H

#include "client/metadata.h"
#include "messages/consumer_protocol.h"

#define ASSIGNOR_RANGE "range"
#define ASSIGNOR_ROUND_ROBIN "roundrobin"

struct assignor_member {
    const char *order; /* the instance id, else the member id */
    struct view id;
    struct strings topics;                          /* sorted */
    struct consumer_protocol_assignment assignment; /* starts zeroed; the result */
};

struct assignor_members {
    struct assignor_member *items;
    int32_t count;
};

/* Sorts the members and gives each partition to exactly one subscriber of its topic. */
void assignor_run(struct arena *arena, bool is_round_robin, struct assignor_members members,
                  struct topic_infos topics);

#endif
