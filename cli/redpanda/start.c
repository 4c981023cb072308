/* The keys become overrides of `ottla server`, within this process. In the image they are derived
 * once the volume is known, because it has the cluster's properties. */
#include "cli/redpanda/start.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/config/key_status.h"
#include "broker/config/value.h"
#include "features/http/listen.h"
#include "cli/container/container.h"
#include "cli/container/health.h"
#include "cli/container/variables.h"
#include "cli/node_command.h"
#include "cli/redpanda/config_file.h"
#include "cli/redpanda/mechanisms.h"
#include "cli/redpanda/seeds.h"
#include "cli/redpanda/start_flags.h"
#include "client/redpanda/properties.h"
#include "io/random.h"

#define LOG "redpanda"
#define SERVER_SUFFIX ".rpk"

struct start {
    struct container_rule rule;
    struct arena *arena;
    struct props flags;
    struct props props;
    struct scram_login bootstrap;
    struct cluster_properties cluster;
    struct strings joined_seeds; /* of a first seed that has lost its volume */
    struct broker_keys derived;
    struct http_keys http;
    bool only_prints;
    bool is_new;    /* the volume is empty */
    bool joins;     /* it is, and the cluster exists */
    bool has_seeds; /* other than itself */
};

static bool report(const char *error)
{
    if (error != NULL) {
        log_error(LOG, "Cannot start from Redpanda's settings: %s.", error);
    }
    return error == NULL;
}

/* Returns whether the node may start. */
static bool report_unmet(struct arena *arena, struct strings names, bool has_run)
{
    if (names.count > 0) {
        log_at(has_run ? LOG_WARN : LOG_ERROR, LOG,
               "Ottla cannot honour these settings of security or durability: %s. Remove them; "
               "docs/reference/image.md#redpandas-image names their counterparts.",
               strings_join(arena, names, ", "));
    }
    return names.count == 0 || has_run;
}

/* A node that has run without a setting still starts, so that an upgrade causes no outage. For the
 * safeguards, that is a node whose volume a release up to 0.5.0 has formatted. */
