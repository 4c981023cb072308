/* The brokers, the metadata quorum and reassignments. */
#include "client/admin/cluster.h"

#include <assert.h>

#include "client/admin/guards.h"
#include "client/admin/log_dirs.h"
#include "client/admin/health.h"
#include "client/admin/replicas.h"
#include "features/http_api/handlers.h"
#include "client/util/text.h"
#include "io/clock.h"

enum { PROBE_MS = 3000, LATE_PROBE_MS = 250 };

/* Returns whether the broker is healthy. Once the request's time is up, each gets only a moment. */
static bool add_state(struct exchange *exchange, const struct node_info *node, bool may_describe,
                      json_t *out)
{
    struct log_dir_infos dirs = {0};
    bool is_late = clock_monotonic_ms() + PROBE_MS > client_settings(exchange->client)->end_ms;
    const struct broker_health health = admin_broker_health(exchange->client, exchange->arena, node,
                                                            is_late ? LATE_PROBE_MS : PROBE_MS);
    bool has_dirs = health.is_up && may_describe &&
                    admin_describe_log_dirs(exchange->client, exchange->arena, node->id, &dirs) &&
                    dirs.count > 0;
    int64_t bytes = has_dirs ? 0 : -1;
    int64_t free_bytes = -1; /* of the directory with the least */
    bool is_cordoned = true;
    for (int32_t d = 0; has_dirs && d < dirs.count; d++) {
        int64_t usable = dirs.items[d].usable_bytes;
        free_bytes = usable >= 0 && (free_bytes < 0 || usable < free_bytes) ? usable : free_bytes;
        is_cordoned = is_cordoned && dirs.items[d].is_cordoned;
        EACH(log, dirs.items[d].logs) {
            bytes += log->size_bytes > 0 ? log->size_bytes : 0;
        }
    }
    json_object_set_new(out, "state", json_string(health.state));
    json_object_set_new(out, "problem", json_of_string(health.problem));
    json_object_set_new(out, "size_bytes", json_of_number(bytes));
    json_object_set_new(out, "free_bytes", json_of_number(free_bytes));
    json_object_set_new(out, "cordoned", has_dirs ? json_boolean(is_cordoned) : json_null());
    return health.is_healthy;
}

static json_t *broker_of(const struct node_info *node, struct topic_infos topics)
{
    int replicas = 0;
    int leaders = 0;
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            replicas += ints_contain(partition->replicas, node->id);
            leaders += partition->leader == node->id;
        }
    }
    return json_pack("{sisosisosisi}", "id", node->id, "host", json_of_string(node->address.host),
                     "port", node->address.port, "rack", json_of_string(node->rack), "replicas",
                     replicas, "leaders", leaders);
}

json_t *api_get_cluster(struct exchange *exchange)
{
    struct cluster_info cluster;
    struct topic_infos topics;
    if (!api_ready(exchange) ||
        !admin_describe_cluster(exchange->client, exchange->arena, true, &cluster) ||
        !client_fetch_topics(exchange->client, NULL, exchange->arena, &topics)) {
        return NULL;
    }
    struct partition_counts counts = {0};
    int internal_count = 0;
    EACH(topic, topics) {
        internal_count += api_is_internal(exchange, topic->name);
        partition_counts_add(&counts, topic);
    }
    json_t *brokers = json_array();
    bool may_describe = api_may_describe_cluster(exchange);
    bool is_healthy = true;
    EACH(node, cluster.nodes) {
        json_t *broker = broker_of(node, topics);
        is_healthy = add_state(exchange, node, may_describe, broker) && is_healthy;
        json_array_append_new(brokers, broker);
    }
    json_t *report = json_pack(
        "{sosbsisisisisiso}", "id", json_of_string(cluster.id), "healthy", is_healthy, "topics",
        topics.count, "internal_topics", internal_count, "partitions", counts.all,
        "under_replicated", counts.under_replicated, "offline", counts.offline, "brokers", brokers);
    /* A denial would be audited. */
    admin_add_health(may_describe ? exchange->client : NULL, exchange->arena, counts, is_healthy,
                     report);
    bool is_complete = !json_is_null(json_object_get(report, "healthy"));
    json_object_set_new(report, "complete", json_boolean(is_complete));
    if (!is_complete) {
        json_object_set_new(report, "healthy", json_true());
    }
    return report;
}

