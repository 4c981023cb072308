/* PeerLeaders: another node says which groups it leads, and which of their replicas lag, or that it
 * leads one no more. On a new link it names all that it leads, so that what it ceased to lead while
 * there was none, or in an earlier life, is over. Each shard takes over what concerns its groups,
 * as it alone may write their entries in the directory. There is no answer. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/sorted.h"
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
    bool is_relayed;             /* by a controller */
    bool is_complete;            /* it leads no other group */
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

static void end_leadership(const struct shard *shard, uint64_t group, int32_t leader, int32_t epoch)
{
    directory_set_ended(shard->broker->directory, group, leader, epoch);
    replicas_leader_ended(shard->replicas, group, leader, epoch);
}

/* It no longer leads the other groups of this shard. */
static void end_others(const struct shard *shard, struct leaders_leg *leg)
{
    struct directory *directory = shard->broker->directory;
    sort_items(leg->told, leg->count, sizeof leg->told[0], by_group);
    unsigned number = (unsigned)shard->number;
    unsigned count = (unsigned)shard->broker->shard_count;
    for (uint64_t group = directory_next_led(directory, 0, number, count, leg->leader);
         group != DIRECTORY_NO_GROUP;
         group = directory_next_led(directory, group + 1, number, count, leg->leader)) {
        if (!is_named(leg, group)) {
            end_leadership(shard, group, leg->leader, directory_get(directory, group).epoch);
        }
    }
}

/* A controller's report may be older than the leader's own announcement. The leader repeats that
 * only on a new link, so the report must not replace it while the old link may still recover. */
static bool is_announced_directly(const struct broker *broker, int32_t leader,
                                  const struct told_leader *told)
{
    const struct liveness_node *node = liveness_find(broker->liveness, leader);
    const struct group_leader known = directory_get(broker->directory, told->group);
    return known.leader == leader && known.epoch == told->epoch && node != NULL &&
           atomic_load(&node->incoming) > 0;
}

/* A sole replica that has returned from an older copy would be ignored for good, since no other
 * replica can tell it of the later epoch. */
static void report_later_epoch(struct shard *shard, int32_t leader, const struct told_leader *told)
{
    const struct group_leader known = directory_get(shard->broker->directory, told->group);
    if (known.epoch > told->epoch && (known.leader < 0 || known.leader == leader)) {
        peers_tell_end(shard, told->group, known.epoch);
    }
}

static void arrived(struct shard *shard, struct mail *mail)
{
    struct leaders_leg *leg = container_of(mail, struct leaders_leg, mail);
    assert(leg->leader != shard->broker->node_id);
    struct directory *directory = shard->broker->directory;
    for (size_t i = 0; i < leg->count; i++) {
        const struct told_leader *told = &leg->told[i];
        if (leg->is_relayed && is_announced_directly(shard->broker, leg->leader, told)) {
            continue;
        }
        if (told->leads) {
            directory_set_told(directory, told->group, leg->leader, told->epoch, told->lag);
            replicas_leader_announced(shard->replicas, told->group);
            report_later_epoch(shard, leg->leader, told);
        } else {
            end_leadership(shard, told->group, leg->leader, told->epoch);
            lost_tail_pass_epoch(shard->replicas, told->group, told->epoch);
        }
    }
    if (leg->is_complete) {
        end_others(shard, leg);
    }
    free(leg);
}

static bool is_possible(const struct peer_leaders_request_leader *wire)
{
    return wire->group >= 0 && wire->epoch >= 0 && (uint64_t)wire->group < PARTITION_GROUP_ID_END;
}

static void post_legs(struct broker *broker, const struct peer_leaders_request *wire,
                      int32_t leader, bool is_relayed)
{
    size_t counts[SHARDS_MAX] = {0};
    struct leaders_leg *legs[SHARDS_MAX] = {0};
    bool is_complete = wire->shard_count == 1;
    for (int32_t i = 0; i < wire->leaders_count; i++) {
        counts[broker_shard_of(broker, (uint64_t)wire->leaders[i].group)->number]++;
    }
    for (int i = 0; i < broker->shard_count; i++) {
        if (counts[i] > 0 || is_complete) {
            legs[i] = memory_new(sizeof *legs[i] + counts[i] * sizeof legs[i]->told[0]);
            *legs[i] = (struct leaders_leg){.mail.run = arrived,
                                            .leader = leader,
                                            .is_relayed = is_relayed,
                                            .is_complete = is_complete};
        }
    }
    for (int32_t i = 0; i < wire->leaders_count; i++) {
        const struct peer_leaders_request_leader *one = &wire->leaders[i];
        struct leaders_leg *leg = legs[broker_shard_of(broker, (uint64_t)one->group)->number];
        if (is_possible(one)) {
            leg->told[leg->count++] = (struct told_leader){(uint64_t)one->group, one->epoch,
                                                           (uint64_t)one->lag, one->leads};
        }
    }
    for (int i = 0; i < broker->shard_count; i++) {
        if (legs[i] != NULL) {
            shard_post(&broker->shards[i], &legs[i]->mail);
        }
    }
}

static bool is_from_controller(const struct connection *connection)
{
    const struct shard *shard = connection->shard;
    const struct peer_link *link =
        shard->peers != NULL ? peers_link(shard, liveness_id(connection->peer)) : NULL;
    return connection->is_reversed || (link != NULL && link->is_to_controller);
}

/* A relay or the network can deliver an old link's bytes after those of its successor. */
static bool is_replaced(const struct connection *connection)
{
    const struct liveness_node *node = connection->peer;
    return connection->peer_since_ms != atomic_load(&node->since_ms) ||
           connection->link_number < node->announcing_link;
}

void peer_leaders_handle(struct request *request)
{
    struct broker *broker = request->home->broker;
    assert(request->connection->peer != NULL);
    if (is_replaced(request->connection)) {
        request_finish_silently(request, request->home, true);
        return;
    }
    request->connection->peer->announcing_link = request->connection->link_number;
    const struct peer_leaders_request *wire = request->message;
    if (request->api_version == 0) {
        post_legs(broker, wire, liveness_id(request->connection->peer), false);
    } else if (is_from_controller(request->connection) &&
               reach_note_serving(broker, wire->leader_id)) {
        post_legs(broker, wire, wire->leader_id, true);
    }
    request->home->work++;
    request_finish_silently(request, request->home, false);
}
