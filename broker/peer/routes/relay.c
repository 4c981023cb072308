/* A side is read only while its previous bytes have all been written to the other side, so TCP's
 * backpressure reaches the sender. An error or the end of either stream closes both. */
#include "broker/peer/routes/relay.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "broker/peer/data_link.h"
#include "broker/peer/peer_table.h"
#include "broker/peer/routes/reach.h"

enum { UNACKNOWLEDGED_MS = 4000, READS_PER_TURN = 8 };

struct side {
    struct relay *relay;
    struct side *other;
    struct transport *transport; /* the target's is null while it is being dialed */
    struct evbuffer *out;
};

struct relay {
    struct list_link link;
    struct peers *peers;
    struct list dialing;  /* the auxiliary link to the target, until it has connected */
    struct side sides[2]; /* the sender of PeerRelay, and the target */
};

static void close_relay(struct relay *relay)
{
    if (!list_is_empty(&relay->dialing)) {
        link_retire(container_of(list_first(&relay->dialing), struct peer_link, link));
    }
    for (int i = 0; i < 2; i++) {
        if (relay->sides[i].transport != NULL) {
            transport_close(relay->sides[i].transport);
        }
        evbuffer_free(relay->sides[i].out);
    }
    list_remove(&relay->link);
    relay->peers->relay_count--;
    free(relay);
}

/* Returns whether all was written. Otherwise the relay waits, or has been freed. */
static bool drain(struct side *side)
{
    while (evbuffer_get_length(side->out) > 0) {
        if (transport_write(side->transport, side->out, false) > 0) {
            continue;
        }
        if (errno == EAGAIN || errno == EINTR) {
            transport_set_reading(side->other->transport, false);
            transport_await_writable(side->transport);
        } else {
            close_relay(side->relay);
        }
        return false;
    }
    return true;
}

static void writable(void *owner)
{
    struct side *side = owner;
    if (drain(side)) {
        transport_set_reading(side->other->transport, true);
    }
}

static void readable(void *owner)
{
    struct side *side = owner;
    uint8_t bytes[RELAY_BUFFER_BYTES];
    for (int i = 0; i < READS_PER_TURN; i++) {
        ssize_t got = transport_read(side->transport, &(struct iovec){bytes, sizeof bytes}, 1);
        if (got <= 0) {
            if (got == 0 || (errno != EAGAIN && errno != EINTR)) {
                close_relay(side->relay);
            }
            return;
        }
        evbuffer_add(side->other->out, bytes, (size_t)got);
        if (!drain(side->other) || (size_t)got < sizeof bytes) {
            return;
        }
    }
}

static void target_connected(struct peer_link *link)
{
    static const struct transport_callbacks callbacks = {readable, writable};
    struct relay *relay = link->owner;
    relay->sides[1].transport = link_take_transport(link);
    link_retire(link);
    for (int i = 0; i < 2; i++) {
        struct side *side = &relay->sides[i];
        transport_detect_dead_host(side->transport, UNACKNOWLEDGED_MS);
        transport_attach(side->transport, relay->peers->shard, &callbacks, side);
        transport_set_reading(side->transport, true);
    }
}

static void target_failed(struct peer_link *link)
{
    close_relay(link->owner);
}

static bool is_dialed(const struct peer_link *link)
{
    return link != NULL && reach_is_direct(link) && !link->is_reversed;
}

/* Any other address may come from a PeerHello, whose sender chooses it freely. */
static bool is_at_recorded_place(const struct peer_link *link)
{
    return place_equal(&link->place, &link->places.recorded) &&
           link->place.is_broker == link->places.recorded.is_broker;
}

const struct peer_link *relay_find_target(const struct shard *shard, int32_t target, bool to_broker)
{
    struct peer_link *link = shard->peers != NULL ? peers_link(shard, target) : NULL;
    if (!is_dialed(link) || shard->peers->relay_count >= RELAYS_PER_SHARD) {
        return NULL;
    }
    const struct peer_link *data = data_link_of(link);
    if (to_broker) {
        return is_dialed(data) && data->place.is_broker ? data : NULL;
    }
    if (link->place.is_broker) { /* it may have become a voter since the link connected */
        return link->places.recorded.port != 0 && !link->places.recorded.is_broker ? link : NULL;
    }
    bool is_listener_known = link->is_to_controller || data != link || is_at_recorded_place(link);
    return is_listener_known ? link : NULL;
}

bool relay_is_host_of(const struct shard *shard, int32_t node, const char *address)
{
    const struct peer_link *link = shard->peers != NULL ? peers_link(shard, node) : NULL;
    char host[PEER_HOST_BYTES];
    if (!is_dialed(link) || strcmp(link->place.host, link->places.recorded.host) != 0 ||
        getnameinfo((const struct sockaddr *)&link->addresses.list[link->address],
                    sizeof link->addresses.list[0], host, sizeof host, NULL, 0,
                    NI_NUMERICHOST) != 0) {
        return false;
    }
    char prefix[sizeof host + 3];
    snprintf(prefix, sizeof prefix, strchr(host, ':') != NULL ? "[%s]:" : "%s:", host);
    return strncmp(address, prefix, strlen(prefix)) == 0;
}

/* The response is the last data under the sender's TLS session with this node. */
static bool respond(struct side *sender, int32_t correlation_id)
{
    uint8_t frame[10] = {0}; /* size, correlation id, error code */
    store_be32(frame, sizeof frame - 4);
    store_be32(frame + 4, (uint32_t)correlation_id);
    evbuffer_add(sender->out, frame, sizeof frame);
    bool is_sent = transport_write(sender->transport, sender->out, false) == (int)sizeof frame;
    transport_drop_tls(sender->transport);
    return is_sent;
}

void relay_open(struct shard *shard, struct transport *transport, int32_t correlation_id,
                const struct peer_link *target, bool to_broker)
{
    static const struct link_purpose purpose = {.logged_in = target_connected,
                                                .failed = target_failed};
    struct relay *relay = memory_new_zero(1, sizeof *relay);
    relay->peers = shard->peers;
    relay->sides[0] = (struct side){relay, &relay->sides[1], transport, evbuffer_new()};
    relay->sides[1] = (struct side){relay, &relay->sides[0], NULL, evbuffer_new()};
    list_init(&relay->dialing);
    list_push_back(&shard->peers->relays, &relay->link);
    shard->peers->relay_count++;
    if (!respond(&relay->sides[0], correlation_id)) {
        close_relay(relay);
        return;
    }
    bool is_new_voter = !to_broker && target->place.is_broker;
    struct places plain = {.recorded = is_new_voter ? target->places.recorded : target->place};
    plain.recorded.is_broker = true; /* so that the null `dial` applies */
    plain.recorded.dial = NULL;
    struct peer_link *link =
        link_new_auxiliary(shard, target->node, &plain, &purpose, &relay->dialing);
    link->owner = relay;
    if (!is_new_voter) {
        link_pin(link, target);
    }
}

void relays_close(struct peers *peers)
{
    struct list_link *next;
    for (struct list_link *at = list_first(&peers->relays); at != NULL; at = next) {
        next = list_next(&peers->relays, at);
        close_relay(container_of(at, struct relay, link));
    }
}
