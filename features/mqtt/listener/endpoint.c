/* If any Kafka listener has a login, every endpoint must have one, unless ottla.mqtt.listener.name
 * chooses otherwise: an open Kafka listener is often meant for a private network. */
#include "features/mqtt/listener/endpoint.h"

#include <assert.h>

#include "base/log.h"
#include "broker/config/carried.h"
#include "broker/config/endpoint.h"
#include "broker/config/key_status.h"
#include "broker/diagnostics/diagnostics.h"
#include "broker/security/node_tls.h"
#include "security/openssl.h"

enum { MAX_ENDPOINTS = 8 };

static bool has_tls(const struct listener *listener)
{
    return listener->protocol == SECURITY_SSL || listener->protocol == SECURITY_SASL_SSL;
}

static bool needs_certificate(const struct broker *broker, const struct listener *listener)
{
    const struct tls_use use = {(const char *)arena_copy(&broker->mqtt->arena, listener->name).data,
                                TLS_SIDE_LISTENER, listener->protocol == SECURITY_SASL_SSL};
    return has_tls(listener) &&
           node_tls_requires_certificate(node_security_tls(broker->security), use);
}

/* The Kafka listener whose security fits best; null if the node has none for clients. */
static const struct listener *choose_model(const struct broker *broker, bool wants_tls)
{
    const struct listener *best = NULL;
    int best_rank = -1;
    for (int i = 0; i < broker->listeners.count; i++) {
        const struct listener *at = &broker->listeners.items[i];
        bool by_certificate = needs_certificate(broker, at);
        bool has_login = by_certificate || (at->security != NULL && at->security->sasl != NULL);
        int rank = 8 * has_login + 4 * (wants_tls ? has_tls(at) : !by_certificate) +
                   2 * !at->is_inter_broker + !has_tls(at);
        if (!at->is_controller && rank > best_rank) {
            best = at;
            best_rank = rank;
        }
    }
    return best;
}

static bool secure(struct broker *broker, struct mqtt_endpoint *endpoint,
                   const struct listener *model, bool wants_tls)
{
    assert(model != NULL);
    if (model->security != NULL) {
        endpoint->security = *model->security;
    }
    if (!wants_tls && needs_certificate(broker, model)) {
        log_error("config",
                  "ottla.mqtt.listeners: listener %.*s requires client certificates, so MQTT needs "
                  "tls:// or wss://. Or set ottla.mqtt.listener.name to another listener.",
                  VIEW_PRINT(model->name));
        return false;
    }
    if (wants_tls && !has_tls(model)) {
        const struct listener own = {.name = VIEW_LITERAL("MQTT"), .protocol = SECURITY_SSL};
        const struct listener_security *added = node_security_add_listener(broker->security, &own);
        if (added == NULL) {
            return false;
        }
        endpoint->security.tls = added->tls;
        endpoint->security.principal_rules = added->principal_rules;
    }
    if (!wants_tls) {
        endpoint->security.tls = NULL;
    }
    diagnostics_add_listener(
        broker->diagnostics,
        (struct open_listener){
            endpoint->listener.name, endpoint->listener.host, VIEW_NULL, endpoint->security.tls,
            endpoint->security.sasl != NULL || needs_certificate(broker, model)});
    return true;
}

/* `named` is null without ottla.mqtt.listener.name. */
static bool read_endpoint(struct broker *broker, struct view text, const struct listener *named,
                          struct mqtt_endpoint *endpoint)
{
    struct arena *arena = &broker->mqtt->arena;
    struct security_failure failure = {0};
    struct endpoint parsed = {0};
    bool is_valid = endpoint_parse(text, arena, &parsed) == STATUS_OK;
    bool wants_tls = view_is(parsed.name, "TLS") || view_is(parsed.name, "WSS");
    endpoint->is_websocket = view_is(parsed.name, "WS") || view_is(parsed.name, "WSS");
    if (!is_valid || !(wants_tls || endpoint->is_websocket || view_is(parsed.name, "TCP"))) {
        log_error("config",
                  "ottla.mqtt.listeners: \"%.*s\" is not tcp://, tls://, ws:// or wss:// with "
                  "host:port, such as tcp://:1883.",
                  VIEW_PRINT(text));
        return false;
    }
    if (endpoint->is_websocket && !openssl_load(&failure)) {
        log_error("config", "ottla.mqtt.listeners: WebSocket needs OpenSSL: %s.", failure.text);
        return false;
    }
    endpoint->listener =
        (struct listener){.name = arena_format(arena, "MQTT_%.*s", VIEW_PRINT(parsed.name)),
                          .host = parsed.host,
                          .port = parsed.port};
    return secure(broker, endpoint, named != NULL ? named : choose_model(broker, wants_tls),
                  wants_tls);
}

/* The name need not be in `listeners`, so devices can have users of their own. */
static bool read_named(struct broker *broker, struct view name, struct listener *named)
{
    struct view why = VIEW_NULL;
    assert(name.length > 0);
    if (listener_of_name(broker->config, name, &broker->mqtt->arena, named, &why) != STATUS_OK) {
        log_error("config", "ottla.mqtt.listener.name: %.*s.", VIEW_PRINT(why));
        return false;
    }
    if (named->protocol == SECURITY_PLAINTEXT) {
        return true;
    }
    named->security = node_security_add_listener(broker->security, named);
    return named->security != NULL;
}

bool mqtt_endpoints_read(struct broker *broker)
{
    struct mqtt_node *node = broker->mqtt;
    struct view name = config_text(broker->config, CONFIG_OTTLA_MQTT_LISTENER_NAME);
    struct listener named = {0};
    uint32_t count;
    const struct view *items = config_list(broker->config, CONFIG_OTTLA_MQTT_LISTENERS, &count);
    assert(node->endpoints == NULL && broker->security != NULL);
    if (count == 0 || config_is_controller_only(broker->config) ||
        choose_model(broker, false) == NULL) {
        config_log_unused(broker->config, "ottla.mqtt.",
                          "This node has no MQTT listener or is only a controller, so no client "
                          "uses these keys here");
        return true;
    }
    if (count > MAX_ENDPOINTS) {
        log_error("config", "ottla.mqtt.listeners has more than %d addresses.", MAX_ENDPOINTS);
        return false;
    }
    if (node->rules.access.is_set && name.length == 0 &&
        (!carried_acls_are_enforced(broker->config) ||
         config_bool(broker->config, CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND))) {
        log_warn("config", "ottla.mqtt.access.rules does not bind Kafka clients, and no authorizer "
                           "denies them by default: a device can use all topics on a Kafka port. "
                           "See docs/guide/mqtt.md.");
    }
    bool is_valid = name.length == 0 || read_named(broker, name, &named);
    node->endpoints = arena_take(&node->arena, count, sizeof *node->endpoints);
    node->endpoint_count = count;
    for (uint32_t i = 0; i < count && is_valid; i++) {
        is_valid =
            read_endpoint(broker, items[i], name.length > 0 ? &named : NULL, &node->endpoints[i]);
    }
    return is_valid;
}
