/* The operator's requests, and the checks of their result. The simulator's other invariants show
 * that the balancer's reassignments lose nothing. */
#include "tests/sim/cluster/balance/operator.h"

#include <string.h>

#include "features/balance/requests.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/group.h"
#include "messages/balance.h"
#include "messages/errors.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

enum { PACE_MS = 1500, RACKS = 3 };

bool operator_is_enabled;

static int rack_of(int32_t node)
{
    return chosen(CHOICE_RACKS) ? node % RACKS : 0;
}

int operator_settings(int32_t node, const char **overrides)
{
    static const char *const racks[RACKS] = {"broker.rack=a", "broker.rack=b", "broker.rack=c"};
    const char *leaders = node % 2 == 0 ? "ottla.leader.racks=a,b" : "ottla.leader.racks=c";
    const char *const settings[OPERATOR_SETTINGS] = {
        "ottla.balance.enable=true", "ottla.balance.interval.ms=300",
        "ottla.balance.min.bytes=0", "ottla.balance.dead.broker.ms=200",
        racks[rack_of(node)],        chosen(CHOICE_LEADER_RACKS) ? leaders : "ottla.leader.racks="};
    memcpy(overrides, settings, sizeof settings);
    return operator_is_enabled ? OPERATOR_SETTINGS : 0;
}

static void altered(void *owner, const void *message)
{
    const struct alter_balance_response *response = message;
    int error = response == NULL ? KAFKA_NONE : response->error_code;
    world_require(error == KAFKA_NONE || client_may_retry((int16_t)error) ||
                      error == KAFKA_INVALID_REPLICATION_FACTOR ||
                      error == KAFKA_BROKER_ID_NOT_REGISTERED || error == KAFKA_UNSUPPORTED_VERSION,
                  "AlterBalance: error %d", error);
    client_later(owner, PACE_MS);
}

static void alter(struct client *client, const char *action, int32_t broker, int32_t factor)
{
    const struct alter_balance_request request = {.action = view_text(action),
                                                  .brokers = &broker,
                                                  .brokers_count = 1,
                                                  .topic = VIEW_LITERAL(WORK_TOPIC),
                                                  .replication_factor = factor};
    world_say("the operator requests %s (broker %d, factor %d)", action, broker, factor);
    caller_ask(&client->caller, client_any_node(), API_ALTER_BALANCE, 0, &request, altered);
}

static void described(void *owner, const void *message)
{
    struct client *client = owner;
    const struct describe_balance_response *status = message;
    if (status == NULL || status->error_code != KAFKA_NONE || !clients_are_stopping()) {
        client_later(client, PACE_MS);
        return;
    }
    client->done = false;
    for (int32_t b = 0; b < status->brokers_count; b++) {
        struct view state = status->brokers[b].state;
        if (view_is(state, "cordoned") || view_is(state, "draining")) {
            alter(client, "uncordon", status->brokers[b].broker_id, 0);
            return;
        }
    }
    if (status->is_paused) {
        alter(client, "resume", 0, 0);
    } else if (status->replication_factor != REPLICAS_MOST) {
        alter(client, "replicate", 0, REPLICAS_MOST);
    } else {
        client->done = status->partitions_left == 0 && !status->is_rebalancing;
        client_later(client, PACE_MS);
    }
}

void operator_next(struct client *client)
{
    static const char *const actions[] = {
        "drain", "drain",  "drain",  "uncordon", "uncordon", "uncordon", "rebalance",
        "pause", "resume", "resume", "resume",   "cancel",   "replicate"};
    if (!client_may_begin(client)) {
        return;
    }
    if (clients_are_stopping() || world_chance(5)) {
        const struct describe_balance_request request = {.topic = VIEW_LITERAL(WORK_TOPIC),
                                                         .max_partitions = 100};
        caller_ask(&client->caller, client_any_node(), API_DESCRIBE_BALANCE, 0, &request,
                   described);
        return;
    }
    const char *action = actions[world_random(sizeof actions / sizeof *actions)];
    int32_t broker = client_any_node();
    alter(client, action, broker, replication_factor + (int32_t)world_random(3));
}

static bool is_placed_well(const struct partition_group *group)
{
    unsigned existing = 0;
    unsigned used = 0;
    /* A restored topic keeps a raised replication factor, which may leave no spare broker. */
    if (group->replica_count == cluster_broker_count()) {
        return !partition_group_moves(group);
    }
    for (int n = cluster.controller_count; n < cluster.count; n++) {
        const struct sim_node *node = &cluster.nodes[n];
        if (node->is_away && partition_group_has(group, node->id)) {
            return group->replica_count == 1; /* nothing could be copied */
        }
        existing |= node->is_away ? 0 : 1U << rack_of(node->id);
        used |= partition_group_has(group, node->id) ? 1U << rack_of(node->id) : 0;
    }
    return !partition_group_moves(group) && (used == existing || group->replica_count < RACKS);
}

bool operator_is_settled(void)
{
    for (int n = 0; n < cluster.count && operator_is_enabled; n++) {
        const struct broker *broker = cluster.nodes[n].broker;
        const struct metadata_log *log = broker != NULL ? broker->metadata : NULL;
        if (log == NULL || log->group == NULL || !log->group->leads) {
            continue;
        }
        bool is_settled = !requests_are_pending(log->image);
        const struct topic_image *topic;
        for (uint32_t cursor = 0; (topic = image_next_topic(log->image, &cursor)) != NULL;) {
            for (uint32_t g = 0; g < topic->group_count; g++) {
                is_settled &= is_placed_well(&topic->groups[g]);
            }
        }
        return is_settled;
    }
    return !operator_is_enabled;
}
