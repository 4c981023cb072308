/* Validation of client properties, with the defaults of Kafka's admin client. */
#include "client/config.h"

#include <assert.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/log.h"
#include "client/login.h"
#include "io/config_file.h"
#include "io/java_options.h"
#include "security/tls_context.h"

bool client_parse_address(struct arena *arena, const char *text, struct address *address)
{
    assert(text != NULL && address != NULL);
    const char *scheme = strstr(text, "://");
    const char *host = scheme != NULL ? scheme + 3 : text;
    const char *colon = strrchr(host, ':');
    int64_t port;
    if (colon == NULL || !text_to_int64(colon + 1, 0, UINT16_MAX, &port)) {
        return false;
    }
    struct view name = {(const uint8_t *)host, (size_t)(colon - host)};
    if (name.length >= 2 && host[0] == '[' && colon[-1] == ']') {
        name = view_slice(name, 1, name.length - 2);
    }
    *address =
        (struct address){name.length > 0 ? text_of(arena, name) : "localhost", (int32_t)port};
    return strpbrk(address->host, "[] /") == NULL;
}

static const char *read_bootstrap(struct arena *arena, struct props *props,
                                  struct client_config *config)
{
    assert(config->bootstrap.count == 0);
    const char *servers = props_take(props, "bootstrap.servers");
    const char *controllers = props_take(props, "bootstrap.controllers");
    config->bootstraps_controllers = controllers != NULL && controllers[0] != '\0';
    if (config->bootstraps_controllers && servers != NULL && servers[0] != '\0') {
        return "You cannot set both bootstrap.servers and bootstrap.controllers";
    }
    const char *list = config->bootstraps_controllers ? controllers : servers;
    struct strings entries = text_split(arena, list != NULL ? list : "", ',');
    EACH(entry, entries) {
        if (!client_parse_address(arena, *entry, ARRAY_PUSH(arena, config->bootstrap))) {
            return text_format(arena, "Invalid url in bootstrap.%s: '%s'; expected host:port",
                               config->bootstraps_controllers ? "controllers" : "servers", *entry);
        }
    }
    return entries.count > 0 ? NULL : "The list of bootstrap servers is empty";
}

static const char *read_timeouts(struct arena *arena, struct props *props,
                                 struct client_config *config)
{
    const struct {
        const char *key;
        int32_t *value;
        int32_t default_value;
    } keys[] = {
        {"request.timeout.ms", &config->request_timeout_ms, 30000},
        {"default.api.timeout.ms", &config->api_timeout_ms, -1},
        {"socket.connection.setup.timeout.ms", &config->connect_timeout_ms, 10000},
        {"retry.backoff.ms", &config->backoff_ms, 20},
        {"retry.backoff.max.ms", &config->backoff_max_ms, 500},
    };
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const char *text = props_take(props, keys[i].key);
        int64_t beyond; /* Kafka has 64 bits for most of these */
        if (text != NULL && text_to_int64(text_trim(arena, text), INT32_MAX, INT64_MAX, &beyond)) {
            *keys[i].value = INT32_MAX;
            continue;
        }
        *keys[i].value = keys[i].default_value;
        const char *error = props_take_int(arena, props, keys[i].key, 0, keys[i].value);
        if (error != NULL) {
            return error;
        }
    }
    if (config->api_timeout_ms < 0) {
        config->api_timeout_ms =
            config->request_timeout_ms > 60000 ? config->request_timeout_ms : 60000;
    }
    return NULL;
}

static const char *read_tls(struct arena *arena, struct props *props, struct client_config *config)
{
    struct tls_setting settings[TLS_KEY_COUNT];
    struct security_failure failure;
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        const char *name = tls_key_name((enum tls_key)i);
        const char *value = i != TLS_CLIENT_AUTH ? props_take(props, name) : NULL;
        settings[i] = (struct tls_setting){name, value != NULL ? text_trim(arena, value) : NULL};
    }
    props_take(props, "ssl.keystore.type"); /* the content tells the format */
    props_take(props, "ssl.truststore.type");
    config->tls = tls_context_new(settings, false, &failure);
    if (config->tls == NULL) {
        return text_format(arena, "%s", failure.text);
    }
    for (const char *text = NULL; (text = tls_context_next_warning(config->tls, text)) != NULL;) {
        log_warn("security", "%s", text);
    }
    return NULL;
}

/* Without a trust store of its own, Kafka uses the one that the JVM is given, if it exists. */
static void use_java_trust_store(struct arena *arena, struct props *props)
{
    const struct java_property *properties = java_options_read(environ, false, arena);
    const char *path = java_options_value(properties, JAVA_TRUST_STORE);
    const char *password = java_options_value(properties, JAVA_TRUST_STORE_PASSWORD);
    if (path == NULL || config_file_is_absent(path) ||
        props_take(props, "ssl.truststore.location") ||
        props_take(props, "ssl.truststore.certificates")) {
        return;
    }
    props_set(arena, props, "ssl.truststore.location", path);
    if (password != NULL) {
        props_set(arena, props, "ssl.truststore.password", password);
    }
}

static const char *read_security(struct arena *arena, struct props *props,
                                 struct client_config *config)
{
    const char *protocol = props_take(props, "security.protocol");
    protocol = protocol != NULL ? text_trim(arena, protocol) : "PLAINTEXT";
    bool has_login = strncasecmp(protocol, "SASL_", strlen("SASL_")) == 0;
    const char *transport = protocol + (has_login ? strlen("SASL_") : 0);
    bool has_tls = strcasecmp(transport, "SSL") == 0;
    if (!has_tls && strcasecmp(transport, "PLAINTEXT") != 0) {
        return text_format(
            arena, "security.protocol=%s is none of PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL",
            protocol);
    }
    if (has_tls) {
        use_java_trust_store(arena, props);
    }
    const char *error = has_tls ? read_tls(arena, props, config) : NULL;
    error = error == NULL && has_login ? login_read_config(arena, props, config) : error;
    if (error != NULL) {
        tls_context_free(config->tls);
    }
    return error;
}

const char *client_config_read(struct arena *arena, struct props *props,
                               const char *default_client_id, struct client_config *config)
{
    assert(default_client_id != NULL);
    const char *client_id = props_take(props, "client.id");
    *config = (struct client_config){
        .client_id = client_id != NULL ? text_trim(arena, client_id) : default_client_id,
        .interrupt_fd = -1,
    };
    if (strlen(config->client_id) > INT16_MAX) {
        return "client.id is longer than 32767 bytes";
    }
    const char *error = read_bootstrap(arena, props, config);
    error = error != NULL ? error : read_timeouts(arena, props, config);
    return error != NULL ? error : read_security(arena, props, config);
}