static bool check_unused(const struct start *start, bool is_inherited)
{
    struct arena *arena = start->arena;
    struct strings names = {0};
    struct strings safeguards = {0};
    struct strings unmet = {0};
    EACH(flag, start->flags) {
        if (!flag->is_used) {
            strings_add(arena, &names,
                        flag->key[0] == ' ' ? flag->key + 1
                                            : text_format(arena, "--%s", flag->key));
        }
    }
    EACH(prop, start->props) {
        /* The other sections set up Redpanda's own clients. */
        bool is_of_broker = text_starts_with(prop->key, "redpanda.");
        const struct prop setting = {is_of_broker ? strchr(prop->key, '.') + 1 : "", prop->value};
        if (prop->is_used) {
            continue;
        }
        if (redpanda_is_safeguard(arena, setting)) {
            strings_add(arena, &safeguards, prop->key);
        } else if (redpanda_is_unmet(arena, setting)) {
            strings_add(arena, &unmet, prop->key);
        } else if (prop->value[0] != '\0') {
            strings_add(arena, &names, prop->key);
        }
    }
    if (names.count > 0) {
        log_info(LOG, "Ignoring these settings of Redpanda: %s", strings_join(arena, names, ", "));
    }
    bool may_start = report_unmet(arena, safeguards, is_inherited);
    return report_unmet(arena, unmet, !start->is_new) && may_start;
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
        fchmod(file, 0644); /* it has only addresses, and any user may run rpk */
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

/* The first seed must not create a cluster again after it has lost its volume. Returns an error
 * message, or null. */
static const char *ask_seeds(struct start *start)
{
    struct cluster_properties *cluster = &start->cluster;
    struct seeds_reply reply = {0};
    bool is_first;
    struct strings seeds = broker_keys_other_seeds(start->arena, &start->props, &is_first);
    enum seeds_patience patience = is_first ? SEEDS_WAIT_IF_ANY_RUNS : SEEDS_WAIT;
    start->has_seeds = seeds.count > 0 && !start->only_prints;
    if (!start->has_seeds) {
        return NULL;
    }
    const char *error =
        seeds_ask(start->arena, seeds, broker_keys_node_login(start->bootstrap, cluster->users),
                  start->is_new ? patience : SEEDS_ASK_ONCE, &reply);
    cluster_properties_merge(start->arena, cluster, &reply.properties);
    start->joins = start->is_new && reply.is_given;
    if (start->joins) {
        cluster->users = reply.properties.users;
        start->joined_seeds = is_first ? seeds : start->joined_seeds;
    }
    return error;
}

/* Completes the node's settings with the cluster's. Returns an error message, or null. */
static const char *follow_cluster(struct start *start, const struct plan *plan,
                                  const struct config *config)
{
    struct arena *arena = start->arena;
    struct cluster_properties *cluster = &start->cluster;
    const char *error =
        start->is_new ? NULL : cluster_properties_load(arena, plan->data_path, cluster);
    error = error != NULL ? error : ask_seeds(start);
    bool is_untold = start->has_seeds && cluster->generation == 0;
    if (error == NULL) {
        error = cluster_properties_apply(arena, cluster, start->joins, &start->props);
    }
    is_untold &= error == NULL && cluster->values.count == 0 && start->bootstrap.name != NULL;
    if (is_untold && start->joins) {
        return "the seeds do not know the cluster's properties. Give this node their "
               ".bootstrap.yaml";
    }
    if (is_untold && !start->is_new) {
        log_warn(LOG, "No seed has told the cluster's properties, and this node has none. Restart "
                      "it while a seed runs.");
    }
    if (cluster->users.node_password == NULL && start->bootstrap.name != NULL) {
        cluster->users.first_user = start->bootstrap.name;
        /* A restored cluster has the users of its backup. */
        if (start->is_new && !start->joins && !plan_is_given(config, CONFIG_OTTLA_RESTORE_URL)) {
            cluster->users.node_password = text_uuid(arena, random_uuid());
        }
    }
    return error;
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

/* A derived key, or else the value of a variable; empty if there is neither. */
static const char *effective(struct start *start, const struct config *config, enum config_key key)
{
    const char *derived = props_take(&start->derived.keys, config_keys[key].name);
    return derived != NULL ? derived : text_of(start->arena, config_text(config, key));
}

static void add_super_user(struct start *start, const struct config *config, const char *name)
{
    if (effective(start, config, CONFIG_AUTHORIZER_CLASS_NAME)[0] != '\0') {
        props_set(start->arena, &start->derived.keys, "super.users",
                  text_format(start->arena, "User:%s;%s", name,
                              effective(start, config, CONFIG_SUPER_USERS)));
    }
}

/* The plan's users are created only by the node that creates the cluster. A cluster without
 * restrictions needs none, because ANONYMOUS may do everything there. */
static void open_admin_port(struct start *start, struct plan *plan, const struct config *config)
{
    plan->redpanda =
        start->http.needs_admin_login ? REDPANDA_ADMIN_OPEN_HEALTH : REDPANDA_ADMIN_OPEN;
    add_super_user(start, config, REDPANDA_ADMIN_USER);
    if (start->derived.is_restricted && !start->http.needs_admin_login && start->is_new &&
        !plan_is_given(config, CONFIG_OTTLA_RESTORE_URL)) {
        plan_add_user(plan,
                      plan_text(plan, "SCRAM-SHA-256=[name=" REDPANDA_ADMIN_USER ",password=%s]",
                                text_uuid(&plan->arena, random_uuid())));
    }
}

static bool derive(struct start *start, const struct config *config, bool is_inherited)
{
    struct arena *arena = start->arena;
    struct broker_keys *derived = &start->derived;
    if (!report(broker_keys_derive(arena, &start->props, start->bootstrap, start->cluster.users,
                                   derived)) ||
        !report(broker_keys_derive_http(arena, &start->props, derived, &start->http))) {
        return false;
    }
    if (start->joined_seeds.count > 0) {
        props_set(arena, &derived->keys, "controller.quorum.bootstrap.servers",
                  strings_join(arena, start->joined_seeds, ","));
    }
    if (start->is_new && !derived->nodes_log_in) {
        start->cluster.users.node_password = NULL; /* the cluster gets no such user */
    } else if (start->cluster.users.node_password != NULL) {
        add_super_user(start, config, REDPANDA_NODE_USER);
    }
    struct strings unmet = mechanisms_derive(arena, &start->props, config, derived);
    bool may_start = report_unmet(arena, unmet, !start->is_new);
    return check_unused(start, is_inherited) && may_start;
}

/* volume_choose has decided on log.dirs. */
static bool add_keys(struct plan *plan, struct props keys)
{
    if (plan->setting_count + keys.count > PLAN_SETTINGS_MAX * 3 / 4) {
        return report("there are too many listeners");
    }
    EACH(key, keys) {
        if (strcmp(key->key, "log.dirs") != 0) {
            plan_set_named(plan, key->key, key->value);
        }
    }
    return true;
}

/* An inherited volume gets no port and no access that it did not have. */
static bool apply_to_container(struct container_rule *rule, struct plan *plan,
                               const struct config *config)
{
    struct start *start = (struct start *)rule;
    const struct scram_login *user = &start->bootstrap;
    start->is_new = plan->stored.cluster_id[0] == '\0';
    start->http.secures_ports =
        !plan->is_inherited && !plan_is_given(config, CONFIG_OTTLA_HTTP_LISTENER_NAME);
    if (!report(follow_cluster(start, plan, config)) ||
        !derive(start, config, plan->is_inherited)) {
        return false;
    }
    if (user->name != NULL) {
        plan_add_user(plan, plan_text(plan, "%s=[name=\"%s\",password=\"%s\"]", user->mechanism,
                                      user->name, user->password));
    }
    plan->redpanda = REDPANDA_ADMIN_CLOSED;
    if (start->http.secures_ports &&
        !view_is(config_text(config, CONFIG_OTTLA_HTTP_API_ENABLE), "false")) {
        open_default_ports(start, plan, config);
        open_admin_port(start, plan, config);
    }
    if (plan->redpanda != REDPANDA_ADMIN_OPEN && start->derived.has_login &&
        start->cluster.users.first_user == NULL) {
        log_warn(LOG, "Only a client that has logged in can create users here. Set "
                      "RP_BOOTSTRAP_USER=NAME:PASSWORD for the first one.");
    }
    const char *admin = props_take(&start->http.keys, "ottla.http.listener");
    if (!start->only_prints) {
        publish_server(&start->derived,
                       admin != NULL ? admin : config_string(config, CONFIG_OTTLA_HTTP_LISTENER));
    }
    plan_set_named(plan, CONFIG_REDPANDA_PROPERTIES,
                   cluster_properties_format(start->arena, &start->cluster));
    return add_keys(plan, start->derived.keys) && add_keys(plan, start->http.keys);
}

static bool save_to_volume(struct container_rule *rule, const struct plan *plan)
{
    const struct start *start = (const struct start *)rule;
    return report(cluster_properties_save(
        start->arena, plan->data_path, cluster_properties_format(start->arena, &start->cluster)));
}

static void add_overrides(struct arena *arena, struct props keys, struct strings *overrides)
{
    EACH(key, keys) {
        strings_add(arena, overrides, text_format(arena, "%s=%s", key->key, key->value));
    }
}

/* Outside the image a node has only its own settings. */
static bool derive_alone(struct start *start, struct strings *overrides)
{
    struct config *config = NULL;
    char why[CONFIG_WHY_BYTES];
    if (config_load(&(struct config_sources){.environment = environ}, &config, why) != STATUS_OK) {
        return report(why);
    }
    start->cluster.users.first_user = start->bootstrap.name;
    bool is_derived =
        report(cluster_properties_apply(start->arena, &start->cluster, false, &start->props)) &&
        derive(start, config, true);
    add_overrides(start->arena, start->derived.keys, overrides);
    add_overrides(start->arena, start->http.keys, overrides);
    config_free(config);
    return is_derived;
}

int redpanda_start(struct arena *arena, struct strings words)
{
    struct start start = {{apply_to_container, save_to_volume}, arena};
    struct strings overrides = {0};
    if (!report(start_flags_parse(arena, words, &start.flags)) ||
        !report(redpanda_files_read(arena, props_take(&start.flags, "config"), &start.props)) ||
        !report(start_flags_apply(arena, &start.flags, &start.props)) ||
        !report(broker_keys_read_user(arena, variable("RP_BOOTSTRAP_USER"), &start.bootstrap))) {
        return 1;
    }
    const char *level = props_take(&start.flags, "default-log-level");
    if (level != NULL) {
        /* Redpanda's quick start asks for debug, which logs every request here. */
        strings_add(
            arena, &overrides,
            text_format(arena, "ottla.log.level=%s", strcmp(level, "debug") == 0 ? "info" : level));
    }
    struct strings directory = broker_keys_take_list(arena, &start.props, "data_directory");
    if (directory.count > 0) {
        strings_add(arena, &overrides, text_format(arena, "log.dirs=%s", directory.items[0]));
    }
    start.only_prints = props_take(&start.flags, "print-settings") != NULL;
    if (variable_image_root() == NULL && !derive_alone(&start, &overrides)) {
        return 1;
    }
    return node_command_serve(overrides, start.only_prints, &start.rule);
}
