/* rpk cluster health, info and config. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/redpanda/broker_keys.h"
#include "cli/redpanda/rpk_call.h"
#include "cli/redpanda/start_flags.h"
#include "client/admin/cluster.h"
#include "client/admin/configs.h"
#include "client/socket.h"
#include "io/clock.h"

enum { ATTEMPT_MS = 3000, START_MS = 15000, WATCH_MS = 500, UNHEALTHY = 10, HEAD_BYTES = 2048 };

struct health {
    bool is_healthy;
    struct strings cells;
};

static void add_row(struct arena *arena, struct health *health, const char *name, const char *value)
{
    strings_add(arena, &health->cells, name);
    strings_add(arena, &health->cells, value);
}

static void add_list(struct arena *arena, struct health *health, const char *name,
                     struct strings items)
{
    add_row(arena, health, name, text_format(arena, "[%s]", strings_join(arena, items, " ")));
}

static bool ask_brokers(struct client *client, struct arena *arena, struct health *health)
{
    uint64_t deadline = clock_monotonic_ms() + ATTEMPT_MS;
    struct cluster_info cluster;
    struct topic_infos topics;
    if (!client_describe_cluster_once(client, true, deadline, arena, &cluster) ||
        !client_fetch_topics_once(client, NULL, deadline, arena, &topics)) {
        return false;
    }
    struct strings all = {0};
    struct strings down = {0};
    struct strings leaderless = {0};
    struct strings lagging = {0};
    struct strings reasons = {0};
    EACH(node, cluster.nodes) {
        strings_add(arena, &all, text_number(arena, node->id));
        if (node->is_fenced) {
            strings_add(arena, &down, text_number(arena, node->id));
        }
    }
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            if (partition->leader < 0 || partition->isr.count < partition->replicas.count) {
                strings_add(arena, partition->leader < 0 ? &leaderless : &lagging,
                            text_format(arena, "kafka/%s/%d", topic->name, partition->index));
            }
        }
    }
    const char *const names[] = {"nodes_down", "leaderless_partitions",
                                 "under_replicated_partitions"};
    const int32_t counts[] = {down.count, leaderless.count, lagging.count};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (counts[i] > 0) {
            strings_add(arena, &reasons, names[i]);
        }
    }
    health->is_healthy = reasons.count == 0;
    add_row(arena, health, "Healthy:", health->is_healthy ? "true" : "false");
    add_list(arena, health, "Unhealthy reasons:", reasons);
    add_row(arena, health, "Controller ID:", text_number(arena, cluster.controller_id));
    add_list(arena, health, "All nodes:", all);
    add_list(arena, health, "Nodes down:", down);
    add_list(arena, health, text_format(arena, "Leaderless partitions (%d):", leaderless.count),
             leaderless);
    add_list(arena, health, text_format(arena, "Under-replicated partitions (%d):", lagging.count),
             lagging);
    return true;
}

static struct redpanda_address first_address(struct arena *arena, const char *hosts)
{
    return redpanda_address_split(arena,
                                  text_format(arena, "%.*s", (int)strcspn(hosts, ","), hosts));
}

static const char *admin_hosts(struct rpk_call *call)
{
    const char *variable = getenv("RPK_ADMIN_HOSTS");
    return rpk_value(call, "api-urls|admin.hosts",
                     variable != NULL ? variable : getenv("REDPANDA_API_ADMIN_ADDRS"));
}

/* Reads the start of the first host's response into `head`, which is zeroed. */
static bool read_status(const char *hosts, struct arena *arena, char head[HEAD_BYTES],
                        struct last_failure *failure)
{
    static const char request[] = "GET /v1/status/ready HTTP/1.0\r\n\r\n";
    struct redpanda_address split = first_address(arena, hosts);
    struct client_socket socket = {.fd = -1};
    struct address address;
    uint64_t deadline = clock_monotonic_ms() + ATTEMPT_MS;
    int32_t chosen;
    if (!client_parse_address(
            arena,
            text_format(arena, "%s:%s", split.host, split.port[0] != '\0' ? split.port : "9644"),
            &address)) {
        return failure_set(failure, FAILURE_ARGUMENT, "%s is not HOST:PORT", hosts);
    }
    bool responds =
        client_socket_connect(&socket, (struct addresses){&address, 1}, deadline, -1, &chosen,
                              failure) &&
        client_socket_write(&socket, request, strlen(request), failure) > 0 &&
        client_socket_poll((struct pollfd[2]){{socket.fd, POLLIN}}, 1, deadline, -1, failure) &&
        client_socket_read(&socket, head, HEAD_BYTES - 1, failure) >= 0;
    client_socket_close(&socket);
    return responds;
}

