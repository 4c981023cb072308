/* The choice between the direct path and a relay. Only a node that reports a direct link to the
 * target is asked, so a dead node causes no relay traffic, and a detour has one hop. */
#include "broker/peer/routes/detour.h"

#include "broker/peer/data_link.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peer_table.h"
#include "broker/peer/routes/reach.h"
#include "broker/security/node_security.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/random.h"
#include "messages/api_keys.h"

/* A detour starts when a link has been down for DIRECT_ONLY_MS and an attempt gets no response.
 * The link logs in at the relay and sends PeerRelay, and both then drop their TLS session. A
 * probe's connection replaces the detour after MIN_PROBES successes in a row, or up to
 * MAX_PROBES if the link has pending calls. A link also reconnects if its relay is unreachable,
 * or if its node has been unreachable for SUSPECT_MS while others report it. */
enum {
    DIRECT_ONLY_MS = 2 * REACH_INTERVAL_MS, /* reports about a dead node end within that */
    PROBE_INTERVAL_MS = 2000,
    MIN_PROBES = 3,
    MAX_PROBES = 8, /* then a busy link switches too, and its pending calls fail */
    PING_INTERVAL_MS = 500,
    SUSPECT_MS = 3000,
};

static struct liveness_node *node_of(const struct peer_link *link)
{
    return link->node >= 0 ? liveness_add(link->shard->broker->liveness, link->node) : NULL;
}

static bool is_node_relayed(const struct peer_link *link)
{
    const struct liveness_node *node = node_of(link);
    return node != NULL && atomic_load(&node->is_relayed);
}

/* The link whose address leads to `other` as a relay, or null. Traffic for an inter-broker listener
 * passes only through another inter-broker listener. */
static const struct peer_link *hop_through(const struct peer_link *link, struct peer_link *other)
{
    const struct peer_link *hop = link->place.is_broker ? data_link_of(other) : other;
    bool is_usable = other->main == NULL && other->node != link->node && reach_is_direct(hop) &&
                     !hop->is_reversed && !(link->place.is_broker && hop->is_to_controller) &&
                     (!link->detour.is_always_wanted || other->node == link->detour.relay) &&
                     reach_has(link->shard->broker, other->node, link->node);
    return is_usable ? hop : NULL;
}

/* A random one, which spreads the load and gets past a relay that fails. */
static const struct peer_link *find_hop(const struct peer_link *link)
{
    const struct list *links = &link->shard->peers->links;
    const struct peer_link *chosen = NULL;
    uint64_t count = 0;
    for (struct list_link *at = list_first(links); at != NULL; at = list_next(links, at)) {
        const struct peer_link *hop = hop_through(link, container_of(at, struct peer_link, link));
        if (hop != NULL && random_below(++count) == 0) {
            chosen = hop;
        }
    }
    return chosen;
}

static bool may_take(const struct peer_link *link)
{
    const struct place *place = &link->place;
    return link->purpose == NULL && !places_is_meeting(&link->places) &&
           (place->dial == NULL || place->dial->failure == NULL) &&
           !(place->is_broker && config_is_controller_only(link->shard->broker->config));
}

bool detour_choose(struct peer_link *link)
{
    struct detour *detour = &link->detour;
    bool is_wanted = detour->is_wanted || (!detour->has_failed && is_node_relayed(link));
    const struct peer_link *hop =
        detour->is_always_wanted || (is_wanted && may_take(link)) ? find_hop(link) : NULL;
    detour->has_response = false;
    detour->is_taken = detour->is_at_relay = hop != NULL;
    if (hop != NULL) {
        detour->relay = hop->node;
        detour->place = hop->place;
        link->addresses.list[0] = hop->addresses.list[hop->address];
        link->addresses.count = 1;
    }
    return hop != NULL;
}

bool detour_follows_failure(struct peer_link *link)
{
    struct detour *detour = &link->detour;
    detour->has_failed |= detour->is_taken;
    detour->is_wanted = !detour->is_taken && !detour->has_response && may_take(link) &&
                        clock_monotonic_ms() >= link->changed_ms + DIRECT_ONLY_MS &&
                        find_hop(link) != NULL;
    return detour->is_wanted;
}

void detour_request(struct peer_link *link)
{
    const struct broker *broker = link->shard->broker;
    const struct peer_relay_request request = {.node_id = broker->node_id,
                                               .incarnation = broker->self.incarnation,
                                               .target_id = link->node,
                                               .to_broker = link->place.is_broker};
    link_send(link, API_PEER_RELAY, 0, &request);
}

