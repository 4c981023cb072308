/* Reads Confluent's keys from a file and from variables. A key that would restrict
 * access, and that is not supported, fails the start. */
#include "cli/service/process.h"

#include <assert.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/log.h"
#include "features/http/listen.h"
#include "features/http/metrics/jmx/agent.h"
#include "cli/container/health.h"
#include "cli/container/variables.h"
#include "client/util/interrupt.h"
#include "client/zookeeper/brokers.h"
#include "io/clock.h"
#include "io/java_options.h"
#include "io/service_memory.h"
#include "schema/util/collections.h"
#include "security/tls_context.h"

const char *service_take(struct service_process *process, const char *key, const char *fallback)
{
    const char *value = props_take(&process->props, key);
    return value != NULL && *value != 0 ? text_trim(&process->arena, value) : fallback;
}

/* Plugins, and the overrides of named listeners, may restrict access in ways that are not built. */
static const char *check_unsupported(struct service_process *process)
{
    const struct http_service_info *info = &http_service_infos[process->kind->service];
    EACH(prop, process->props) {
        bool is_plugin = strstr(prop->key, "extension.class") != NULL &&
                         strcasestr(prop->value, "security") != NULL;
        if (*prop->value != 0 &&
            (is_plugin || same_text(prop->key, "rest.servlet.initializor.classes") ||
             text_starts_with(prop->key, "confluent.schema.registry.auth") ||
             text_starts_with(prop->key, "confluent.rest.auth") ||
             text_starts_with(prop->key, "listener.name."))) {
            return text_format(
                &process->arena,
                "%s is not supported. For tokens and ACLs, use a broker's %s: set %s there",
                prop->key, info->name, info->listener_key);
        }
    }
    return NULL;
}

/* The JAAS file and the trust store are looked up in KAFKA_OPTS. */
static void adopt_java_options(struct service_process *process)
{
    const char *own = service_take(process, "opts", getenv(process->kind->options_variable));
    const char *others = getenv("KAFKA_OPTS");
    if (own != NULL) {
        setenv("KAFKA_OPTS",
               text_format(&process->arena, "%s %s", others != NULL ? others : "", own), 1);
    }
}

const char *service_read_client(struct service_process *process, const char *const *prefixes,
                                const char *zookeeper_key, const char *client_id)
{
    static const char *const defaults[][2] = {{"request.timeout.ms", "5000"},
                                              {"socket.connection.setup.timeout.ms", "3000"}};
    struct arena *arena = &process->arena;
    struct props own = props_below(arena, &process->props, prefixes);
    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++) {
        if (props_take(&own, defaults[i][0]) == NULL) {
            props_set(arena, &own, defaults[i][0], defaults[i][1]);
        }
    }
    const char *servers = props_take(&own, "bootstrap.servers");
    if (servers == NULL || *servers == 0) {
        const char *connect = service_take(process, zookeeper_key, NULL);
        if (connect == NULL) {
            return text_format(arena, "Set %sbootstrap.servers, or %s%.*s%sBOOTSTRAP_SERVERS",
                               *prefixes, process->kind->variable_prefix,
                               (int)strcspn(*prefixes, "."), text_upper(arena, *prefixes),
                               **prefixes != 0 ? "_" : "");
        }
        const char *error = zookeeper_await_servers(
            arena, connect, props_take(&own, "security.protocol"), process->http.stop_fd, &servers);
        if (servers == NULL) {
            return error;
        }
        props_set(arena, &own, "bootstrap.servers", servers);
    }
    const char *error = client_config_read(arena, &own, client_id, &process->client);
    props_mark_below(arena, &process->props, prefixes, own);
    return error;
}

static const char *client_authentication(struct service_process *process)
{
    const char *old = service_take(process, "ssl.client.auth", "false");
    return service_take(process, "ssl.client.authentication",
                        strcasecmp(old, "false") == 0  ? "none"
                        : strcasecmp(old, "true") == 0 ? "required"
                                                       : old);
}

