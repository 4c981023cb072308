/* Detours: a link that cannot connect to its node goes through a third one, the relay (relay.h).
 *
 * The layers above see an ordinary link, so one broken path fences no broker and hides no leader.
 * TLS, SASL and PeerHello run between the two ends. A probe keeps trying the direct path, and its
 * connection replaces the detour once that path is stable.
 */
#ifndef OTTLA_BROKER_PEER_ROUTES_DETOUR_H
#define OTTLA_BROKER_PEER_ROUTES_DETOUR_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/peer/places.h"

struct peer_link;
struct peers;

/* A link's route. All zero: direct. */
struct detour {
    bool is_wanted;        /* for the next attempt */
    bool is_always_wanted; /* an auxiliary link that uses its owner's relay */
    bool has_failed;       /* since the link was last up */
    bool is_taken;         /* by the current attempt or connection */
    bool is_at_relay;      /* the relay has not accepted PeerRelay yet */
    bool has_response;     /* the attempt has reached a process, so the path is not at fault */
    int32_t relay;
    struct place place; /* of the relay */
    int good_probes;    /* in a row */
    uint64_t ping_due_ms;
    uint64_t suspect_since_ms; /* others reach the node, but it is silent here; else 0 */
};

/* Chooses the route of a new attempt. True for a detour; link->addresses is then the relay's. */
bool detour_choose(struct peer_link *link);

/* After a failed attempt: whether the same address is to be tried through a relay now. */
bool detour_follows_failure(struct peer_link *link);

/* Sends PeerRelay, after the login to the relay. */
void detour_request(struct peer_link *link);

/* The link has come up through a relay. */
void detour_begin(struct peer_link *link);

/* A link, direct or not, ceases to be up. */
void detour_end(struct peer_link *link);

/* Finds the shard's connections that are open but lead nowhere. */
void detours_tick(struct peers *peers, uint64_t now_ms);

#endif