/* The node's addresses may have changed since the last probe. */
static void schedule_probe(struct peer_link *probe, int turn)
{
    const struct peer_link *link = probe->owner;
    probe->places = link->places;
    probe->places.at = turn;
    if (places_now(&probe->places, NULL) == NULL) {
        places_next(&probe->places, NULL);
    }
    shard_timer_set(probe->shard, &probe->timer, PROBE_INTERVAL_MS);
}

static void probe_failed(struct peer_link *probe)
{
    probe->detour.good_probes = 0;
    schedule_probe(probe, probe->places.at);
}

static void probe_greeted(struct peer_link *probe, const struct peer_hello_response *hello)
{
    struct peer_link *link = probe->owner;
    struct transport *transport = link_take_transport(probe);
    bool is_idle = list_is_empty(&link->calls) && link->outbox.message_count == 0 &&
                   evbuffer_get_length(link->out) == 0;
    if (++probe->detour.good_probes < (is_idle ? MIN_PROBES : MAX_PROBES)) {
        transport_close(transport);
        probe->state = LINK_WAITING;
        schedule_probe(probe, probe->places.at);
        return;
    }
    link->place = probe->place;
    link->addresses = probe->addresses;
    link->address = probe->address;
    link->announced_level = probe->announced_level;
    link->hello_ms = probe->hello_ms;
    link_adopt(link, transport, hello);
}

static void publish(const struct peer_link *link, bool is_relayed)
{
    struct liveness_node *node = node_of(link);
    if (!link->is_express) { /* counts as part of its owner */
        atomic_fetch_add(&link->shard->broker->liveness->relayed_links, is_relayed ? 1 : -1);
    }
    if (node != NULL && link->shard->number == 0 && link->main == NULL) {
        atomic_store(&node->is_relayed, is_relayed);
    }
}

void detour_begin(struct peer_link *link)
{
    static const struct link_purpose purpose = {.greeted = probe_greeted, .failed = probe_failed};
    struct peer_link *probe =
        link_new_auxiliary(link->shard, link->node, &link->places, &purpose, &link->auxiliaries);
    probe->owner = link;
    schedule_probe(probe, 0);
    publish(link, true);
    if (link->shard->number == 0 && !link->is_express) {
        problem_hold(PROBLEM_LINK_RELAYED, ABOUT_LINK(link),
                     "No direct connection to node %d at %s:%u; node %d relays the traffic.",
                     link->node, link->place.host, link->place.port, link->detour.relay);
    }
}

void detour_end(struct peer_link *link)
{
    if (link->detour.is_taken) {
        publish(link, false);
        problem_clear(PROBLEM_LINK_RELAYED, link);
    }
    link->detour = (struct detour){.is_wanted = link->detour.is_taken}; /* try another relay */
}

/* Why a link that is up leads nowhere, or null. A proxy may acknowledge data that it does not
 * deliver. A node that was never heard on this connection may simply have no link to this one. */
static const char *find_fault(struct peer_link *link, bool is_alive, uint64_t now_ms)
{
    struct detour *detour = &link->detour;
    const struct liveness_node *node = node_of(link);
    if (detour->is_taken && !peers_is_alive(link->shard->broker, detour->relay)) {
        return "its relay is unreachable";
    }
    if (is_alive || node == NULL || atomic_load(&node->heard_ms) <= link->changed_ms ||
        find_hop(link) == NULL) {
        detour->suspect_since_ms = 0;
    } else if (detour->suspect_since_ms == 0) {
        detour->suspect_since_ms = now_ms;
    } else if (now_ms >= detour->suspect_since_ms + SUSPECT_MS) {
        return "it is silent, although other nodes reach it";
    }
    return NULL;
}

void detours_tick(struct peers *peers, uint64_t now_ms)
{
    struct list_link *at = list_first(&peers->links);
    while (at != NULL) {
        struct peer_link *link = container_of(at, struct peer_link, link);
        at = list_next(&peers->links, at);
        if (link->state != LINK_UP) {
            continue;
        }
        bool is_alive = peers_is_alive(peers->shard->broker, link->node);
        const char *fault = find_fault(link, is_alive, now_ms);
        if (fault != NULL) {
            link_break(link, fault);
            at = list_first(&peers->links); /* links may have left the list */
        } else if (now_ms >= link->detour.ping_due_ms) {
            /* TCP notices a broken path only if there is data to deliver. */
            link->detour.ping_due_ms = now_ms + PING_INTERVAL_MS;
            bool is_doubtful = is_alive ? is_node_relayed(link) : link->detour.suspect_since_ms > 0;
            if (is_doubtful && evbuffer_get_length(link->out) == 0) {
                link_send(link, API_PEER_RAFT, 0, &peer_raft_request_default);
            }
        }
    }
}
