/* A schema id of one cluster's registry means another schema in the next one's. */
#include "cli/shortcuts/registry_choice.h"

#include <stdlib.h>
#include <string.h>

#include "client/admin/cluster.h"
#include "client/login.h"
#include "security/jaas.h"
#include "security/oauth/client.h"
#include "security/oauth/saved_login.h"

/* Only the registry of the profile itself gets the token of `ottla login`. */
static void add_token(struct command *command, struct remote_registry *registry)
{
    struct login_settings settings;
    struct security_failure failure;
    struct buffer token = {0};
    registry->error = login_settings_read(command->arena, &command->props, &settings);
    if (registry->error == NULL && oauth_client_token(&settings.settings, &token, &failure)) {
        registry->token = text_of(command->arena, buffer_view(&token));
    } else if (registry->error == NULL) {
        registry->error = text_of(command->arena, view_text(failure.text));
    }
    buffer_free(&token);
}

/* Whether each URL's host is one of the bootstrap brokers, and as well protected as those. */
static bool is_on_broker(struct command *command, const char *urls)
{
    struct arena *arena = command->arena;
    const char *servers = options_define(command->options, "bootstrap-server")
                              ? options_value(command->options, "bootstrap-server")
                              : NULL;
    const char *protocol = props_take(&command->props, "security.protocol");
    servers = servers != NULL ? servers : props_take(&command->props, "bootstrap.servers");
    struct strings brokers = text_split(arena, servers != NULL ? servers : "", ',');
    struct strings all = text_split(arena, urls, ',');
    int32_t count = 0;
    EACH(url, all) {
        bool is_known = false;
        EACH(broker, brokers) {
            struct address address;
            is_known =
                is_known ||
                (client_parse_address(arena, *broker, &address) && strchr(*url, '@') == NULL &&
                 (text_starts_with(*url, text_format(arena, "https://%s:", address.host)) ||
                  (same_text(protocol, "SASL_PLAINTEXT") &&
                   text_starts_with(*url, text_format(arena, "http://%s:", address.host)))));
        }
        count += is_known;
    }
    return count > 0 && count == all.count;
}

/* The brokers' trust store and password stand in for those that the registry has not been given. */
static void inherit_access(struct command *command)
{
    struct arena *arena = command->arena;
    const struct props given = command->props;
    bool has_tls = false;
    bool has_login = false;
    EACH(prop, given) {
        has_tls = has_tls || text_starts_with(prop->key, "schema.registry.ssl.");
        has_login = has_login || strstr(prop->key, ".auth.") != NULL;
    }
    EACH(prop, given) {
        if (!has_tls && text_starts_with(prop->key, "ssl.")) {
            props_set(arena, &command->props, text_format(arena, "schema.registry.%s", prop->key),
                      prop->value);
        }
    }
    struct login_settings settings;
    struct security_failure failure;
    const char *name;
    const char *password;
    if (!has_login && login_settings_read(arena, &command->props, &settings) == NULL &&
        jaas_user(&settings.settings, "ScramLoginModule", &name, &password, &failure)) {
        props_set(arena, &command->props, "basic.auth.user.info",
                  text_format(arena, "%s:%s", name, password));
    }
}

struct remote_registry people_registry(struct command *command)
{
    const char *url = options_value(command->options, "registry");
    if (is_on_broker(command, remote_urls(&command->props, url, ""))) {
        inherit_access(command);
    }
    struct remote_registry registry =
        remote_configure(command->arena, &command->props, url, PEOPLE_DEFAULT_REGISTRY);
    if (url == NULL && props_take(&command->props, "schema.registry.url") != NULL &&
        props_take(&command->props, SAVED_LOGIN_KEYS "issuer") != NULL && registry.login == NULL &&
        registry.token == NULL && registry.error == NULL) {
        add_token(command, &registry);
    }
    return registry;
}

bool people_registry_is_a_guess(struct command *command)
{
    const char *servers = props_take(&command->props, "bootstrap.servers");
    return servers != NULL && !same_text(servers, "localhost:9092") &&
           !same_text(servers, "127.0.0.1:9092") && !options_has(command->options, "registry") &&
           props_take(&command->props, "schema.registry.url") == NULL &&
           getenv("OTTLA_SCHEMA_REGISTRY_URL") == NULL;
}

struct question {
    const struct remote_registry *registry;
    const char *cluster_id;
};

static void ask_for_cluster(struct task *task, void *context)
{
    struct question *question = context;
    const struct doc *id = remote_call(task, question->registry, "GET", "/v1/metadata/id", NULL);
    const struct doc *clusters = doc_get(task, doc_get(task, id, "scope"), "clusters");
    question->cluster_id = doc_get_text(task, clusters, "kafka-cluster");
}

bool people_check_registry(struct command *command, struct remote_registry *registry)
{
    if (!people_registry_is_a_guess(command)) {
        return true;
    }
    struct question question = {registry};
    struct cluster_info cluster;
    struct task task;
    task_init(&task);
    bool is_same = task_try(&task, ask_for_cluster, &question) && question.cluster_id != NULL &&
                   admin_describe_cluster(command->client, command->arena, false, &cluster) &&
                   same_text(cluster.id, question.cluster_id);
    task_free(&task);
    if (!is_same) {
        registry->error = text_format(command->arena,
                                      "that of the cluster at %s is unknown. Name it with "
                                      "--registry, here or in `ottla profile set`.",
                                      props_take(&command->props, "bootstrap.servers"));
    }
    return is_same;
}