const char *rpk_find_broker(struct rpk_call *call, const char **broker)
{
    static const char header[] = "\r\nOttla-Kafka-Port: ";
    const char *hosts = admin_hosts(call);
    char head[HEAD_BYTES] = "";
    struct last_failure failure;
    if (hosts == NULL) {
        return NULL;
    }
    const char *host = first_address(call->arena, hosts).host;
    uint64_t deadline = clock_monotonic_ms() + START_MS;
    bool responds;
    while (!(responds = read_status(hosts, call->arena, head, &failure)) ||
           strstr(head, "booting") != NULL) {
        if (clock_monotonic_ms() >= deadline || (!responds && failure.code == FAILURE_ARGUMENT)) {
            return text_format(call->arena, "unable to use the admin port %s: %s", hosts,
                               responds ? "the node is not ready" : failure.message);
        }
        memset(head, 0, sizeof head);
        poll(NULL, 0, WATCH_MS);
    }
    const char *port = strstr(head, header);
    *broker = port == NULL ? host
                           : text_format(call->arena, "%s:%ld", host,
                                         strtol(port + strlen(header), NULL, 10));
    return NULL;
}

/* Without a login or a Kafka address, only the readiness of one node is known. */
static bool ask_admin_port(const char *hosts, struct arena *arena, struct health *health,
                           struct last_failure *failure)
{
    char head[HEAD_BYTES] = "";
    bool responds = read_status(hosts, arena, head, failure);
    health->is_healthy = text_starts_with(head + strlen("HTTP/1.0"), " 200");
    add_row(arena, health, "Healthy:", health->is_healthy ? "true" : "false");
    return responds;
}

static void print_title(const char *title)
{
    printf("%s\n%.*s\n", title, (int)strlen(title), "================================");
}

/* Returns the exit code. *shown is the text that was printed last. */
static int check_health(struct rpk_call *call, const char *hosts, char **shown)
{
    struct arena arena;
    struct health health = {0};
    array_arena_init(&arena);
    bool is_known = hosts != NULL
                        ? ask_admin_port(hosts, &arena, &health, client_last_failure(call->client))
                        : ask_brokers(call->client, &arena, &health);
    const char *text = is_known ? strings_join(&arena, health.cells, " ") : "";
    if (*shown == NULL || strcmp(*shown, text) != 0) {
        free(*shown);
        *shown = view_copy_text(view_text(text));
        if (is_known) {
            print_title("CLUSTER HEALTH OVERVIEW");
            rpk_print_table(health.cells, 2);
            fflush(stdout);
        } else {
            rpk_fail(call, "request cluster health");
        }
    }
    arena_free(&arena);
    return !is_known ? 1 : health.is_healthy ? 0 : UNHEALTHY;
}

int rpk_cluster_health(struct rpk_call *call)
{
    bool waits = rpk_switch(call, "exit-when-healthy|e");
    bool watches = rpk_switch(call, "watch|w") || waits;
    const char *hosts = admin_hosts(call);
    if (!rpk_connect(call)) {
        return 1;
    }
    hosts = hosts != NULL || call->has_brokers ? hosts : "127.0.0.1";
    char *shown = NULL;
    int code = check_health(call, hosts, &shown);
    while (watches && !(waits && code == 0)) {
        poll(NULL, 0, WATCH_MS);
        code = check_health(call, hosts, &shown);
    }
    free(shown);
    return code;
}

