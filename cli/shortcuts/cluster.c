/* `ottla cluster`. */
#include "cli/shortcuts/people.h"

#include <assert.h>

#include "cli/shortcuts/settings.h"
#include "client/admin/cluster.h"
#include "client/admin/configs.h"
#include "client/admin/doctor/findings.h"
#include "client/admin/guards.h"
#include "client/admin/log_dirs.h"
#include "client/admin/replicas.h"
#include "client/admin/health.h"
#include "cli/shortcuts/balance.h"
#include "cli/shortcuts/cluster_rewind.h"
#include "cli/shortcuts/loss_report.h"
#include "cli/shortcuts/report.h"

enum { WAIT_INTERVAL_MS = 500, PROBE_MS = 5000 };

static const struct option_spec options[] = {
    {"wait", NULL, "Show the progress until all are complete.", 0, "reassignments"},
    {"dry-run", NULL, "Show the plan, and change nothing.", 0, "drain|rebalance|config"},
    {"no-wait", NULL, "Return once the cluster has accepted the request.", 0,
     "demote|drain|rebalance"},
    {"finalize", NULL, "Raise the level. The nodes cannot go back afterwards.", 0, "upgrade"},
    {"search", "text", "Only changes with this name, user, client id or address.", 0, "changes"},
    {"limit|n", "count", "The newest so many; the default is 100.", OPTION_INT32, "changes"},
    {"config|c", "key=value", "A broker setting, such as log.retention.ms=3d.", OPTION_REPEATS,
     "config"},
    {"unset", "key", "Return a setting to its default.", OPTION_REPEATS, "config"},
    {"all|a", NULL, "Include the settings that were not changed at run time.", 0, "config"},
    OPTION_ACCEPT_LOSS("recover|config"),
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

/* The bytes of the broker's logs, or only of one partition; -1 if they are not known. */
static int64_t size_in(struct log_dir_infos dirs, const struct topic_partition *key)
{
    int64_t bytes = dirs.count > 0 ? 0 : -1;
    EACH(dir, dirs) {
        const struct replica_log *only = key != NULL ? ADMIN_FIND(dir->logs, *key) : NULL;
        int32_t count = key != NULL ? only != NULL : dir->logs.count;
        EACH_OF(log, key != NULL ? only : dir->logs.items, count) {
            bool is_sane = log->size_bytes > 0 && log->size_bytes < INT64_MAX - bytes;
            bytes += is_sane ? log->size_bytes : 0;
        }
    }
    return bytes;
}

/* None for a broker that is not up, or that does not describe them. */
static struct log_dir_infos dirs_of(struct client *client, struct arena *arena,
                                    const struct node_info *node, bool is_up)
{
    struct log_dir_infos dirs;
    bool is_known = is_up && admin_describe_log_dirs(client, arena, node->id, &dirs);
    return is_known ? dirs : (struct log_dir_infos){0};
}

static json_t *broker_row(struct command *command, const struct node_info *node,
                          struct topic_infos topics, struct broker_health health)
{
    int replicas = 0;
    int leaders = 0;
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            replicas += ints_contain(partition->replicas, node->id);
            leaders += partition->leader == node->id;
        }
    }
    struct log_dir_infos dirs = dirs_of(command->client, command->arena, node, health.is_up);
    const char *address =
        text_format(command->arena, "%s:%d", node->address.host, node->address.port);
    return json_pack("{sisososssisisoso}", "broker", node->id, "address", json_of_string(address),
                     "rack", json_of_string(node->rack), "state", health.state, "replicas",
                     replicas, "leaders", leaders, "size_bytes",
                     json_of_number(size_in(dirs, NULL)), "free_bytes",
                     json_of_number(dirs.count > 0 ? dirs.items[0].usable_bytes : -1));
}

/* Adds nothing if the user may not describe the cluster's configs. */
static void add_demoted(struct command *command, json_t *report)
{
    struct resource_configs defaults;
    struct strings names = {0};
    strings_add(command->arena, &names, "");
    if (admin_describe_configs(command->client, command->arena, ADMIN_BROKER, names, false,
                               &defaults)) {
        const char *ids = admin_config_value(defaults.items, DEMOTED_KEY);
        if (ids != NULL && ids[0] != '\0') {
            json_object_set_new(report, "demoted_brokers", json_of_string(ids));
        }
    }
}

/* Adds nothing without any, or if the user may not describe the cluster. */
static void add_findings(struct command *command, json_t *report)
{
    struct cluster_facts facts;
    bool is_complete;
    if (!doctor_gather_live(command->client, command->arena, &facts, &is_complete)) {
        return;
    }
    int32_t count = doctor_live_findings(command->arena, &facts).count;
    if (count > 0) {
        json_object_set_new(report, "findings",
                            options_has(command->options, "json")
                                ? json_integer(count)
                                : json_sprintf("%d, which `ottla doctor` explains", count));
    }
}

