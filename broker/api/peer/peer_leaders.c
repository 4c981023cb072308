/* PeerLeaders: another node says which groups it leads, and which of their replicas lag, or that it
 * leads one no more. On a new link it names all that it leads, so that what it ceased to lead while
 * there was none, or in an earlier life, is over. Each shard takes over what concerns its groups,
 * as it alone may write their entries in the directory. There is no answer. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/api/handlers.h"
#include "broker/node.h"
#include "broker/replica/peer_service.h"
#include "broker/request/request.h"
#include "broker/metadata/topic_image.h"
#include "broker/peer/directory.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peer_table.h"
#include "broker/peer/routes/reach.h"
#include "messages/peer.h"

struct told_leader {
    uint64_t group;
    int32_t epoch;
    uint64_t lag;
    bool leads;
};

struct leaders_leg {
    struct mail mail;
    int32_t leader;
    uint32_t its_shard;          /* which said so */
    uint32_t its_shard_count;    /* 0: these are not all of that shard */
    size_t count;
    struct told_leader told[];
};

static int by_group(const void *left, const void *right)
{
    const struct told_leader *a = left;
    const struct told_leader *b = right;
    return (a->group > b->group) - (a->group < b->group);
}

static bool is_named(const struct leaders_leg *leg, uint64_t group)
{
    const struct told_leader key = {.group = group};
    return leg->count > 0 &&
           bsearch(&key, leg->told, leg->count, sizeof leg->told[0], by_group) != NULL;
}

/* The others of its shard, as far as they are of this shard, are not led by it any more. */
static void end_others(const struct shard *shard, struct leaders_leg *leg)
{
    struct directory *directory = shard->broker->directory;
    if (leg->count > 0) {
        qsort(leg->told, leg->count, sizeof leg->told[0], by_group);
    }
    uint64_t group = directory_next_led(directory, 0, leg->leader);
    for (; group != DIRECTORY_NO_GROUP;
         group = directory_next_led(directory, group + 1, leg->leader)) {
        if (broker_shard_of(shard->broker, group) == shard &&
            group % leg->its_shard_count == leg->its_shard && !is_named(leg, group)) {
            directory_set_ended(directory, group, leg->leader,
                                directory_get(directory, group).epoch);
        }
    }
}

static void arrived(struct shard *shard, struct mail *mail)
{
    struct leaders_leg *leg = container_of(mail, struct leaders_leg, mail);
    assert(leg->leader != shard->broker->node_id);
    struct directory *directory = shard->broker->directory;
    for (size_t i = 0; i < leg->count; i++) {
        const struct told_leader *told = &leg->told[i];
        if (told->leads) {
            directory_set_told(directory, told->group, leg->leader, told->epoch, told->lag);
            replicas_leader_announced(shard->replicas, told->group);
        } else {
            directory_set_ended(directory, told->group, leg->leader, told->epoch);
        }
    }
    if (leg->its_shard_count > 0) {
        end_others(shard, leg);
    }
    free(leg);
}

static bool is_possible(const struct peer_leaders_request_leader *wire)
{
    return wire->group >= 0 && wire->epoch >= 0 && (uint64_t)wire->group < PARTITION_GROUP_ID_END;
}

static bool belongs_to(const struct peer_leaders_request_leader *wire, const struct shard *shard)
{
    return is_possible(wire) && broker_shard_of(shard->broker, (uint64_t)wire->group) == shard;
}

static void post_leg(const struct request *request, struct shard *shard)
{
    const struct peer_leaders_request *wire = request->message;
    size_t count = 0;
    for (int32_t i = 0; i < wire->leaders_count; i++) {
        count += belongs_to(&wire->leaders[i], shard);
    }
    bool are_all = wire->shard_count > 0 && wire->shard >= 0;
    if (count == 0 && !are_all) {
        return;
    }
    struct leaders_leg *leg = memory_new(sizeof *leg + count * sizeof leg->told[0]);
    *leg = (struct leaders_leg){
        .mail.run = arrived,
        .leader = request->api_version >= 1 ? wire->leader_id
                                            : liveness_id(request->connection->peer),
        .its_shard = are_all ? (uint32_t)wire->shard : 0,
        .its_shard_count = are_all ? (uint32_t)wire->shard_count : 0,
    };
    for (int32_t i = 0; i < wire->leaders_count; i++) {
        if (belongs_to(&wire->leaders[i], shard)) {
            leg->told[leg->count++] =
                (struct told_leader){.group = (uint64_t)wire->leaders[i].group,
                                     .epoch = wire->leaders[i].epoch,
                                     .lag = (uint64_t)wire->leaders[i].lag,
                                     .leads = wire->leaders[i].leads};
        }
    }
    shard_post(shard, &leg->mail);
}

static bool is_from_controller(const struct connection *connection)
{
    const struct shard *shard = connection->shard;
    const struct peer_link *link =
        shard->peers != NULL ? peers_link(shard, liveness_id(connection->peer)) : NULL;
    return connection->is_reversed || (link != NULL && link->is_to_controller);
}

void peer_leaders_handle(struct request *request)
{
    struct broker *broker = request->home->broker;
    assert(request->connection->peer != NULL);
    if (request->connection->peer_since_ms != atomic_load(&request->connection->peer->since_ms)) {
        request_finish_silently(request, request->home, true); /* late, from a replaced process */
        return;
    }
    const struct peer_leaders_request *wire = request->message;
    bool is_wanted = request->api_version == 0 || (is_from_controller(request->connection) &&
                                                   reach_note_serving(broker, wire->leader_id));
    for (int i = 0; i < broker->shard_count && is_wanted; i++) {
        post_leg(request, &broker->shards[i]);
    }
    request->home->work++;
    request_finish_silently(request, request->home, false);
}
