/* The keys become --override arguments of `ottla server`, within this process. */
#include "cli/redpanda/start.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/config/value.h"
#include "broker/http/listen.h"
#include "broker/quorum/early_question.h"
#include "cli/container/container.h"
#include "cli/container/health.h"
#include "cli/container/variables.h"
#include "cli/node_command.h"
#include "cli/redpanda/broker_keys.h"
#include "cli/redpanda/start_flags.h"
#include "cli/redpanda/yaml_props.h"
#include "client/redpanda/properties.h"
#include "io/config_file.h"
#include "io/random.h"

#define LOG "redpanda"
#define SERVER_SUFFIX ".rpk"

struct start {
    struct container_rule rule;
    struct arena *arena;
    struct props flags;
    struct props props;
    struct broker_keys derived;
    struct http_keys http;
    bool only_prints;
};

static const char *add_file(struct arena *arena, const char *path, const char *root,
                            struct props *props)
{
    const char *text = NULL;
    if (config_file_is_absent(path)) {
        return NULL;
    }
    const char *error = props_read_text(arena, path, &text);
    error = error != NULL ? error : yaml_props_add(arena, root, text, props);
    return error != NULL ? text_format(arena, "%s: %s", path, error) : NULL;
}

/* The cluster's properties are in .bootstrap.yaml, beside the node's file. */
static const char *read_files(struct arena *arena, struct props *flags, struct props *props)
{
    const char *root = variable_image_root();
    const char *path = props_take(flags, "config");
    if (path == NULL) {
        path = text_format(arena, "%s/etc/redpanda/redpanda.yaml", root != NULL ? root : "");
    }
    if (config_file_is_absent(path)) { /* the file in Redpanda's image has these sections */
        props_set(arena, props, "schema_registry", "");
        props_set(arena, props, "pandaproxy", "");
    }
    const char *slash = strrchr(path, '/');
    const char *bootstrap = text_format(arena, "%.*s.bootstrap.yaml",
                                        slash != NULL ? (int)(slash - path) + 1 : 0, path);
    const char *error = add_file(arena, bootstrap, "redpanda", props);
    return error != NULL ? error : add_file(arena, path, "", props);
}

static bool report(const char *error)
{
    if (error != NULL) {
        log_error(LOG, "Cannot start from Redpanda's settings: %s.", error);
    }
    return error == NULL;
}

/* A node that has run without a safeguard still starts, so that an upgrade causes no outage. */
static bool check_unused(struct arena *arena, struct props flags, struct props props, bool has_run)
{
    struct strings names = {0};
    struct strings safeguards = {0};
    EACH(flag, flags) {
        if (!flag->is_used) {
            strings_add(arena, &names,
                        flag->key[0] == ' ' ? flag->key + 1
                                            : text_format(arena, "--%s", flag->key));
        }
    }
    EACH(prop, props) {
        const char *dot = strchr(prop->key, '.');
        if (!prop->is_used) {
            /* The other sections set up Redpanda's own clients. */
            bool is_safeguard = text_starts_with(prop->key, "redpanda.") &&
                                redpanda_is_safeguard(arena, (struct prop){dot + 1, prop->value});
            strings_add(arena, is_safeguard ? &safeguards : &names, prop->key);
        }
    }
    if (names.count > 0) {
        log_info(LOG, "Ignoring these settings of Redpanda: %s", strings_join(arena, names, ", "));
    }
    if (safeguards.count > 0) {
        log_at(has_run ? LOG_WARN : LOG_ERROR, LOG,
               "Ottla cannot honour these settings of security or durability: %s. Remove them; "
               "docs/redpanda.md names their counterparts.",
               strings_join(arena, safeguards, ", "));
    }
    return safeguards.count == 0 || has_run;
}

static void publish_server(const struct broker_keys *derived, const char *admin)
{
    char path[PATH_MAX];
    health_state_path(variable_image_root(), SERVER_SUFFIX, path);
    unlink(path);
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (file < 0 || dprintf(file, "%s %s %s%s", derived->local_server,
                            derived->is_local_open ? "open" : "secured",
                            admin[0] == ':' ? "127.0.0.1" : "", admin) < 0) {
        log_warn(LOG, "Cannot write %s, so rpk in this container needs --brokers.", path);
    }
    if (file >= 0) {
        close(file);
    }
}

struct redpanda_local redpanda_local_node(struct arena *arena)
{
    char path[PATH_MAX];
    const char *text = NULL;
    struct strings words = {0};
    if (variable_image_root() != NULL) {
        health_state_path(variable_image_root(), SERVER_SUFFIX, path);
        if (props_read_text(arena, path, &text) == NULL) {
            words = text_split(arena, text_trim(arena, text), ' ');
        }
    }
    if (words.count < 2) {
        return (struct redpanda_local){0};
    }
    return (struct redpanda_local){words.items[0], words.count > 2 ? words.items[2] : NULL,
                                   strcmp(words.items[1], "open") == 0};
}

/* The first seed must not create a cluster again after it has lost its volume. A seed that still
 * looks for the cluster accepts connections but does not respond. */
static void join_running_seeds(struct arena *arena, struct broker_keys *derived)
{
    EACH(seed, derived->other_seeds) {
        struct early_target target = {0};
        struct buffer response = {0};
        struct view body;
        bool runs = host_port_parse(view_text(*seed), &target.host, &target.port) &&
                    early_question_cluster(&target, &response, &body);
        buffer_free(&response);
        if (runs) {
            props_set(arena, &derived->keys, "controller.quorum.bootstrap.servers",
                      strings_join(arena, derived->other_seeds, ","));
            return;
        }
    }
}