static int status(struct command *command)
{
    struct cluster_info cluster;
    struct topic_infos topics;
    int code = people_begin(command, 0, 0, "");
    if (code != 0) {
        return code;
    }
    if (!admin_describe_cluster(command->client, command->arena, true, &cluster) ||
        !client_fetch_topics(command->client, NULL, command->arena, &topics)) {
        return people_error(command, "describe the cluster");
    }
    struct partition_counts counts = {0};
    EACH(topic, topics) {
        partition_counts_add(&counts, topic);
    }
    json_t *rows = json_array();
    json_t *problems = json_array();
    bool is_healthy = true;
    EACH(node, cluster.nodes) {
        people_progress("Asking broker %d", node->id);
        const struct broker_health health =
            admin_broker_health(command->client, command->arena, node, PROBE_MS);
        json_array_append_new(rows, broker_row(command, node, topics, health));
        is_healthy = is_healthy && health.is_healthy;
        if (health.problem != NULL) {
            json_array_append_new(problems, json_pack("{siso}", "broker", node->id, "problem",
                                                      json_of_string(health.problem)));
        }
    }
    people_progress("%s", "");
    json_t *report =
        json_pack("{sosbsisisisiso}", "cluster", json_of_string(cluster.id), "healthy", is_healthy,
                  "topics", topics.count, "partitions", counts.all, "under_replicated",
                  counts.under_replicated, "offline", counts.offline, "brokers", rows);
    is_healthy = admin_add_health(command->client, command->arena, counts, is_healthy, report);
    if (json_is_null(json_object_get(report, "healthy")) &&
        !options_has(command->options, "json")) {
        json_object_set_new(report, "healthy",
                            json_string("unknown without Describe on the cluster"));
    }
    if (counts.offline > 0 && !options_has(command->options, "json")) {
        json_object_set_new(report, "remedy",
                            json_string("Start the brokers with their disks. If those are lost, "
                                        "run `ottla cluster recover`."));
    }
    add_demoted(command, report);
    add_findings(command, report);
    if (json_array_size(problems) > 0) {
        json_object_set(report, "problems", problems);
    }
    json_decref(problems);
    report_print(command, report, "");
    return is_healthy ? 0 : 1;
}

static void add_replicas(json_t *rows, const struct quorum_description *quorum,
                         struct quorum_replicas replicas, const char *role)
{
    assert(quorum->leader != NULL);
    int64_t end = quorum->leader->log_end_offset;
    EACH(replica, replicas) {
        bool is_known = replica->log_end_offset >= 0 && end >= replica->log_end_offset;
        json_array_append_new(
            rows, json_pack("{sisssososo}", "node", replica->id, "role",
                            replica == quorum->leader ? "leader" : role, "end_offset",
                            json_of_number(replica->log_end_offset), "lag",
                            json_of_number(is_known ? end - replica->log_end_offset : -1),
                            "last_heard_ms", json_of_number(quorum_silence_ms(quorum, replica))));
    }
}

static int quorum(struct command *command)
{
    struct quorum_description described;
    int code = people_begin(command, 0, 0, "");
    if (code != 0) {
        return code;
    }
    if (!admin_describe_quorum(command->client, command->arena, &described)) {
        return people_error(command, "describe the metadata quorum");
    }
    json_t *rows = json_array();
    add_replicas(rows, &described, described.voters, "follower");
    add_replicas(rows, &described, described.observers, "observer");
    return report_print(command,
                        json_pack("{sisisoso}", "active_controller", described.leader->id, "epoch",
                                  described.leader_epoch, "high_watermark",
                                  json_of_number(described.high_watermark), "nodes", rows),
                        "");
}

static int elect(struct command *command)
{
    struct partition_results results;
    int code = people_begin(command, 0, 0, "");
    if (code != 0) {
        return code;
    }
    if (!admin_elect_leaders(command->client, command->arena, false, NULL, &results)) {
        return people_error(command, "elect the preferred leaders");
    }
    json_t *rows = json_array();
    EACH(result, results) {
        if (result->failure.code == KAFKA_ELECTION_NOT_NEEDED) {
            continue;
        }
        code = result->failure.code == KAFKA_NONE ? code : 1;
        const char *text = result->failure.code == KAFKA_NONE ? "elected" : result->failure.message;
        json_array_append_new(
            rows, json_pack("{sosiso}", "topic", json_of_string(result->key.topic), "partition",
                            result->key.partition, "result", json_of_string(text)));
    }
    report_print(command, rows, "Every partition has its preferred leader.");
    return code;
}

struct copy_progress {
    double copied_bytes;
    double total_bytes;
};

