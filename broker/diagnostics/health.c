/* The verdict, from the node's life cycle, its table of problems and the leader cache. */
#include "broker/diagnostics/health.h"

#include <assert.h>

#include "broker/net/shard.h"
#include "broker/node.h"
#include "broker/peer/peers.h"
#include "io/problems.h"

static const char no_controller[] =
    "no active controller: a majority of the controller quorum is unreachable";

static bool leads_partitions(const struct broker *broker)
{
    assert(broker->shard_count > 0);
    for (int i = 0; i < broker->shard_count; i++) {
        if (atomic_load(&broker->shards[i].health.led_groups) > 0) {
            return true;
        }
    }
    return false;
}

const char *health_unready_reason(const struct broker *broker)
{
    if (atomic_load(&broker->stopping)) {
        return "shutting down";
    }
    const char *fault = problems_reason(EFFECT_UNREADY);
    if (fault != NULL) {
        return fault;
    }
    if (!atomic_load(&broker->serving)) {
        return "starting: recovering the logs or waiting for the controller quorum";
    }
    if (atomic_load(&broker->is_provisioning)) {
        return "starting: applying ottla.init.file";
    }
    /* Partitions elect their own leaders, so a broker serves those without a controller. */
    if (!peers_has_controller(broker) && !leads_partitions(broker)) {
        return no_controller;
    }
    return problems_reason(EFFECT_FENCED);
}

const char *health_problem(const struct broker *broker)
{
    const char *reason = health_unready_reason(broker);
    if (reason == NULL) {
        reason = problems_reason(EFFECT_UNHEALTHY);
    }
    if (reason != NULL) {
        return reason;
    }
    return peers_has_controller(broker) ? NULL : no_controller;
}
