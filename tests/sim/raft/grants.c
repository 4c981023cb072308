/* The controller that issues grants. Replicas ask at random, also while their partner is well, and
 * requests and grants arrive late. The invariants of check.c must hold all the same. */
#include "tests/sim/raft/sim.h"

void grants_draw(struct cluster *cluster)
{
    struct grants *grants = &cluster->grants;
    grants->is_on = true;
    grants->ask = 1 + rng_below(&cluster->rng, 10000);
    grants->decide = 200000U >> rng_below(&cluster->rng, 8);
    grants->deliver = 200000U >> rng_below(&cluster->rng, 8);
    cluster->plan.change = 2000 + rng_below(&cluster->rng, 30000);
}

struct raft_grant grants_register(struct cluster *cluster, const struct node *node)
{
    struct grants *grants = &cluster->grants;
    grants->requests[node->id - 1].term = 0;
    grants->known_terms[node->id - 1] = grants->latest.term;
    return grants->latest;
}

static bool lacks_a_voter(const struct node *node)
{
    size_t count;
    const struct raft_member *members = raft_members(node->raft, &count);
    for (size_t i = 0; i < count; i++) {
        if (members[i].flags != RAFT_LEARNER &&
            node->silent_ticks[members[i].id - 1] >= SILENT_TICKS) {
            return true;
        }
    }
    return false;
}

/* The controller knows the replicas of a finished reassignment. */
static bool is_removed(struct cluster *cluster, const struct node *node)
{
    const struct node *leader = cluster_leader(cluster);
    struct raft_peer_info peer;
    return leader != NULL && leader != node && !raft_peer_info(leader->raft, node->id, &peer) &&
           raft_members_index(leader->raft) <= raft_commit_index(leader->raft);
}

static void decide(struct cluster *cluster, const struct node *node)
{
    struct grants *grants = &cluster->grants;
    struct grant_request *request = &grants->requests[node->id - 1];
    if (request->term > grants->latest.term && !node->damaged && !is_removed(cluster, node) &&
        raft_grant_may_pass(grants->latest, node->id, request->last_term)) {
        grants->latest = (struct raft_grant){node->id, (uint32_t)request->term};
        grants->count++;
    }
    request->term = 0;
}

void grants_step(struct cluster *cluster)
{
    struct grants *grants = &cluster->grants;
    struct rng *rng = &cluster->rng;
    for (uint32_t i = 0; grants->is_on && i < cluster->node_count; i++) {
        struct node *node = &cluster->nodes[i];
        if (cluster->healed || rng_chance(rng, grants->decide)) {
            decide(cluster, node);
        }
        if (!node->up || node->paused_until > cluster->now) {
            continue;
        }
        if (grants->known_terms[i] < grants->latest.term &&
            (cluster->healed || rng_chance(rng, grants->deliver))) {
            grants->known_terms[i] = grants->latest.term;
            node_event(cluster, node,
                       (struct raft_event){RAFT_EVENT_GRANT, .grant = {grants->latest, true}});
        }
        if (grants->requests[i].term == 0 &&
            (cluster->healed ? lacks_a_voter(node) : rng_chance(rng, grants->ask))) {
            grants->requests[i] = (struct grant_request){raft_grant_wanted_term(node->raft),
                                                         raft_last_term(node->raft)};
        }
    }
}