/* A new replica has to reach the size of the largest one. `dirs` follows the order of `nodes`. */
static json_t *reassignment_row(const struct reassignment *moving, struct node_infos nodes,
                                const struct log_dir_infos *dirs, struct copy_progress *progress)
{
    int64_t size = 0;
    double copied = 0;
    EACH(id, moving->replicas) {
        const struct node_info *node = client_find_node(nodes, *id);
        int64_t bytes = node != NULL ? size_in(dirs[node - nodes.items], &moving->key) : -1;
        size = bytes > size ? bytes : size;
        copied += bytes > 0 && ints_contain(moving->adding, *id) ? (double)bytes : 0;
    }
    double total = (double)size * moving->adding.count;
    progress->copied_bytes += copied;
    progress->total_bytes += total;
    return json_pack("{sosisosososi}", "topic", json_of_string(moving->key.topic), "partition",
                     moving->key.partition, "adding", json_of_ints(moving->adding), "removing",
                     json_of_ints(moving->removing), "size_bytes", json_of_number(size),
                     "percent_copied", total > copied ? (int)(100 * copied / total) : 100);
}

/* Null on failure. */
static json_t *read_reassignments(struct client *client, struct copy_progress *progress)
{
    struct arena arena;
    struct reassignments all;
    struct cluster_info cluster;
    json_t *rows = NULL;
    array_arena_init(&arena);
    if (admin_list_reassignments(client, &arena, &all) &&
        admin_describe_cluster(client, &arena, false, &cluster)) {
        struct log_dir_infos *dirs = ARRAY_NEW(&arena, cluster.nodes.count, struct log_dir_infos);
        for (int32_t i = 0; i < cluster.nodes.count && all.count > 0; i++) {
            const struct node_info *node = &cluster.nodes.items[i];
            bool is_up = !node->is_fenced && admin_probe_broker(client, &arena, node->id, PROBE_MS);
            dirs[i] = dirs_of(client, &arena, node, is_up);
        }
        rows = json_array();
        EACH(moving, all) {
            json_array_append_new(rows, reassignment_row(moving, cluster.nodes, dirs, progress));
        }
    }
    arena_free(&arena);
    return rows;
}

static int reassignments(struct command *command)
{
    int code = people_begin(command, 0, 0, "");
    while (code == 0) {
        struct copy_progress progress = {0};
        json_t *rows = read_reassignments(command->client, &progress);
        if (rows == NULL) {
            return people_error(command, "list the reassignments");
        }
        if (json_array_size(rows) == 0 || !options_has(command->options, "wait")) {
            people_progress("%s", "");
            return report_print(command, rows, "No reassignment is in progress.");
        }
        people_progress("%zu partitions left; %.1f of %.1f MiB copied", json_array_size(rows),
                        progress.copied_bytes / (1 << 20), progress.total_bytes / (1 << 20));
        json_decref(rows);
        poll(NULL, 0, WAIT_INTERVAL_MS);
    }
    return code;
}

static int unregister(struct command *command)
{
    int32_t id;
    int code = people_begin(command, 1, 1, "broker id");
    if (code != 0) {
        return code;
    }
    if (!text_to_int32(command->options->words.items[0], &id)) {
        return command_usage_error(command, "Not a broker id: %s",
                                   command->options->words.items[0]);
    }
    if (!guarded_unregister(command->client, command->arena, id)) {
        return people_error(command, "unregister broker %d", id);
    }
    return report_done(command, json_pack("{si}", "unregistered", id),
                       text_format(command->arena, "Unregistered broker %d.", id));
}

int people_cluster_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"status",
         "Show the brokers. Exits with 1 unless all replicas and controllers are in sync.", status},
        {"quorum", "Show the metadata quorum.", quorum},
        {"changes", "List who changed topics, settings, rights and offsets, newest first.",
         people_changes},
        {"elect", "Return each partition to its preferred leader.", elect},
        {"demote", "Move all leaderships off the named brokers, which keep their replicas.",
         people_demote},
        {"promote", "Let the named brokers lead again.", people_promote},
        {"recover", "Continue offline partitions from their best surviving replica.",
         people_recover},
        {"rewind", "Move groups that are beyond the end of a log back to it.", people_rewind},
        {"upgrade", "Show the format level and the features that wait for it, or raise it.",
         people_upgrade},
        {"reassignments", "Show the partition reassignments in progress.", reassignments},
        {"drain", "Cordon the named brokers, and move all replicas off them.", people_drain},
        {"uncordon", "Let the named brokers take replicas again.", people_uncordon},
        {"unregister", "Remove a broker that is drained and stopped.", unregister},
        {"config", "Show or change the settings of all brokers, or of the named one.",
         people_broker_config},
        {"rebalance", "Even out the brokers' data and load.", people_rebalance},
        {"balance", "Show the balancer's plan; or pause, resume or cancel it.", people_balance},
        {0},
    };
    static const struct command_spec spec = {
        "ottla cluster", "Shows the state of the cluster, and balances it.", options, NULL,
        subcommands,     "[broker id ... | pause | resume | cancel]",        true,    2};
    return command_main(&spec, count, words);
}
