/* The links of one shard. What a turn wants to send is collected in the links and leaves in one
 * deferred task; shard 0 also beats and watches for silence. Failures belong to the links. */
#include "broker/peer/peers.h"

#include <assert.h>
#include <stdlib.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "broker/net/detail_counters.h"
#include "broker/node.h"
#include "broker/peer/data_link.h"
#include "broker/peer/directory.h"
#include "broker/peer/express.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peer_table.h"
#include "broker/peer/routes/reach.h"
#include "broker/peer/routes/relay.h"
#include "broker/peer/shard_beats.h"
#include "io/clock.h"
#include "messages/api_keys.h"
#include "messages/peer.h"

/* A check that comes later than this says nothing about the others: this node was stopped. */
enum { LATE_CHECK_MS = 3 * LIVENESS_BEAT_MS };

static struct peer_link **hint_of(struct peers *peers, int32_t node)
{
    return &peers->hints[(uint32_t)node % PEERS_HINTS];
}

struct peer_link *peers_link(const struct shard *shard, int32_t node)
{
    struct peers *peers = shard->peers;
    struct peer_link **hint = hint_of(peers, node);
    if (*hint != NULL && (*hint)->node == node) {
        return *hint;
    }
    LIST_EACH(struct peer_link, link, &peers->links, link) {
        if (link->node == node && link->main == NULL) {
            *hint = link;
            return link;
        }
    }
    return NULL;
}

void peers_due(struct peer_link *link)
{
    struct peers *peers = link->shard->peers;
    list_push_back_once(&peers->due, &link->due);
    shard_defer(link->shard, &peers->flush);
}

static void free_leaving(struct peers *peers)
{
    struct list_link *at;
    while ((at = list_pop_front(&peers->leaving)) != NULL) {
        link_free(container_of(at, struct peer_link, link));
    }
}

static void flush(struct shard_task *task)
{
    struct peers *peers = container_of(task, struct peers, flush);
    struct list_link *at;
    peer_calls_fail(peers);
    while ((at = list_pop_front(&peers->due)) != NULL) {
        struct peer_link *link = container_of(at, struct peer_link, due);
        link_flush(link);
        link_flow_give_turns(link);
    }
    free_leaving(peers);
}

/* The first main link at or behind `at`, or null. */
static struct peer_link *main_from(const struct peers *peers, struct list_link *at)
{
    while (at != NULL && container_of(at, struct peer_link, link)->main != NULL) {
        at = list_next(&peers->links, at);
    }
    return at != NULL ? container_of(at, struct peer_link, link) : NULL;
}

static void beat(struct shard_timer *timer)
{
    struct peers *peers = container_of(timer, struct peers, beat);
    uint64_t now_ms = clock_monotonic_ms();
    struct peer_link *next;
    for (struct peer_link *link = main_from(peers, list_first(&peers->links)); link != NULL;
         link = next) {
        /* One that breaks may leave the list, with its data link. */
        next = main_from(peers, list_next(&peers->links, &link->link));
        reach_send(link, now_ms);
        link_beat(link);
    }
    if (now_ms - peers->beat_ms < LATE_CHECK_MS) {
        liveness_check(peers->shard->broker, now_ms);
    }
    peers->beat_ms = now_ms;
    shard_timer_set(peers->shard, timer, LIVENESS_BEAT_MS);
}

void peers_open(struct shard *shard)
{
    struct peers *peers = memory_new_zero(1, sizeof *peers);
    assert(shard->peers == NULL);
    peers->shard = shard;
    peers->flush.run = flush;
    list_init(&peers->links);
    list_init(&peers->due);
    list_init(&peers->leaving);
    list_init(&peers->failed);
    list_init(&peers->relays);
    list_init(&peers->watches);
    shard->peers = peers;
}

static void start_beat(struct peers *peers)
{
    if (peers->shard->number != 0 || peers->beat.set) {
        return;
    }
    peers->beat.run = beat;
    shard_timer_set(peers->shard, &peers->beat, LIVENESS_BEAT_MS);
    peers->beat_ms = clock_monotonic_ms();
}

struct peer_link *peers_add(struct shard *shard, int32_t node, const struct places *places)
{
    struct broker *broker = shard->broker;
    assert(node >= 0 && node != broker->node_id);
    atomic_store(&broker->liveness->any, true);
    liveness_add(broker->liveness, node);
    struct peer_link *link = link_new(shard, node, places);
    list_push_back(&shard->peers->links, &link->link);
    start_beat(shard->peers);
    return link;
}

