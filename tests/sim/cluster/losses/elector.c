/* Looks at the nodes directly, and asks any broker for the elections. */
#include "tests/sim/cluster/losses/elector.h"

#include <inttypes.h>

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/peer/peers.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "messages/elect_leaders.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/faults.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

enum { PLACE = LEDGER_FIRST_PLACE - 7, LOOK_MS = 500, CALM_LOOKS = 6, MAX_PARTITIONS = 64 };
enum { ELECT_VERSION = 2, ELECTION_UNCLEAN = 1, TIMEOUT_MS = 1000 };

static struct caller caller;
static bool has_acted;

static bool all_are_back(void)
{
    for (const struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count;
         node++) {
        if (node->broker == NULL || node->is_paused || node->hung_dirs != 0) {
            return false;
        }
        for (int32_t id = cluster.controller_count + 1; id <= cluster.count; id++) {
            if (id != node->id && !peers_is_alive(node->broker, id)) {
                return false;
            }
        }
    }
    return true;
}

static const struct group *replica_on(const struct sim_node *node, uint64_t id)
{
    return replicas_group(broker_shard_of(node->broker, id)->replicas, id);
}

static bool is_stuck(const struct group *group)
{
    const struct partition_group *place = group_place(group);
    bool is_stuck = place != NULL;
    size_t corrupt_count = 0;
    for (int32_t i = 0; is_stuck && i < place->replica_count; i++) {
        const struct group *replica = replica_on(node_find(place->replicas[i]), group->id);
        bool is_corrupt = replica != NULL && group_is_offline_for(replica, OFFLINE_CORRUPT);
        is_stuck = is_corrupt || (replica != NULL && group_is_online(replica) && !replica->leads);
        corrupt_count += is_corrupt;
    }
    /* An ordinary election may have passed the term of the last grant, which is then of no use. */
    return is_stuck &&
           (copies_need_operator(group->id, corrupt_count) || raft_is_superseded(group->raft));
}

static void ignore(void *, const void *)
{
}

static void elect(void)
{
    struct elect_leaders_request_topic_partitions topics[MAX_PARTITIONS];
    struct elect_leaders_request request = {ELECTION_UNCLEAN, topics, 0, TIMEOUT_MS};
    for (const struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count;
         node++) {
        for (int i = 0; i < node->broker->shard_count; i++) {
            struct group *group = node->broker->shards[i].replicas->groups;
            for (; group != NULL; group = group->by_id.next) {
                if (request.topic_partitions_count < MAX_PARTITIONS && is_stuck(group) &&
                    group_place(group)->replicas[0] == node->id) {
                    world_say("group %" PRIu64 ": an unclean election is requested", group->id);
                    topics[request.topic_partitions_count++] =
                        (struct elect_leaders_request_topic_partitions){
                            group->topic->name, &group->partitions[0]->number, 1};
                }
            }
        }
    }
    if (request.topic_partitions_count > 0) {
        has_acted = true;
        caller_ask(&caller, client_any_node(), API_ELECT_LEADERS, ELECT_VERSION, &request, ignore);
    }
}

void elector_elect_all(void)
{
    const struct elect_leaders_request request = {ELECTION_UNCLEAN, NULL, -1, TIMEOUT_MS};
    if (!caller_waits(&caller)) {
        has_acted = true;
        caller_ask(&caller, client_any_node(), API_ELECT_LEADERS, ELECT_VERSION, &request, ignore);
    }
}

static void look(void *context, uint64_t calm_looks)
{
    calm_looks = !faults_are_active() && all_are_back() ? calm_looks + 1 : 0;
    if (calm_looks >= CALM_LOOKS && !caller_waits(&caller)) {
        elect();
    }
    world_after((uint64_t)LOOK_MS * MS_NS, look, context, calm_looks);
}

void elector_start(void)
{
    caller_start(&caller, PLACE, NULL);
    look(NULL, 0);
}

bool elector_has_acted(void)
{
    return has_acted;
}

void elector_end(void)
{
    has_acted = false;
}