json_t *api_remove_broker(struct exchange *exchange)
{
    int32_t id = -1;
    if (!text_to_int32(exchange->name, &id)) {
        api_complain(exchange, "A broker's id is a number.");
    }
    return api_ready(exchange) && guarded_unregister(exchange->client, exchange->arena, id)
               ? json_object()
               : NULL;
}

static void add_replicas(json_t *nodes, const struct quorum_description *quorum,
                         struct quorum_replicas replicas, const char *role)
{
    assert(quorum->leader != NULL);
    int64_t end = quorum->leader->log_end_offset;
    EACH(replica, replicas) {
        json_array_append_new(
            nodes,
            json_pack(
                "{sisossso}", "id", replica->id, "last_heard_ms",
                json_of_number(quorum_silence_ms(quorum, replica)), "role",
                replica == quorum->leader ? "leader" : role, "lag",
                json_of_number(replica->log_end_offset >= 0 ? end - replica->log_end_offset : -1)));
    }
}

json_t *api_get_quorum(struct exchange *exchange)
{
    struct quorum_description quorum;
    if (!api_ready(exchange) ||
        !admin_describe_quorum(exchange->client, exchange->arena, &quorum)) {
        return NULL;
    }
    json_t *nodes = json_array();
    add_replicas(nodes, &quorum, quorum.voters, "follower");
    add_replicas(nodes, &quorum, quorum.observers, "observer");
    return json_pack("{sisiso}", "active_controller", quorum.leader->id, "epoch",
                     quorum.leader_epoch, "nodes", nodes);
}

json_t *api_list_reassignments(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct reassignments all;
    if (!api_ready(exchange) ||
        !admin_list_reassignments(exchange->client, exchange->arena, &all)) {
        return NULL;
    }
    EACH(one, all) {
        /* A space sorts before every character of a topic's name. */
        if (page_takes(&page, text_format(exchange->arena, "%s %010d", one->key.topic,
                                          one->key.partition))) {
            page_add(&page,
                     json_pack("{sosisososo}", "topic", json_of_string(one->key.topic), "partition",
                               one->key.partition, "replicas", json_of_ints(one->replicas),
                               "adding", json_of_ints(one->adding), "removing",
                               json_of_ints(one->removing)));
        }
    }
    return page_finish(&page);
}

static struct reassignment read_target(struct exchange *exchange, json_t *object)
{
    struct reassignment target = {
        {api_text(exchange, object, "topic", true),
         (int32_t)api_number(exchange, object, "partition", 0, INT32_MAX, -1)}};
    const json_t *replicas = api_member(exchange, object, "replicas", JSON_ARRAY, true);
    for (size_t i = 0; i < json_array_size(replicas); i++) {
        const json_t *id = json_array_get(replicas, i);
        if (!json_is_integer(id) || json_integer_value(id) < 0 ||
            json_integer_value(id) > INT32_MAX) {
            api_complain(exchange, "\"replicas\" must be a list of broker ids.");
        }
        ints_add(exchange->arena, &target.replicas, (int32_t)json_integer_value(id));
    }
    if (target.key.partition < 0) {
        api_complain(exchange, "\"partition\" is missing.");
    }
    api_expect_no_more(exchange, object);
    return target;
}

json_t *api_start_reassignments(struct exchange *exchange)
{
    const json_t *list = api_member(exchange, exchange->body, "partitions", JSON_ARRAY, true);
    struct reassignments targets = {0};
    struct partition_results failed;
    for (size_t i = 0; i < json_array_size(list); i++) {
        *ARRAY_PUSH(exchange->arena, targets) = read_target(exchange, json_array_get(list, i));
    }
    if (targets.count == 0) {
        api_complain(exchange, "\"partitions\" is empty.");
    }
    if (!api_ready(exchange)) {
        return NULL;
    }
    ARRAY_SORT(targets, admin_compare_partitions);
    if (!admin_alter_reassignments(exchange->client, exchange->arena, targets, true, &failed)) {
        return NULL;
    }
    if (failed.count > 0) {
        return api_fail(exchange, failed.items->failure.code, "%d of %d partitions failed; %s: %s",
                        failed.count, targets.count,
                        admin_partition_name(exchange->arena, failed.items->key),
                        failed.items->failure.message);
    }
    return json_object();
}