void peers_put(struct shard *shard, const struct peer_address *address)
{
    struct places places = {0};
    struct place place = place_of(address->host, address->port);
    place.is_broker = address->is_broker;
    place.dial = address->dial;
    assert(address->node >= 0);
    if (address->node == shard->broker->node_id) {
        return;
    }
    struct peer_link *link = peers_link(shard, address->node);
    if (link == NULL) {
        places_record(&places, &place);
        peers_add(shard, address->node, &places);
    } else if (places_record(&link->places, &place)) {
        link_moved(link);
    }
}

void peers_meet(struct shard *shard)
{
    struct places places = {0};
    assert(shard->number == 0);
    if (shard->broker->meeting_places->count > 0) {
        places_next(&places, shard->broker->meeting_places);
        list_push_back(&shard->peers->links, &link_new(shard, LINK_ANYBODY, &places)->link);
    }
}

bool peers_has_controller(const struct broker *broker)
{
    int32_t leader = directory_get(broker->directory, METADATA_GROUP_ID).leader;
    return leader >= 0 && peers_is_alive(broker, leader);
}

bool peers_rests(const struct peer_link *link)
{
    const struct broker *broker = link->shard->broker;
    if (link->main != NULL) {
        return link->main->state != LINK_UP;
    }
    return link->node == LINK_ANYBODY &&
           directory_get(broker->directory, METADATA_GROUP_ID).leader >= 0;
}

static void leave(struct peers *peers, struct peer_link *link)
{
    if (link->express != NULL) {
        leave(peers, link->express);
        link->express = NULL;
    }
    peer_calls_closed(link);
    list_remove(&link->link);
    *hint_of(peers, link->node) = NULL;
    list_push_back(&peers->leaving, &link->link);
    shard_defer(peers->shard, &peers->flush);
}

void peers_leave(struct peer_link *link)
{
    struct peers *peers = link->shard->peers;
    assert(!link->is_express);
    if (link->data != NULL) {
        leave(peers, link->data); /* first, so that it is freed first */
        link->data = NULL;
    }
    if (link->main != NULL) {
        link->main->data = NULL;
    }
    leave(peers, link);
}

void peers_drop(struct shard *shard, int32_t node)
{
    struct peer_link *link = peers_link(shard, node);
    if (link != NULL) {
        peers_leave(link);
    }
}

void peers_forget(struct shard *shard, int32_t node)
{
    struct peer_link *link = peers_link(shard, node);
    if (link != NULL && link->places.recorded.port != 0) {
        places_forget(&link->places);
    }
}

void peers_close(struct shard *shard)
{
    struct peers *peers = shard->peers;
    struct list_link *at;
    if (peers == NULL) {
        return;
    }
    while ((at = list_first(&peers->links)) != NULL) {
        peers_leave(container_of(at, struct peer_link, link));
    }
    relays_close(peers);
    shard_beats_close(peers);
    peer_calls_fail(peers);
    free_leaving(peers);
    assert(list_is_empty(&peers->due));
    list_unlink(&peers->flush.link);
    shard_timer_stop(&peers->beat);
    shard->peers = NULL;
    free(peers);
}

/* The link for the group's messages to the node, or null. */
static struct peer_link *link_for(const struct shard *shard, uint64_t group, int32_t node)
{
    struct peer_link *link = shard->peers != NULL ? peers_link(shard, node) : NULL;
    return group == METADATA_GROUP_ID ? link : data_link_of(link);
}

bool peers_has_room(struct shard *shard, uint64_t group, int32_t node, uint64_t bytes,
                    bool is_first)
{
    struct peer_link *link = link_for(shard, group, node);
    if (link == NULL || link->state != LINK_UP) {
        return true;
    }
    /* A small append waits for the reply to its predecessor, and is then the first. Behind the
     * backlog, it would keep all later ones of its group from being first. */
    return express_has_room(link, bytes) ? is_first : link_flow_take_room(link, group, bytes);
}

bool peers_are_full(const struct shard *shard)
{
    return shard->peers != NULL && shard->peers->waiter_count > 0;
}

bool peers_is_congested(const struct shard *shard, int32_t node)
{
    const struct peer_link *link = link_for(shard, METADATA_GROUP_ID + 1, node);
    return link != NULL && link->flow.is_late && !link_flow_is_stalled(&link->flow);
}

