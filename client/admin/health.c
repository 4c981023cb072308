/* The verdicts on partitions, brokers and controllers. */
#include "client/admin/health.h"

#include "base/min_max.h"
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

int64_t quorum_silence_ms(const struct quorum_description *quorum,
                          const struct quorum_replica *node)
{
    return node->last_fetch_ms < 0
               ? -1
               : max_i64(quorum->leader->last_fetch_ms - node->last_fetch_ms, 0);
}

/* A sound voter of Ottla or Kafka reports twice a second. The times are all the leader's. */
struct strings quorum_problems(struct arena *arena, const struct quorum_description *quorum)
{
    enum { LATE_MS = 2500 };
    struct strings problems = {0};
    EACH(voter, quorum->voters) {
        int64_t silence_ms = quorum_silence_ms(quorum, voter);
        bool is_silent = silence_ms < 0 || silence_ms > LATE_MS;
        if (voter != quorum->leader && quorum->leader->last_fetch_ms >= 0 &&
            (is_silent || quorum->leader->last_fetch_ms - voter->last_caught_up_ms > LATE_MS)) {
            strings_add(arena, &problems,
                        text_format(arena, "Controller %d %s.", voter->id,
                                    is_silent ? "does not respond" : "is behind the metadata log"));
        }
    }
    return problems;
}

/* False if the user may not ask. Kafka with ZooKeeper has no quorum. */
static bool ask_quorum(struct client *client, struct arena *arena, struct strings *problems)
{
    enum { ELECTION_MS = 3000 };
    struct client_config *settings = client_settings(client);
    const struct client_config saved = *settings;
    struct quorum_description quorum;
    settings->api_timeout_ms = ELECTION_MS;
    settings->end_ms = clock_monotonic_ms() + ELECTION_MS;
    settings->is_quiet = true;
    bool is_described = admin_describe_quorum(client, arena, &quorum);
    int code = is_described ? KAFKA_NONE : client_failure(client).code;
    *settings = saved;
    if (is_described) {
        *problems = quorum_problems(arena, &quorum);
    } else if (code != KAFKA_UNSUPPORTED_VERSION && code != KAFKA_CLUSTER_AUTHORIZATION_FAILED) {
        strings_add(arena, problems, "No active controller responds.");
    }
    return code != KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

bool admin_add_health(struct client *client, struct arena *arena, struct partition_counts counts,
                      bool has_healthy_brokers, json_t *report)
{
    struct strings problems = {0};
    bool is_known = client != NULL && ask_quorum(client, arena, &problems);
    json_t *rows = json_array();
    EACH(problem, problems) {
        json_array_append_new(rows, json_pack("{ss}", "problem", *problem));
    }
    bool is_well = has_healthy_brokers && counts.under_replicated == 0 && counts.offline == 0 &&
                   problems.count == 0;
    bool is_unknown = is_well && !is_known;
    json_object_set_new(report, "healthy", is_unknown ? json_null() : json_boolean(is_well));
    if (problems.count > 0) {
        json_object_set(report, "controller_problems", rows);
    }
    json_decref(rows);
    return is_well && !is_unknown;
}
