/* A link in the states RESOLVING and CONNECTING. */
#include "broker/peer/link_dial.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/node.h"
#include "broker/peer/histories.h"
#include "broker/peer/peer_table.h"
#include "broker/peer/routes/reverse.h"
#include "broker/security/node_security.h"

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

/* Tries the addresses from the current one on. errno says why the previous one has failed. */
static void try_address(struct peer_link *link)
{
    const struct dial_security *dial = dial_of(link);
    if (dial != NULL && dial->failure != NULL) {
        link_give_up(link, dial->failure);
        return;
    }
    for (; link->address < link->addresses.count; link->address++) {
        link->transport =
            transport_connect(&link->addresses.list[link->address], LINK_UNACKNOWLEDGED_MS);
        if (link->transport != NULL) {
            link_dial_await(link);
            return;
        }
    }
    link_break(link, strerror(errno));
}

void link_dial_next(struct peer_link *link, int error)
{
    transport_close(link_take_transport(link));
    link->address++;
    errno = error;
    try_address(link);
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

static void resolved(struct shard *shard, struct mail *mail)
{
    struct resolve_job *job = container_of(mail, struct resolve_job, mail);
    struct peer_link *link = job->owner;
    assert(job->shard == shard);
    (void)shard;
    if (link != NULL) {
        assert(link->job == job && link->state == LINK_RESOLVING);
        link->job = NULL;
        link->addresses = job->addresses;
        link->address = 0;
        if (job->error != NULL) {
            link_break(link, job->error);
        } else {
            try_address(link);
        }
    }
    free(job);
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
    assert(link->transport == NULL && link->job == NULL);
    if (place == NULL) { /* the recorded address is invalid, or the other node is to connect */
        shard_timer_set(link->shard, &link->timer, LINK_BACKOFF_MAX_MS);
        peers_link_broken(link);
        return;
    }
    link->place = *place;
    link->address = 0;
    link->is_reversed = false;
    if (link->is_pinned || detour_choose(link) ||
        resolver_numeric(place->host, place->port, &link->addresses)) {
        try_address(link);
        return;
    }
    struct resolve_job *job = memory_new_zero(1, sizeof *job);
    job->mail.run = resolved;
    job->shard = link->shard;
    job->owner = link;
    job->port = place->port;
    memcpy(job->host, place->host, sizeof job->host);
    link->job = job;
    link->state = LINK_RESOLVING;
    resolver_ask(link->shard->broker->resolver, job);
}