unsigned peers_round_trip_ms(const struct shard *shard, int32_t node)
{
    const struct peer_link *link = link_for(shard, METADATA_GROUP_ID + 1, node);
    return link != NULL ? link->flow.round_trip_ms : 0;
}

void peers_send(struct shard *shard, uint64_t group, const struct raft_message *message,
                struct payload_place place)
{
    struct peer_link *link = peers_link(shard, message->to);
    assert(message->to != shard->broker->node_id);
    assert(message->from == shard->broker->node_id);
    if (link != NULL) {
        if (message->kind == RAFT_HEARTBEAT && message->sleep) {
            shard_beats_extend(link);
        }
        if (group != METADATA_GROUP_ID) {
            link = data_link_of(link);
            express_open(link);
        }
        link_send_raft(express_route_raft(link, message), group, message, place);
        if (detail_counters_of(shard) != NULL && group != METADATA_GROUP_ID) {
            detail_counters_of(shard)->replication_bytes_out += raft_payload_bytes(message);
        }
    }
}

/* All announcements take the links of shard 0. They then stay in order with the complete list on a
 * new link, whichever map from groups to shards the receiver has. */
struct announcement {
    struct mail mail;
    struct peer_leaders_request_leader leader;
};

static void send_announcement(struct shard *shard, struct mail *mail)
{
    struct announcement *announcement = container_of(mail, struct announcement, mail);
    struct peers *peers = shard->peers; /* they end before the groups do */
    struct peer_link *link = peers != NULL ? main_from(peers, list_first(&peers->links)) : NULL;
    for (; link != NULL; link = main_from(peers, list_next(&peers->links, &link->link))) {
        link_send_leader(link, &announcement->leader);
    }
    memory_free(announcement);
}

static void announce(struct shard *shard, struct peer_leaders_request_leader leader)
{
    if (shard->peers == NULL || !peers_any(shard->broker)) {
        return;
    }
    struct announcement *announcement = memory_new(sizeof *announcement);
    *announcement = (struct announcement){.mail.run = send_announcement, .leader = leader};
    if (shard->number == 0) {
        send_announcement(shard, &announcement->mail);
    } else {
        shard_post_batched(&shard->broker->shards[0], &announcement->mail);
    }
}

static struct peer_leaders_request_leader leads(uint64_t group, int32_t epoch, uint64_t lag)
{
    return (struct peer_leaders_request_leader){
        .group = (int64_t)group, .epoch = epoch, .lag = (int64_t)lag, .leads = true};
}

void peers_tell_leader(struct shard *shard, uint64_t group, int32_t epoch, uint64_t lag)
{
    announce(shard, leads(group, epoch, lag));
}

void peers_tell_end(struct shard *shard, uint64_t group, int32_t epoch)
{
    announce(shard, (struct peer_leaders_request_leader){.group = (int64_t)group, .epoch = epoch});
}

const struct meeting_places *peers_meeting(const struct peer_link *link)
{
    assert(link->shard->broker != NULL);
    bool meets = link->shard->number == 0 && link->main == NULL && link->purpose == NULL;
    return meets ? link->shard->broker->meeting_places : NULL;
}

void peers_link_broken(struct peer_link *link)
{
    const struct broker *broker = link->shard->broker;
    assert(link->state != LINK_UP);
    if (link->node != LINK_ANYBODY && link->main == NULL && link->purpose == NULL &&
        link->places.recorded.port == 0 && !peers_is_alive(broker, link->node)) {
        peers_leave(link);
    }
}

/* A node came in, or was met. */
struct place_mail {
    struct mail mail;
    int32_t node;
    struct place place;
    bool came;
};

static void take_place(struct shard *shard, struct mail *mail)
{
    struct place_mail *told = container_of(mail, struct place_mail, mail);
    struct peer_link *link = shard->peers != NULL ? peers_link(shard, told->node) : NULL;
    struct places places = {0};
    if (link == NULL) {
        if (shard->peers != NULL && places_tell(&places, &told->place)) {
            peers_add(shard, told->node, &places);
        }
    } else if (told->came ? places_tell(&link->places, &told->place)
                          : link->state != LINK_UP && places_meet(&link->places, &told->place)) {
        link_moved(link);
    } else if (told->came) {
        link_hurry(link);
    }
    free(told);
}