static struct strings broker_cells(struct arena *arena, const struct cluster_info *cluster)
{
    struct strings cells = text_split(arena, "ID,HOST,PORT", ',');
    EACH(node, cluster->nodes) {
        strings_add(
            arena, &cells,
            text_format(arena, "%d%s", node->id, node->id == cluster->controller_id ? "*" : ""));
        strings_add(arena, &cells, node->address.host);
        strings_add(arena, &cells, text_number(arena, node->address.port));
    }
    return cells;
}

int rpk_cluster_info(struct rpk_call *call)
{
    const char *const titles[] = {"CLUSTER", "BROKERS", "TOPICS"};
    const bool wanted[] = {rpk_switch(call, "print-cluster|c"), rpk_switch(call, "print-brokers|b"),
                           rpk_switch(call, "print-topics|t") || call->words.count > 0};
    bool includes_internal = rpk_switch(call, "print-internal-topics|i");
    int wanted_count = wanted[0] + wanted[1] + wanted[2];
    struct cluster_info cluster;
    struct strings sections[3] = {0};
    if (!rpk_connect(call)) {
        return 1;
    }
    if (!client_describe_cluster_once(call->client, false, clock_monotonic_ms() + ATTEMPT_MS,
                                      call->arena, &cluster) ||
        !rpk_list_topics(call, includes_internal || wanted_count == 0, &sections[2])) {
        return rpk_fail(call, "request metadata");
    }
    strings_add(call->arena, &sections[0], cluster.id != NULL ? cluster.id : "");
    sections[1] = broker_cells(call->arena, &cluster);
    for (int i = 0; i < 3; i++) {
        bool is_empty = i == 2 && sections[i].count == 3;
        if ((wanted_count > 0 && !wanted[i]) || is_empty) {
            continue;
        }
        if (wanted_count != 1) {
            print_title(titles[i]);
        }
        rpk_print_table(sections[i], i == 0 ? 1 : 3);
        fputs(wanted_count != 1 ? "\n" : "", stdout);
    }
    return 0;
}

/* Connects. Returns the exit code. */
static int read_property(struct rpk_call *call, const char *name, const char **value)
{
    struct arena *arena = call->arena;
    struct cluster_info cluster;
    struct resource_configs configs;
    const char *key = broker_keys_find(name);
    if (key == NULL) {
        return command_error("Ottla has no setting for Redpanda's property %s.", name);
    }
    call->is_for_admin_port = true;
    if (!rpk_connect(call)) {
        return 1;
    }
    if (!client_cluster(call->client, arena, &cluster) || cluster.nodes.count == 0 ||
        !admin_describe_configs(
            call->client, arena, ADMIN_BROKER,
            text_split(arena, text_number(arena, cluster.nodes.items[0].id), ','), false,
            &configs)) {
        return rpk_fail(call, "read the configuration");
    }
    *value = admin_config_value(configs.items, key);
    return 0;
}

int rpk_cluster_config_get(struct rpk_call *call)
{
    const char *value = NULL;
    if (!rpk_expect_words(call, false) || read_property(call, call->words.items[0], &value) != 0) {
        return 1;
    }
    if (value == NULL) {
        return command_error("%s is not set, or this user may not read it.", call->words.items[0]);
    }
    puts(value);
    return 0;
}

/* A key that needs a restart can only be confirmed. */
int rpk_cluster_config_set(struct rpk_call *call)
{
    struct arena *arena = call->arena;
    const char *name = "";
    const char *value = "";
    if (!text_cut(arena, strings_join(arena, call->words, "="), '=', &name, &value)) {
        return command_error("usage: rpk cluster config set PROPERTY VALUE");
    }
    const char *current = NULL;
    struct props change = {0};
    if (read_property(call, name, &current) != 0) {
        return 1;
    }
    props_set(arena, &change, broker_keys_find(name), value);
    if ((current == NULL || strcmp(current, value) != 0) &&
        !admin_alter_config(call->client, arena, ADMIN_BROKER, "", change, (struct strings){0})) {
        return rpk_fail(call,
                        text_format(arena, "set %s; pass it to redpanda start with --set", name));
    }
    puts("Successfully updated configuration.");
    return 0;
}