static void warn_if_open(struct service_process *process, const char *url, bool has_tls)
{
    bool needs_certificate = strcasecmp(client_authentication(process), "required") == 0;
    if (process->login.count == 0 &&
        (needs_certificate ? !has_tls
                           : process->client.sasl != NULL || process->client.tls != NULL)) {
        log_warn(process->kind->log,
                 "%s has no login: anyone who reaches it can %s. See authentication.method.", url,
                 process->kind->open_risk);
    }
}

static const char *read_tls(struct service_process *process, struct tls_context **tls)
{
    struct tls_setting settings[TLS_KEY_COUNT];
    struct security_failure failure;
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        const char *name = tls_key_name(i);
        settings[i] =
            (struct tls_setting){name, i != TLS_CLIENT_AUTH ? service_take(process, name, NULL)
                                                            : client_authentication(process)};
    }
    *tls = tls_context_new(settings, true, &failure);
    return *tls == NULL ? text_format(&process->arena, "%s", failure.text) : NULL;
}

static const char *open_listeners(struct service_process *process)
{
    struct http_standalone *http = &process->http;
    const char *fallback =
        text_format(&process->arena, "http://0.0.0.0:%s", process->kind->default_port);
    struct strings urls =
        text_split(&process->arena, service_take(process, "listeners", fallback), ',');
    const char *error = urls.count == 0 || urls.count > HTTP_SERVICE_MAX_LISTENERS
                            ? "listeners needs 1 to 4 URLs"
                            : NULL;
    if (error == NULL) {
        error =
            props_take_int(&process->arena, &process->props, "idle.timeout.ms", 1, &http->idle_ms);
    }
    for (int i = 0; error == NULL && i < urls.count; i++) {
        char *url = text_mutable(&process->arena, urls.items[i]);
        bool has_tls = strncasecmp(url, "https://", strlen("https://")) == 0;
        struct address address;
        char *authority = has_tls || strncasecmp(url, "http://", strlen("http://")) == 0
                              ? strchr(url, '/') + 2
                              : url + strlen(url);
        authority[strcspn(authority, "/")] = 0;
        if (!client_parse_address(&process->arena, authority, &address)) {
            return text_format(&process->arena,
                               "listeners: '%s' is not http://HOST:PORT or https://HOST:PORT", url);
        }
        warn_if_open(process, url, has_tls);
        process->first = i == 0 ? address : process->first;
        authority += same_text(address.host, "0.0.0.0") ? strlen(address.host) : 0; /* IPv6 too */
        error = has_tls ? read_tls(process, &http->listeners[i].tls) : NULL;
        if (error == NULL && http_listen_for(http->kind, "listeners", view_text(authority), has_tls,
                                             &http->listeners[i].fd) != STATUS_OK) {
            error = text_format(&process->arena, "The %s has not started",
                                http_service_infos[http->kind].name);
        }
    }
    http->admit = process->login.count > 0 ? service_login_admit : NULL;
    http->login = &process->login;
    http->listener_count = urls.count;
    http->origins = service_take(process, "access.control.allow.origin", "");
    http->methods = service_take(process, "access.control.allow.methods", "GET,POST,HEAD");
    http->headers = service_take(process, "access.control.allow.headers",
                                 "X-Requested-With,Content-Type,Accept,Origin");
    return error;
}

static const char *open_exporter(struct service_process *process)
{
    struct arena *arena = &process->arena;
    const char *variable = process->kind->service == HTTP_SERVICE_PROXY
                               ? "KAFKAREST_JMX_OPTS"
                               : "SCHEMA_REGISTRY_JMX_OPTS";
    const char *options = service_take(process, "jmx.opts", getenv(variable));
    struct jmx_agent agent;
    if (options != NULL) {
        setenv("KAFKA_JMX_OPTS", options, 1);
    }
    enum status status = jmx_agent_open(service_take(process, "ottla.jmx.exporter", ""),
                                        java_options_read(environ, true, arena), &agent);
    if (status == STATUS_OK && !jmx_agent_accepts(&agent, false, false) && agent.is_required) {
        status = STATUS_INVALID;
    }
    process->http.exporter = agent.exporter;
    return status == STATUS_OK &&
                   jmx_agent_listen(&agent, false, &process->http.exporter_fd) == STATUS_OK
               ? NULL
               : "ottla.jmx.exporter cannot be served";
}