static void tell_place(struct broker *broker, int i, int32_t node, const struct place *place,
                       bool came)
{
    struct place_mail *mail = memory_new_zero(1, sizeof *mail);
    assert(node != broker->node_id);
    mail->mail.run = take_place;
    mail->node = node;
    mail->place = *place;
    mail->came = came;
    shard_post(&broker->shards[i], &mail->mail);
}

void peers_came(struct broker *broker, int32_t node, int32_t shard, int32_t shard_count,
                const struct place *place)
{
    assert(shard_count > 0);
    for (int i = 0; i < broker->shard_count; i++) {
        if (i % shard_count == shard) {
            tell_place(broker, i, node, place, true);
        }
    }
}

void peers_met(const struct peer_link *link, int32_t node, struct view cluster_id)
{
    struct broker *broker = link->shard->broker;
    bool is_other = view_is(cluster_id, broker->cluster_id) && node != link->node &&
                    node != broker->node_id && node >= 0 && node < INT32_MAX && link->main == NULL;
    for (int i = 0; i < broker->shard_count && is_other; i++) {
        tell_place(broker, i, node, &link->place, false);
    }
}

/* A change in the leader cache during this pass is announced after it. */
static void send_all_leaderships(struct peer_link *link)
{
    const struct directory *directory = link->shard->broker->directory;
    int32_t self = link->shard->broker->node_id;
    for (uint64_t group = directory_next_led(directory, 0, 0, 1, self); group != DIRECTORY_NO_GROUP;
         group = directory_next_led(directory, group + 1, 0, 1, self)) {
        const struct group_leader known = directory_get(directory, group);
        const struct peer_leaders_request_leader leader =
            leads(group, known.epoch, directory_lag(directory, group));
        if (known.leader == self) {
            link_send_leader(link, &leader);
        }
    }
    link->leaders_are_all = true;
}

void peers_link_up(struct peer_link *link)
{
    assert(link->state == LINK_UP);
    if (link->is_express) {
        return;
    }
    if (link->main != NULL) { /* partition groups may have given up on the node meanwhile */
        link->shard->broker->peer_listener->node_back(link->shard, link->node);
        return;
    }
    if (link->shard->number == 0) {
        send_all_leaderships(link);
    }
    peers_due(link);
}

void peers_write_leaders(struct peer_link *link)
{
    struct peer_leaders_request request = {
        .shard_count = link->leaders_are_all ? 1 : 0,
        .leaders = link->leaders,
        .leaders_count = (int32_t)link->leader_count,
    };
    struct buffer body = {0};
    if (link->leader_count == 0 && !link->leaders_are_all) {
        return;
    }
    message_encode_valid(&peer_leaders_request_type, 0, &request, &body);
    link_request(link, API_PEER_LEADERS, 0, buffer_view(&body));
    buffer_free(&body);
    link->leader_count = 0;
    link->leaders_are_all = false;
}

bool peers_is_alive(const struct broker *broker, int32_t node)
{
    return node == broker->node_id ||
           (node >= 0 && liveness_is_alive(liveness_find(broker->liveness, node),
                                           clock_monotonic_ms()));
}

bool peers_is_doubtful(const struct shard *shard, int32_t node)
{
    const struct peer_link *link = shard->peers != NULL ? peers_link(shard, node) : NULL;
    if (link == NULL) {
        return false;
    }
    if (link->state != LINK_UP) {
        return link->down_ms != 0 &&
               clock_monotonic_ms() - link->down_ms < shard->broker->liveness->silent_ms;
    }
    return transport_peek(link->transport) == TRANSPORT_ENDED;
}

bool peers_any(const struct broker *broker)
{
    return atomic_load_explicit(&broker->liveness->any, memory_order_relaxed);
}

/* A link that breaks may take others out of the list. */
static bool break_one_failed(struct peers *peers)
{
    LIST_EACH(struct peer_link, link, &peers->links, link) {
        const char *failure = link_flow_failure(link);
        if (failure != NULL) {
            link_break(link, failure);
            return true;
        }
    }
    return false;
}

void peers_tick(struct shard *shard, uint64_t now_ms)
{
    LIST_EACH(struct peer_link, link, &shard->peers->links, link) {
        link_flow_tick(link, now_ms);
    }
    while (break_one_failed(shard->peers)) {
    }
    peer_calls_tick(shard->peers, now_ms);
    detours_tick(shard->peers, now_ms);
    shard_beats_tick(shard->peers, now_ms);
}
