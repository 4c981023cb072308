/* Membership in a consumer group, and its committed offsets. A classic member rebalances eagerly;
 * group_heartbeat.h has the requests of the consumer protocol.
 *
 * Each function makes one attempt and leaves the reason of a failure in client_failure(). A failure
 * that only calls for a rebalance sets `needs_join`. */
#ifndef OTTLA_CLIENT_RECORDS_MEMBERSHIP_H
#define OTTLA_CLIENT_RECORDS_MEMBERSHIP_H

#include "client/metadata.h"
#include "client/records/assignment.h"
#include "client/records/settings.h"

struct group_heartbeat;

struct membership {
    struct client *client;
    const struct consumer_settings *settings;
    char *member_id;    /* null: none */
    int32_t generation; /* or the member epoch; -1: none */
    bool is_manual;     /* it only fetches and commits offsets, and does not join */
    bool needs_join;
    bool must_report; /* the next heartbeat is due at once */
    int32_t heartbeat_interval_ms;
    struct group_heartbeat *heartbeat; /* null: the classic protocol */
    struct arena arena;                /* for the next two members */
    struct strings subscribed;         /* of the consumer protocol */
    struct strings group_topics;       /* of all members if this one is the leader; else empty */
    int64_t group_partitions;          /* their partitions at the last assignment */
};

/* Starts outside the group. */
void membership_init(struct membership *membership, struct client *client,
                     const struct consumer_settings *settings);

/* Whether client_failure() is an ordinary step of a rebalance. */
bool membership_is_rebalancing(const struct membership *membership);

/* JoinGroup and SyncGroup, or ConsumerGroupHeartbeat, and then OffsetFetch. Fills the empty
 * assignment; a position is the committed offset. The caller must install it before it reads on. */
MUST_USE bool membership_join(struct membership *membership, struct strings topics,
                              uint64_t deadline, struct assignment *assignment);

/* Sets the position of each partition that has a committed offset. */
MUST_USE bool membership_fetch_offsets(struct membership *membership, struct assignment *assignment,
                                       uint64_t deadline);

/* Sends a heartbeat. */
MUST_USE bool membership_heartbeat(struct membership *membership, uint64_t deadline);

/* As the leader, asks for a rebalance if the group's topics have other partitions now. */
MUST_USE bool membership_check_topics(struct membership *membership, uint64_t deadline);

/* Commits the positions that differ from their committed offsets. */
MUST_USE bool membership_commit(struct membership *membership, struct assignment *assignment,
                                uint64_t deadline);

/* Leaves the group, unless the member is static, and releases the state. */
void membership_close(struct membership *membership, uint64_t deadline);

#endif
