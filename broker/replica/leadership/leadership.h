/* A shard's view of which brokers should get leaderships by an automatic transfer. Elections and
 * ElectLeaders do not depend on it. */
#ifndef OTTLA_BROKER_REPLICA_LEADERSHIP_LEADERSHIP_H
#define OTTLA_BROKER_REPLICA_LEADERSHIP_LEADERSHIP_H

#include <stdbool.h>
#include <stdint.h>

struct group;
struct node_guard;
struct replicas;

enum { LEADERSHIP_MAX_TRANSFERS = 256 }; /* that a shard starts in a second, for one reason */

struct leadership {
    uint64_t next_tick_ms;
    struct node_guard *guards; /* owned; one for each place of the liveness table, or null */
};

/* Observes the other nodes and this node's disks, once a second. */
void leadership_tick(struct replicas *replicas, uint64_t now_ms);

/* Counts a failure of the node, however soon it is back. */
void leadership_peer_lost(struct replicas *replicas, int32_t node);

/* Whether the broker is neither fenced nor stopping, and its disk neither full nor slow. */
bool leadership_is_eligible(const struct group *group, int32_t node);

/* Whether it is eligible, and has been healthy for long enough (flap_guard.h). */
bool leadership_may_return(const struct group *group, int32_t node);

/* Transfers the leadership to a voter that has caught up and whose disk is not slow, if any. */
void leadership_give_up(struct group *group);

#endif
