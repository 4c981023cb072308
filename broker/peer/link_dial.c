/* A link in the states RESOLVING and CONNECTING. */
#include "broker/peer/link_dial.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "broker/node.h"
#include "broker/peer/histories.h"
#include "broker/peer/peer_table.h"
#include "broker/peer/routes/reverse.h"
#include "broker/security/node_security.h"
#include "io/clock.h"
#include "io/problems.h"
#include "messages/peer.h"

enum { CONNECT_MS = 1000 };

static const struct place *next_hop(const struct peer_link *link)
{
    return link->detour.is_at_relay ? &link->detour.place : &link->place;
}

/* Null for PLAINTEXT. */
static const struct dial_security *dial_of(const struct peer_link *link)
{
    return next_hop(link)->is_broker ? next_hop(link)->dial
                                     : node_security_dial_controller(link->shard->broker->security);
}

void link_dial_await(struct peer_link *link)
{
    const struct dial_security *dial = dial_of(link);
    link->state = LINK_CONNECTING;
    if (dial != NULL && dial->tls != NULL) {
        transport_use_tls(link->transport, dial->tls, next_hop(link)->host);
    }
    link_attach(link);
    transport_await_writable(link->transport);
    shard_timer_set(link->shard, &link->timer,
                    dial != NULL ? CONNECT_MS + LINK_HELLO_MS : CONNECT_MS);
}

/* Tries the addresses from the current one on. */
static void try_address(struct peer_link *link)
{
    const struct dial_security *dial = dial_of(link);
    if (dial != NULL && dial->failure != NULL) {
        link_give_up(link, dial->failure);
        return;
    }
    for (; link->address < link->addresses.count; link->address++) {
        struct sockaddr_storage address = {0};
        memcpy(&address, &link->addresses.list[link->address], sizeof(union ip_address));
        link->transport = transport_connect(&address, LINK_UNACKNOWLEDGED_MS);
        if (link->transport != NULL) {
            link_dial_await(link);
            return;
        }
        link->dial.error = errno;
    }
    link_break(link, link->dial.error != 0 ? strerror(link->dial.error)
                                           : "all addresses of that name belong to other nodes");
}

void link_dial_next(struct peer_link *link, int error)
{
    transport_close(link_take_transport(link));
    link->address++;
    if (error != 0) {
        link->dial.error = error;
    } else {
        link->detour.has_response = link->dial.why[0] != '\0';
    }
    try_address(link);
}

bool link_dial_is_astray(const struct peer_link *link, const struct peer_hello_response *hello)
{
    return link->addresses.count > 1 && !link->is_reversed && hello->node_id != link->node &&
           view_is(hello->cluster_id, link->shard->broker->cluster_id);
}

bool link_dial_goes_on(struct peer_link *link, const char **why, uint64_t *wait_ms)
{
    struct link_dial *dial = &link->dial;
    if (link->is_reversed || link->addresses.count <= 1) {
        return false;
    }
    if (link->address == link->addresses.count) {
        if (dial->why[0] != '\0') {
            *why = dial->why;
            *wait_ms = dial->wait_ms;
        }
        return false;
    }
    if (dial->why[0] == '\0') {
        snprintf(dial->why, sizeof dial->why, "%s", *why);
        dial->wait_ms = *wait_ms;
    }
    link->address++;
    try_address(link);
    return true;
}

void link_dial_ended(struct peer_link *link)
{
    int error = transport_connect_error(link->transport);
    if (error == 0) {
        link_connected(link, dial_of(link), next_hop(link)->host);
    } else if (error == EPROTO) {
        char text[160];
        link->detour.has_response = true;
        snprintf(text, sizeof text, "TLS failed: %s", transport_error_text(link->transport, error));
        link_break(link, text);
    } else {
        link_dial_next(link, error);
    }
}

static void warn_of_lookup(struct peer_link *link, const char *error)
{
    if (link->shard->number == 0) {
        problem_note(PROBLEM_LINK_LOOKUP, ABOUT(.subject = view_text(link->place.host)),
                     "Cannot resolve %s: %s. Trying its last known addresses.", link->place.host,
                     error);
    }
}

static void put_first(struct ip_addresses *addresses, const union ip_address *first)
{
    for (int i = 1; i < addresses->count; i++) {
        if (memcmp(&addresses->list[i].v6, &first->v6, sizeof first->v6) == 0) {
            addresses->list[i] = addresses->list[0];
            addresses->list[0] = *first;
        }
    }
}

/* The last addresses serve even if the name is gone, because PeerHello checks the node. */
void link_dial_resolve(struct peer_link *link)
{
    struct resolution found;
    uint32_t wait_ms =
        resolver_poll(link->place.host, link->place.port, link->dial.start_ms, &found);
    if (wait_ms > 0) {
        link->state = LINK_RESOLVING;
        shard_timer_set(link->shard, &link->timer, wait_ms);
        return;
    }
    link->addresses = found.addresses;
    if (found.addresses.count == 0) {
        link_break(link, found.error);
        return;
    }
    if (found.error != NULL) {
        warn_of_lookup(link, found.error);
    }
    put_first(&link->addresses, &link->dial.first);
    try_address(link);
}

void link_dial(struct peer_link *link)
{
    if (!histories_are_loaded(link->shard->broker->histories)) {
        shard_timer_set(link->shard, &link->timer, 1);
        return;
    }
    if (peers_rests(link)) {
        shard_timer_set(link->shard, &link->timer, LINK_BACKOFF_MAX_MS);
        return;
    }
    const struct place *place = reverse_place_to_dial(link);
    assert(link->transport == NULL);
    if (place == NULL) { /* the recorded address is invalid, or the other node is to connect */
        shard_timer_set(link->shard, &link->timer, LINK_BACKOFF_MAX_MS);
        peers_link_broken(link);
        return;
    }
    if (link->address < link->addresses.count) { /* it has not failed there */
        link->dial.first = link->addresses.list[link->address];
    }
    link->dial.start_ms = clock_monotonic_ms();
    link->dial.error = 0;
    link->dial.why[0] = '\0';
    link->place = *place;
    link->address = 0;
    link->is_reversed = false;
    if (link->is_pinned || detour_choose(link)) {
        try_address(link);
    } else {
        link->addresses.count = 0;
        link_dial_resolve(link);
    }
}
