/* Readiness, from the node's atomic flags and the leader cache. */
#include "broker/http/health.h"

#include <assert.h>

#include "broker/net/shard.h"
#include "broker/node.h"
#include "broker/peer/peers.h"
#include "broker/replica/status.h"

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
    if (atomic_load(&broker->storage_failure) != STATUS_OK) {
        return "storage failed: the data directory cannot be read or written";
    }
    if (!atomic_load(&broker->serving)) {
        return "starting: recovering the logs or waiting for the controller quorum";
    }
    if (atomic_load(&broker->is_provisioning)) {
        return "starting: applying ottla.init.file";
    }
    /* Partitions elect their own leaders, so a broker serves those without a controller. */
    if (!peers_has_controller(broker) && !leads_partitions(broker)) {
        return "no active controller: a majority of the controller quorum is unreachable";
    }
    if (replicas_are_fenced(broker)) {
        return "fenced: this node does not apply the active controller's metadata";
    }
    if (atomic_load(&broker->shards[0].health.is_fenced)) {
        return "fenced: the active controller has fenced or unregistered this broker";
    }
    return NULL;
}
