/* Each broker is contacted at its advertised address, as a client would contact it. */
#include "client/admin/doctor/facts.h"

#include <assert.h>

#include "client/admin/backups/backups.h"
#include "client/admin/cluster.h"
#include "client/admin/extensions.h"
#include "client/admin/health.h"
#include "io/clock.h"

static const char *last_failure(const struct client *client, struct arena *arena)
{
    assert(client_failure(client).code != KAFKA_NONE);
    return text_of(arena, view_text(client_failure(client).message));
}

/* Null, or why the load lacks something. */
static const char *read_load(struct client *client, struct arena *arena,
                             struct broker_facts *broker)
{
    const struct describe_load_request request = {
        .include_history = true, .include_setup = true, .include_findings = true};
    struct describe_load_response load;
    const struct call call = {
        TO_NODE(broker->node.id), {API_DESCRIBE_LOAD, &request}, &load, arena};
    if (!client_call_once(client, &call, client_retry_start(client).deadline)) {
        return admin_lacks_extension(client) ? "This broker is not Ottla."
                                             : last_failure(client, arena);
    }
    broker->load = load;
    return load.listeners_count > 0 ? NULL
                                    : "They need Describe and DescribeConfigs on the cluster.";
}

static void ask_broker(struct client *client, struct arena *arena, struct broker_facts *broker)
{
    const struct client_config *settings = client_settings(client);
    const struct topic_partitions none = {0};
    assert(!broker->node.is_fenced);
    if (settings->end_ms != 0 && clock_monotonic_ms() >= settings->end_ms) {
        broker->unknown = "The time for the checks ran out.";
    } else if (!admin_probe_broker(client, arena, broker->node.id, settings->api_timeout_ms)) {
        broker->unreachable = last_failure(client, arena);
        broker->leads_elsewhere = client_failure(client).code == FAILURE_OTHER_CLUSTER;
    } else {
        bool has_dirs = admin_describe_logs(client, arena, broker->node.id, &none, &broker->dirs);
        const char *no_dirs = has_dirs ? NULL : last_failure(client, arena);
        const char *no_load = read_load(client, arena, broker);
        const char *id = text_number(arena, broker->node.id);
        struct resource_configs configs;
        broker->unknown = no_load != NULL ? no_load : no_dirs;
        if (admin_describe_configs(client, arena, ADMIN_BROKER, (struct strings){&id, 1}, false,
                                   &configs) &&
            configs.count == 1) {
            broker->configs = configs.items[0];
        }
    }
}

static void ask_for_backups(struct client *client, struct arena *arena, struct cluster_facts *facts)
{
    struct list_backups_response response;
    assert(facts->backups == BACKUPS_UNKNOWN);
    if (!admin_list_backups(client, arena, list_backups_request_default, &response)) {
        facts->backups = BACKUPS_FAILED;
        facts->backup_failure = last_failure(client, arena);
        return;
    }
    facts->backups = response.url.data != NULL ? BACKUPS_LISTED : BACKUPS_NO_STORE;
    EACH_FIELD(backup, response.backups) {
        if (backup->is_own) { /* the last is the newest, whatever its clock was */
            facts->last_backup_ms = backup->time_ms;
            facts->is_backup_partial = backup->is_partial || backup->is_damaged;
        }
    }
}

static void ask_for_quorum(struct client *client, struct arena *arena, struct cluster_facts *facts)
{
    struct quorum_description quorum;
    uint64_t end_ms = client_settings(client)->end_ms;
    bool has_time = end_ms == 0 || clock_monotonic_ms() < end_ms;
    if (admin_describe_quorum(client, arena, &quorum)) {
        facts->voter_count = quorum.voters.count;
        facts->voter_problems = quorum_problems(arena, &quorum);
        return;
    }
    int code = client_failure(client).code;
    facts->lacks_controller =
        has_time && code != KAFKA_UNSUPPORTED_VERSION && code != KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

static void ask_for_shrunk(struct client *client, struct arena *arena, struct cluster_facts *facts)
{
    struct strings names = {0};
    EACH(topic, facts->topics) {
        bool is_shrunk = false;
        EACH(partition, topic->partitions) {
            is_shrunk |= partition->isr.count < partition->replicas.count;
        }
        if (is_shrunk) {
            strings_add(arena, &names, topic->name);
        }
    }
    if (names.count > 0 &&
        !admin_describe_configs(client, arena, ADMIN_TOPIC, names, false, &facts->shrunk)) {
        facts->shrunk.count = 0;
    }
}

static void ask_for_holders(struct client *client, struct arena *arena, struct cluster_facts *facts)
{
    EACH(broker, facts->brokers) {
        EACH_FIELD(finding, broker->load.findings) {
            if (finding->producer_id >= 0) {
                admin_find_holder(client, arena, &facts->holders, finding->producer_id);
            }
        }
    }
}

bool doctor_gather_live(struct client *client, struct arena *arena, struct cluster_facts *facts,
                        bool *is_complete)
{
    const struct describe_load_request request = {.include_findings = true};
    struct broker_loads loads;
    *facts = (struct cluster_facts){clock_wall_ms()};
    if (!admin_describe_load_with(client, arena, &request, &loads)) {
        return false;
    }
    *is_complete = loads.is_complete;
    EACH(load, loads) {
        *ARRAY_PUSH(arena, facts->brokers) =
            (struct broker_facts){{load->id}, .load = load->figures};
        *is_complete &= load->figures.has_findings;
    }
    ask_for_holders(client, arena, facts);
    return true;
}

bool doctor_gather(struct client *client, struct arena *arena, int32_t wait_ms,
                   struct cluster_facts *facts)
{
    struct cluster_info cluster;
    assert(wait_ms >= 0);
    *facts = (struct cluster_facts){clock_wall_ms()};
    if ((!admin_describe_cluster(client, arena, true, &cluster) &&
         (client_failure(client).code != KAFKA_UNSUPPORTED_VERSION ||
          !admin_describe_cluster(client, arena, false, &cluster))) ||
        !client_fetch_topics(client, NULL, arena, &facts->topics)) {
        return false;
    }
    struct client_config *settings = client_settings(client);
    const struct client_config saved = *settings;
    bool has_setup = false;
    bool has_dirs = false;
    settings->api_timeout_ms = wait_ms;
    settings->is_quiet = true;
    EACH(node, cluster.nodes) {
        struct broker_facts *broker = ARRAY_PUSH(arena, facts->brokers);
        broker->node = *node;
        if (!node->is_fenced) {
            ask_broker(client, arena, broker);
        }
        has_setup |= broker->load.listeners_count > 0;
        has_dirs |= broker->dirs.count > 0;
    }
    ask_for_holders(client, arena, facts);
    ask_for_shrunk(client, arena, facts);
    if (has_dirs && cluster.nodes.count > 1) {
        ask_for_quorum(client, arena, facts);
    }
    if (has_setup && !admin_list_mirrors(client, arena, NULL, &facts->mirrors)) {
        facts->mirror_failure = last_failure(client, arena);
    }
    if (has_setup) {
        facts->waiting_topics = admin_topic_uses(client, arena, NULL);
    }
    settings->api_timeout_ms = saved.api_timeout_ms; /* the store may be far away */
    if (has_setup) {
        ask_for_backups(client, arena, facts);
    }
    *settings = saved;
    return true;
}
