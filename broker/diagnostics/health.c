/* The verdict, from the node's atomic flags and the leader cache. */
#include "broker/diagnostics/health.h"

#include <assert.h>

#include "broker/net/shard.h"
#include "broker/node.h"
#include "broker/peer/peers.h"
#include "broker/replica/status.h"
#include "storage/space/disk_space.h"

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

static bool has_stuck_loop(const struct broker *broker)
{
    for (int i = 0; i < broker->shard_count; i++) {
        if (atomic_load(&broker->shards[i].health.stuck_ms) >= SHARD_STUCK_MS) {
            return true;
        }
    }
    return false;
}

static bool has_dir(const struct broker *broker, bool (*test)(const struct data_dir *dir))
{
    for (int i = 0; i < broker->dir_count; i++) {
        if (test(&broker->dirs[i])) {
            return true;
        }
    }
    return false;
}

static bool is_full(const struct data_dir *dir)
{
    return !data_dir_is_offline(dir) && disk_space_is_full(dir->disk_space);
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
    if (has_stuck_loop(broker)) {
        return "stuck: an event loop has not turned for 10 s";
    }
    if (atomic_load(&broker->is_provisioning)) {
        return "starting: applying ottla.init.file";
    }
    /* Partitions elect their own leaders, so a broker serves those without a controller. */
    if (!peers_has_controller(broker) && !leads_partitions(broker)) {
        return no_controller;
    }
    if (replicas_are_fenced(broker)) {
        return "fenced: this node does not apply the active controller's metadata";
    }
    if (atomic_load(&broker->shards[0].health.is_fenced)) {
        return "fenced: the active controller has fenced or unregistered this broker";
    }
    if (data_dir_is_saving(&broker->dirs[METADATA_DIR])) {
        return "storage failed: the journal cannot be written";
    }
    if (has_dir(broker, data_dir_is_stuck)) {
        return "storage stalled: a data directory hangs, or its journal stays full";
    }
    return NULL;
}

const char *health_problem(const struct broker *broker)
{
    const char *reason = health_unready_reason(broker);
    if (reason != NULL) {
        return reason;
    }
    if (has_dir(broker, is_full)) {
        return "disk full: a data directory rejects producers";
    }
    if (replicas_count_offline(broker) > 0) {
        return "offline replicas: their files cannot be used";
    }
    return peers_has_controller(broker) ? NULL : no_controller;
}
