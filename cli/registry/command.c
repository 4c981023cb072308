/* Reads Confluent's keys from a file and from SCHEMA_REGISTRY_ variables. A key that would restrict
 * access, and that is not supported, fails the start. */
#include "cli/registry/command.h"

#include <assert.h>
#include <ctype.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/http/listen.h"
#include "broker/http/standalone.h"
#include "cli/container/health.h"
#include "cli/container/variables.h"
#include "cli/registry/login.h"
#include "client/util/interrupt.h"
#include "schema/util/collections.h"
#include "security/tls_context.h"
#include "services/schema_registry/registry.h"

#define LOG "registry"
#define VARIABLE_PREFIX "SCHEMA_REGISTRY_"
#define CLIENT_PREFIX "kafkastore."

static const char usage[] =
    "usage: ottla schema-registry [schema-registry.properties]\n"
    "Runs only the Schema Registry, against Ottla or Kafka. The variable SCHEMA_REGISTRY_X_Y\n"
    "sets the key x.y. kafkastore.bootstrap.servers is required; listeners defaults to\n"
    "http://0.0.0.0:8081. See docs/schema-registry.md.\n";

struct setup {
    struct arena arena;
    struct props props;
    struct client_config client;
    struct registry_settings registry;
    struct registry_login login;
    struct http_standalone http;
    struct address first; /* listener */
};

static void read_variables(struct setup *setup)
{
    for (char **at = environ; *at != NULL; at++) {
        const char *name;
        const char *value;
        if (!text_starts_with(*at, VARIABLE_PREFIX) ||
            !text_cut(&setup->arena, *at + strlen(VARIABLE_PREFIX), '=', &name, &value)) {
            continue;
        }
        char *key = ARRAY_NEW(&setup->arena, (int32_t)strlen(name) + 1, char);
        for (char *to = key; *name != 0; to++) {
            size_t run = strspn(name, "_") < 3 ? strspn(name, "_") : 3;
            *to = (char)(run > 0 ? "._-"[run - 1] : tolower((uint8_t)*name));
            name += run > 0 ? run : 1;
        }
        props_set(&setup->arena, &setup->props, key, value);
    }
}

static const char *take(struct setup *setup, const char *key, const char *fallback)
{
    const char *value = props_take(&setup->props, key);
    return value != NULL && *value != 0 ? text_trim(&setup->arena, value) : fallback;
}

/* Plugins, and the overrides of named listeners, may restrict access in ways that are not built. */
static const char *check_unsupported(struct setup *setup)
{
    EACH(prop, setup->props) {
        bool is_plugin = strstr(prop->key, "extension.class") != NULL &&
                         strcasestr(prop->value, "security") != NULL;
        if (*prop->value != 0 &&
            (is_plugin || same_text(prop->key, "rest.servlet.initializor.classes") ||
             text_starts_with(prop->key, "confluent.schema.registry.auth") ||
             text_starts_with(prop->key, "listener.name."))) {
            return text_format(&setup->arena,
                               "%s is not supported. For tokens and ACLs, use a broker's registry: "
                               "set ottla.schema.registry.listener there",
                               prop->key);
        }
    }
    return NULL;
}

/* The JAAS file and the trust store are looked up in KAFKA_OPTS. */
static void adopt_java_options(struct setup *setup)
{
    const char *own = take(setup, "opts", NULL);
    const char *others = getenv("KAFKA_OPTS");
    if (own != NULL) {
        setenv("KAFKA_OPTS", text_format(&setup->arena, "%s %s", others != NULL ? others : "", own),
               1);
    }
}

