/* The verdicts on partitions and brokers. */
#include "client/admin/health.h"

#include "client/admin/extensions.h"
#include "io/clock.h"

void partition_counts_add(struct partition_counts *counts, const struct topic_info *topic)
{
    EACH(partition, topic->partitions) {
        counts->all++;
        counts->under_replicated += partition->isr.count < partition->replicas.count;
        counts->offline += partition->leader < 0;
    }
}

bool partition_counts_are_healthy(struct partition_counts counts)
{
    return counts.under_replicated == 0 && counts.offline == 0;
}

struct broker_health admin_broker_health(struct client *client, struct arena *arena,
                                         const struct node_info *node, int32_t timeout_ms)
{
    if (node->is_fenced) {
        return (struct broker_health){"fenced"};
    }
    if (!admin_probe_broker(client, arena, node->id, timeout_ms)) {
        return (struct broker_health){"unreachable"};
    }
    struct describe_load_response load;
    const struct call call = {
        TO_NODE(node->id), {API_DESCRIBE_LOAD, &describe_load_request_default}, &load, arena};
    const char *problem = NULL;
    if (client_call_once(client, &call, clock_monotonic_ms() + (uint64_t)timeout_ms)) {
        problem = load.problem.length > 0 ? text_of(arena, load.problem) : NULL;
    } else if (client_failure(client).code == KAFKA_REQUEST_TIMED_OUT) {
        problem = "no response: one of its event loops is blocked or overloaded";
    }
    return (struct broker_health){"up", problem, true, problem == NULL};
}
