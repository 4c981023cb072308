/* The last step of a start: the node accepts clients, and logs where it listens. */
#include <inttypes.h>

#include "base/log.h"
#include "server/broker.h"
#include "io/clock.h"

void broker_admit_clients(struct broker *broker)
{
    atomic_store(&broker->is_provisioning, false);
    broker_start_accepting(broker);
    FEATURES_CALL(broker, start, broker);
    for (int i = 0; i < broker->listeners.count; i++) {
        const struct listener *listener = &broker->listeners.items[i];
        if (!listener->is_controller && listener->advertised_host.data == NULL) {
            log_warn("server",
                     "Listener %.*s is listening on port %u, but is not in "
                     "advertised.listeners, so its clients cannot find this broker. Add it there.",
                     VIEW_PRINT(listener->name), listener->port);
        } else if (!listener->is_controller) {
            log_info("server",
                     "Listener %.*s is listening on port %u and is advertised as "
                     "%.*s:%u.",
                     VIEW_PRINT(listener->name), listener->port,
                     VIEW_PRINT(listener->advertised_host),
                     listener->advertised_port != 0 ? listener->advertised_port : listener->port);
        }
    }
    log_info("server", "Using %d shards and a memory budget of %" PRIu64 " MiB.",
             broker->shard_count, server_of(broker)->memory.total_bytes >> 20);
    log_info("server",
             "Traffic, services and the state of clients may take %" PRIu64 " MiB together.",
             server_of(broker)->memory.sum_bytes >> 20);
    for (int i = METADATA_DIR + 1; i < broker->dir_count; i++) {
        if (!data_dir_is_offline(&broker->dirs[i])) {
            log_info("storage", "Also using the data directory %s.", broker->dirs[i].path);
        }
    }
    log_info("server", "ready after %" PRIu64 " ms: node %d of cluster %s, data in %s",
             (clock_monotonic_ns() - server_of(broker)->started_ns) / 1000000, broker->node_id,
             broker->cluster_id, log_dir_path(broker->log_dir));
    const struct ready_listener *ready_listener = server_of(broker)->ready_listener;
    if (ready_listener != NULL) {
        ready_listener->ready(ready_listener->context, broker);
    }
}