static void log_unused(struct service_process *process)
{
    struct strings keys = {0};
    EACH(prop, process->props) {
        if (!prop->is_used) {
            strings_add(&process->arena, &keys, prop->key);
        }
    }
    if (keys.count > 0) {
        const char *list = strings_join(&process->arena, keys, ", ");
        log_at(strstr(list, "auth") != NULL || strstr(list, "ssl.") != NULL ? LOG_WARN : LOG_INFO,
               process->kind->log, "These settings have no effect here: %s.", list);
    }
}

/* In the image, the built-in health check connects to the port, and root becomes its user. */
static void prepare_container(const struct service_process *process, int health_file)
{
    if (variable_image_root() == NULL || process->first.port == 0) {
        return;
    }
    const char *host =
        same_text(process->first.host, "0.0.0.0") ? "127.0.0.1" : process->first.host;
    health_publish(health_file, view_text(host), (uint16_t)process->first.port, true);
    const struct passwd *user = getuid() == 0 ? getpwnam("appuser") : NULL;
    if (user != NULL &&
        (setgroups(0, NULL) != 0 || setgid(user->pw_gid) != 0 || setuid(user->pw_uid) != 0)) {
        log_warn(process->kind->log, "Cannot change to the user appuser; running as root.");
    }
}

static const char *run(struct service_process *process, const char *path)
{
    const char *error = path != NULL ? props_load(&process->arena, path, &process->props) : NULL;
    props_set_variables(&process->arena, &process->props, process->kind->variable_prefix);
    props_resolve(&process->arena, &process->props);
    adopt_java_options(process);
    process->http.stop_fd = interrupt_open();
    process->http.started_wall_ms = clock_wall_ms();
    int health_file = variable_image_root() != NULL && !health_has_begun(variable_image_root())
                          ? health_begin(variable_image_root())
                          : -1;
    error = error != NULL ? error : check_unsupported(process);
    error = error != NULL ? error
                          : service_login_read(&process->arena, &process->props,
                                               process->kind->options_variable, &process->login);
    error = error != NULL ? error : process->kind->open(process);
    if (process->http.service == NULL) {
        return error;
    }
    assert(error == NULL && process->client.bootstrap.count > 0);
    error = open_listeners(process);
    error = error != NULL ? error : open_exporter(process);
    if (error == NULL) {
        prepare_container(process, health_file);
        log_unused(process);
        log_info(process->kind->log,
                 "Server started, listening for requests..."); /* stacks wait for this line */
        error = http_standalone_run(&process->http) ? NULL : "There are too few file descriptors";
    }
    process->kind->api->close(process->http.service);
    return error;
}

int service_main(const struct service_kind *kind, int count, char **words)
{
    struct service_process process = {kind, .http = {kind->service, kind->api}};
    if (count > 2 || (count == 2 && words[1][0] == '-')) {
        bool wants_help = same_text(words[1], "--help") || same_text(words[1], "-h");
        fputs(kind->usage, wants_help ? stdout : stderr);
        return wants_help ? 0 : 2;
    }
    array_arena_init(&process.arena);
    process.http.memory = service_memory_new(HTTP_STANDALONE_BUDGET_BYTES);
    const char *error = run(&process, count == 2 ? words[1] : NULL);
    if (error != NULL) {
        log_error(kind->log, "%s.", error);
    }
    for (int i = 0; i < HTTP_SERVICE_MAX_LISTENERS; i++) {
        tls_context_free(process.http.listeners[i].tls);
    }
    if (process.lends_client) {
        tls_context_free(process.client.tls);
        sasl_provider_free(process.client.sasl);
    }
    jmx_exporter_free(process.http.exporter);
    service_memory_unref(process.http.memory);
    arena_free(&process.arena);
    return error != NULL;
}