static const char *read_registry(struct setup *setup)
{
    struct registry_settings *settings = &setup->registry;
    struct arena *arena = &setup->arena;
    struct props *props = &setup->props;
    settings->topic = take(setup, "kafkastore.topic", settings->topic);
    settings->group = take(setup, "schema.registry.group.id", settings->group);
    settings->level =
        text_upper(arena, take(setup, "schema.compatibility.level",
                               take(setup, "avro.compatibility.level", settings->level)));
    const char *errors[] = {
        props_take_int(arena, props, "kafkastore.topic.replication.factor", 1,
                       &settings->replication_factor),
        props_take_int(arena, props, "schema.search.max.limit", 1, &settings->search_limit),
        props_take_bool(arena, props, "mode.mutability", &settings->is_mode_mutable),
        props_take_bool(arena, props, "schema.validate.new.schemas", &settings->is_strict),
        props_take_bool(arena, props, "schema.validate.fields", &settings->validates_fields),
        word_index(registry_levels, settings->level) < 0
            ? "schema.compatibility.level is not a compatibility level"
            : NULL,
    };
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        if (errors[i] != NULL) {
            return errors[i];
        }
    }
    return settings->replication_factor > INT8_MAX
               ? "kafkastore.topic.replication.factor is above 127"
               : NULL;
}

static const char *read_client(struct setup *setup)
{
    struct props own = {0};
    props_set(&setup->arena, &own, "request.timeout.ms", "5000");
    props_set(&setup->arena, &own, "socket.connection.setup.timeout.ms", "3000");
    EACH(prop, setup->props) {
        if (text_starts_with(prop->key, CLIENT_PREFIX)) {
            props_set(&setup->arena, &own, prop->key + strlen(CLIENT_PREFIX), prop->value);
        }
    }
    if (props_take(&own, "bootstrap.servers") == NULL) {
        return "Set kafkastore.bootstrap.servers, or " VARIABLE_PREFIX
               "KAFKASTORE_BOOTSTRAP_SERVERS";
    }
    const char *error =
        client_config_read(&setup->arena, &own, "ottla-schema-registry", &setup->client);
    EACH(prop, own) {
        if (prop->is_used) {
            props_take(&setup->props, text_format(&setup->arena, CLIENT_PREFIX "%s", prop->key));
        }
    }
    setup->registry.client = &setup->client;
    return error;
}

static const char *client_authentication(struct setup *setup)
{
    const char *old = take(setup, "ssl.client.auth", "false");
    return take(setup, "ssl.client.authentication",
                strcasecmp(old, "false") == 0  ? "none"
                : strcasecmp(old, "true") == 0 ? "required"
                                               : old);
}

static void warn_if_open(struct setup *setup, const char *url, bool has_tls)
{
    bool needs_certificate = strcasecmp(client_authentication(setup), "required") == 0;
    if (setup->login.count == 0 &&
        (needs_certificate ? !has_tls : setup->client.sasl != NULL || setup->client.tls != NULL)) {
        log_warn(
            LOG,
            "%s has no login: anyone who reaches it can change schemas. See authentication.method.",
            url);
    }
}

static const char *read_tls(struct setup *setup, struct tls_context **tls)
{
    struct tls_setting settings[TLS_KEY_COUNT];
    struct security_failure failure;
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        const char *name = tls_key_name(i);
        settings[i] = (struct tls_setting){
            name, i != TLS_CLIENT_AUTH ? take(setup, name, NULL) : client_authentication(setup)};
    }
    *tls = tls_context_new(settings, true, &failure);
    return *tls == NULL ? text_format(&setup->arena, "%s", failure.text) : NULL;
}

static const char *open_listeners(struct setup *setup)
{
    struct http_standalone *http = &setup->http;
    struct strings urls =
        text_split(&setup->arena, take(setup, "listeners", "http://0.0.0.0:8081"), ',');
    const char *error = urls.count == 0 || urls.count > HTTP_REGISTRY_MAX_LISTENERS
                            ? "listeners needs 1 to 4 URLs"
                            : NULL;
    for (int i = 0; error == NULL && i < urls.count; i++) {
        char *url = text_mutable(&setup->arena, urls.items[i]);
        bool has_tls = strncasecmp(url, "https://", strlen("https://")) == 0;
        struct address address;
        char *authority = has_tls || strncasecmp(url, "http://", strlen("http://")) == 0
                              ? strchr(url, '/') + 2
                              : url + strlen(url);
        authority[strcspn(authority, "/")] = 0;
        if (!client_parse_address(&setup->arena, authority, &address)) {
            return text_format(&setup->arena,
                               "listeners: '%s' is not http://HOST:PORT or https://HOST:PORT", url);
        }
        warn_if_open(setup, url, has_tls);
        setup->first = i == 0 ? address : setup->first;
        authority += same_text(address.host, "0.0.0.0") ? strlen(address.host) : 0; /* IPv6 too */
        error = has_tls ? read_tls(setup, &http->listeners[i].tls) : NULL;
        if (error == NULL && http_listen_for_registry("listeners", view_text(authority), has_tls,
                                                      &http->listeners[i].fd) != STATUS_OK) {
            error = "The registry has not started";
        }
    }
    http->admit = setup->login.count > 0 ? registry_login_admit : NULL;
    http->login = &setup->login;
    http->listener_count = urls.count;
    http->origins = take(setup, "access.control.allow.origin", "");
    http->methods = take(setup, "access.control.allow.methods", "GET,POST,HEAD");
    http->headers =
        take(setup, "access.control.allow.headers", "X-Requested-With,Content-Type,Accept,Origin");
    return error;
}

