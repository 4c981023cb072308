/* The overview from the metadata and from each broker's own verdict. */
#include "client/redpanda/overview.h"

#include "io/clock.h"

enum { ATTEMPT_MS = 3000, PROBE_MS = 1000 };

bool redpanda_overview_read(struct client *client, struct arena *arena,
                            struct redpanda_overview *overview)
{
    uint64_t deadline = clock_monotonic_ms() + ATTEMPT_MS;
    struct cluster_info cluster;
    struct topic_infos topics;
    if (!client_describe_cluster_once(client, true, deadline, arena, &cluster) ||
        !client_fetch_topics_once(client, NULL, deadline, arena, &topics)) {
        return false;
    }
    *overview = (struct redpanda_overview){.controller_id = cluster.controller_id};
    EACH(node, cluster.nodes) {
        *ARRAY_PUSH(arena, overview->all) = node->id;
        /* A health check in a container often cannot reach the advertised addresses. Such a broker
         * gives no verdict, and is not down. */
        if (node->is_fenced ||
            (clock_monotonic_ms() < deadline &&
             admin_broker_health(client, arena, node, PROBE_MS).problem != NULL)) {
            *ARRAY_PUSH(arena, overview->down) = node->id;
        }
    }
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            if (partition->leader < 0 || partition->isr.count < partition->replicas.count) {
                strings_add(arena,
                            partition->leader < 0 ? &overview->leaderless : &overview->lagging,
                            text_format(arena, "kafka/%s/%d", topic->name, partition->index));
            }
        }
    }
    const char *const names[] = {"nodes_down", "leaderless_partitions",
                                 "under_replicated_partitions"};
    const int32_t counts[] = {overview->down.count, overview->leaderless.count,
                              overview->lagging.count};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (counts[i] > 0) {
            strings_add(arena, &overview->reasons, names[i]);
        }
    }
    return true;
}