/* On the host's network, another service may have a port that the stack did not ask for. */
static void open_default_ports(struct start *start, struct plan *plan, const struct config *config)
{
    EACH(setting, start->http.defaults) {
        enum config_key key;
        struct view host;
        uint16_t port;
        int probe = -1;
        if (!config_key_find(CONFIG_SCOPE_BROKER, view_text(setting->key), &key) ||
            config_origin(config, key) != CONFIG_ORIGIN_DEFAULT ||
            !host_port_parse(view_text(setting->value), &host, &port)) {
            continue;
        }
        int error = start->only_prints ? 0 : http_bind(host, port, &probe);
        if (probe >= 0) {
            close(probe);
        }
        if (error == 0) {
            plan_set(plan, key, setting->value);
        } else {
            log_warn(LOG, "Running without %s on port %u: %s.", setting->key, port,
                     strerror(error));
        }
    }
}

/* The plan's users are created only by the node that creates the cluster. A cluster without
 * restrictions needs none, because ANONYMOUS may do everything there. */
static void open_admin_port(const struct start *start, struct plan *plan,
                            const struct config *config)
{
    const char *others = config_string(config, CONFIG_SUPER_USERS);
    bool has_acls = plan_is_given(config, CONFIG_AUTHORIZER_CLASS_NAME);
    plan->redpanda =
        start->http.needs_admin_login ? REDPANDA_ADMIN_OPEN_HEALTH : REDPANDA_ADMIN_OPEN;
    if (has_acls) {
        plan_set(plan, CONFIG_SUPER_USERS,
                 plan_text(plan, "User:" REDPANDA_ADMIN_USER ";%s", others != NULL ? others : ""));
    }
    if ((start->derived.is_restricted || start->http.needs_admin_login) &&
        plan->stored.cluster_id[0] == '\0' && !plan_is_given(config, CONFIG_OTTLA_RESTORE_URL)) {
        plan_add_user(plan,
                      plan_text(plan, "SCRAM-SHA-256=[name=" REDPANDA_ADMIN_USER ",password=%s]",
                                text_uuid(&plan->arena, random_uuid())));
    }
}

static bool derive_http(struct start *start, bool has_run)
{
    return report(broker_keys_derive_http(start->arena, &start->props, &start->derived,
                                          &start->http)) &&
           check_unused(start->arena, start->flags, start->props, has_run);
}

/* An inherited volume gets no port and no access that it did not have. */
static bool apply_to_container(struct container_rule *rule, struct plan *plan,
                               const struct config *config)
{
    struct start *start = (struct start *)rule;
    start->http.secures_ports =
        !plan->is_inherited && !plan_is_given(config, CONFIG_OTTLA_HTTP_LISTENER_NAME);
    if (!derive_http(start, plan->is_inherited)) {
        return false;
    }
    EACH(key, start->http.keys) {
        plan_set_named(plan, key->key, key->value);
    }
    if (start->derived.user != NULL) {
        plan_add_user(plan, start->derived.user);
    }
    plan->redpanda = REDPANDA_ADMIN_CLOSED;
    if (start->http.secures_ports &&
        !view_is(config_text(config, CONFIG_OTTLA_HTTP_API_ENABLE), "false")) {
        open_default_ports(start, plan, config);
        open_admin_port(start, plan, config);
    }
    if (plan->redpanda != REDPANDA_ADMIN_OPEN && start->derived.has_login &&
        start->derived.user == NULL) {
        log_warn(LOG, "Only a client that has logged in can create users here. Set "
                      "RP_BOOTSTRAP_USER=NAME:PASSWORD for the first one.");
    }
    const char *admin = props_take(&start->http.keys, "ottla.http.listener");
    if (!start->only_prints) {
        publish_server(&start->derived,
                       admin != NULL ? admin : config_string(config, CONFIG_OTTLA_HTTP_LISTENER));
    }
    return true;
}

static void add_overrides(struct arena *arena, struct props keys, struct strings *overrides)
{
    EACH(key, keys) {
        strings_add(arena, overrides, text_format(arena, "%s=%s", key->key, key->value));
    }
}

int redpanda_start(struct arena *arena, struct strings words)
{
    struct start start = {{apply_to_container}, arena};
    if (!report(start_flags_parse(arena, words, &start.flags)) ||
        !report(read_files(arena, &start.flags, &start.props)) ||
        !report(start_flags_apply(arena, &start.flags, &start.props)) ||
        !report(broker_keys_derive(arena, &start.props, variable("RP_BOOTSTRAP_USER"),
                                   &start.derived))) {
        return 1;
    }
    const char *level = props_take(&start.flags, "default-log-level");
    if (level != NULL) {
        /* Redpanda's quick start asks for debug, which logs every request here. */
        props_set(arena, &start.derived.keys, "ottla.log.level",
                  strcmp(level, "debug") == 0 ? "info" : level);
    }
    start.only_prints = props_take(&start.flags, "print-settings") != NULL;
    if (variable_image_root() == NULL && !derive_http(&start, true)) {
        return 1;
    }
    if (variable_image_root() != NULL && !start.only_prints) {
        join_running_seeds(arena, &start.derived);
    }
    struct strings overrides = {0};
    add_overrides(arena, start.derived.keys, &overrides);
    add_overrides(arena, start.http.keys, &overrides);
    return node_command_serve(overrides, start.only_prints, &start.rule);
}