static void log_unused(struct setup *setup)
{
    struct strings keys = {0};
    EACH(prop, setup->props) {
        if (!prop->is_used) {
            strings_add(&setup->arena, &keys, prop->key);
        }
    }
    if (keys.count > 0) {
        const char *list = strings_join(&setup->arena, keys, ", ");
        log_at(strstr(list, "auth") != NULL || strstr(list, "ssl.") != NULL ? LOG_WARN : LOG_INFO,
               LOG, "These settings have no effect here: %s.", list);
    }
}

/* In the image, the built-in health check connects to the port, and root becomes its user. */
static void prepare_container(const struct setup *setup)
{
    if (variable_image_root() == NULL || setup->first.port == 0) {
        return;
    }
    const char *host = same_text(setup->first.host, "0.0.0.0") ? "127.0.0.1" : setup->first.host;
    health_publish(health_begin(variable_image_root()), view_text(host),
                   (uint16_t)setup->first.port, true);
    const struct passwd *user = getuid() == 0 ? getpwnam("appuser") : NULL;
    if (user != NULL &&
        (setgroups(0, NULL) != 0 || setgid(user->pw_gid) != 0 || setuid(user->pw_uid) != 0)) {
        log_warn(LOG, "Cannot change to the user appuser; running as root.");
    }
}

static const char *run(struct setup *setup, const char *path)
{
    const char *error = path != NULL ? props_load(&setup->arena, path, &setup->props) : NULL;
    read_variables(setup);
    props_resolve(&setup->arena, &setup->props);
    adopt_java_options(setup);
    setup->http.stop_fd = interrupt_open();
    error = error != NULL ? error : check_unsupported(setup);
    error =
        error != NULL ? error : registry_login_read(&setup->arena, &setup->props, &setup->login);
    error = error != NULL ? error : read_registry(setup);
    error = error != NULL ? error : read_client(setup);
    if (error != NULL) {
        return error;
    }
    assert(setup->client.bootstrap.count > 0);
    setup->http.service = registry_new(&setup->registry);
    error = open_listeners(setup);
    if (error == NULL) {
        prepare_container(setup);
        log_unused(setup);
        log_info(LOG, "Server started, listening for requests..."); /* stacks wait for this line */
        error = http_standalone_run(&setup->http) ? NULL : "There are too few file descriptors";
    }
    registry_api.close(setup->http.service);
    return error;
}

int registry_command_main(int count, char **words)
{
    struct setup setup = {.registry = registry_defaults, .http = {&registry_api}};
    if (count > 2 || (count == 2 && words[1][0] == '-')) {
        bool wants_help = same_text(words[1], "--help") || same_text(words[1], "-h");
        fputs(usage, wants_help ? stdout : stderr);
        return wants_help ? 0 : 2;
    }
    array_arena_init(&setup.arena);
    const char *error = run(&setup, count == 2 ? words[1] : NULL);
    if (error != NULL) {
        log_error(LOG, "%s.", error);
    }
    for (int i = 0; i < HTTP_REGISTRY_MAX_LISTENERS; i++) {
        tls_context_free(setup.http.listeners[i].tls);
    }
    arena_free(&setup.arena);
    return error != NULL;
}
