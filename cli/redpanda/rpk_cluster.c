/* rpk cluster health, info and config. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/redpanda/rpk_admin.h"
#include "client/redpanda/overview.h"
#include "client/redpanda/properties.h"
#include "io/clock.h"

enum { ATTEMPT_MS = 3000, WATCH_MS = 500, UNHEALTHY = 10 };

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
    struct redpanda_overview found;
    if (!redpanda_overview_read(client, arena, &found)) {
        return false;
    }
    health->is_healthy = found.reasons.count == 0;
    add_row(arena, health, "Healthy:", health->is_healthy ? "true" : "false");
    add_list(arena, health, "Unhealthy reasons:", found.reasons);
    add_row(arena, health, "Controller ID:", text_number(arena, found.controller_id));
    add_row(arena, health,
            "All nodes:", text_format(arena, "[%s]", ints_join(arena, found.all, " ")));
    add_row(arena, health,
            "Nodes down:", text_format(arena, "[%s]", ints_join(arena, found.down, " ")));
    add_list(arena, health,
             text_format(arena, "Leaderless partitions (%d):", found.leaderless.count),
             found.leaderless);
    add_list(arena, health,
             text_format(arena, "Under-replicated partitions (%d):", found.lagging.count),
             found.lagging);
    return true;
}

/* Without a login or a Kafka address, only the readiness of one node is known. */
static bool ask_admin_port(const char *hosts, struct arena *arena, struct health *health,
                           struct last_failure *failure)
{
    char head[RPK_HEAD_BYTES] = "";
    bool responds = rpk_admin_status(hosts, arena, head, failure);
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
    const char *hosts = rpk_admin_hosts(call);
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
        !rpk_list_topics(call, includes_internal || wanted_count == 0 || call->words.count > 0,
                         &sections[2])) {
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

int rpk_cluster_config_get(struct rpk_call *call)
{
    struct resource_config config = {0};
    struct strings values = {0};
    if (!rpk_expect_words(call, false) || !rpk_connect_admin(call)) {
        return 1;
    }
    const char *name = call->words.items[0];
    const char *path = text_format(call->arena, "/v1/cluster_config?key=%s", name);
    if (redpanda_key_of(name) == NULL) {
        return command_error("Ottla has no setting for Redpanda's property %s.", name);
    }
    if (call->open_admin != NULL ? !rpk_admin_request(call, "GET", path, NULL, &values)
                                 : !redpanda_read_config(call->client, call->arena, &config)) {
        return rpk_fail(call, "read the configuration");
    }
    const char *value =
        values.count > 0 ? values.items[0] : admin_config_value(&config, redpanda_key_of(name));
    if (value == NULL) {
        return command_error("%s is not set, or this user may not read it.", name);
    }
    puts(value);
    return 0;
}

int rpk_cluster_config_set(struct rpk_call *call)
{
    struct arena *arena = call->arena;
    struct prop setting = {0};
    if (!text_cut(arena, strings_join(arena, call->words, "="), '=', &setting.key,
                  &setting.value)) {
        return command_error("usage: rpk cluster config set PROPERTY VALUE");
    }
    if (!rpk_connect_admin(call)) {
        return 1;
    }
    bool has_key = redpanda_key_of(setting.key) != NULL;
    if (rpk_uses_admin(call)
            ? !rpk_admin_request(call, "PUT", "/v1/cluster_config",
                                 json_pack("{s{ss}}", "upsert", setting.key, setting.value), NULL)
            : !redpanda_set_properties(call->client, arena, (struct props){&setting, 1}, true,
                                       &(struct strings){0})) {
        return rpk_fail(call, text_format(arena, "set %s%s", setting.key,
                                          has_key ? "; pass it to redpanda start with --set" : ""));
    }
    if (!has_key) {
        rpk_note_needless(setting.key);
    }
    puts("Successfully updated configuration.");
    return 0;
}
