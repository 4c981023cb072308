/* Resolving of listeners. Owns nothing: the result lives in the caller's arena.
 *
 * Happy path: bind addresses from `listeners` (or derived), then each gets its protocol, its role
 * and its advertised address, then the whole is checked. Every refusal is one sentence for the
 * operator: a wrong address shows nowhere else until a client hangs. */
#include "broker/config/listeners.h"

#include <assert.h>
#include <string.h>

#include "broker/config/endpoint.h"
#include "broker/config/value.h"
#include "io/host_name.h"

/* What one resolve works on. */
struct resolver {
    const struct config *config;
    struct view host_name; /* in the arena; null until it is needed */
    struct arena *arena;
    struct listeners *listeners;
    struct view *why;
    bool is_derived; /* nothing is configured but perhaps advertised addresses */
};

static const char *const protocol_names[] = {
    [SECURITY_PLAINTEXT] = "PLAINTEXT",
    [SECURITY_SSL] = "SSL",
    [SECURITY_SASL_PLAINTEXT] = "SASL_PLAINTEXT",
    [SECURITY_SASL_SSL] = "SASL_SSL",
};

enum { PROTOCOL_COUNT = 4, NAME_MAX_BYTES = 255 };

#define REFUSE(resolver, status, ...) \
    (*(resolver)->why = arena_format((resolver)->arena, __VA_ARGS__), (status))

const char *listeners_protocol_name(enum security_protocol protocol)
{
    assert((unsigned)protocol < PROTOCOL_COUNT);
    return protocol_names[protocol];
}

static struct listener *find(const struct listeners *listeners, struct view name)
{
    for (int i = 0; i < listeners->count; i++) {
        if (view_equal(listeners->items[i].name, name)) {
            return &listeners->items[i];
        }
    }
    return NULL;
}

static enum status add(struct resolver *to, struct endpoint endpoint, enum config_key key)
{
    if (to->listeners->count == LISTENER_LIMIT) {
        return REFUSE(to, STATUS_LIMIT, "%s: at most %d listeners are possible",
                      config_keys[key].name, LISTENER_LIMIT);
    }
    if (find(to->listeners, endpoint.name) != NULL) {
        return REFUSE(to, STATUS_INVALID, "%s: the name %.*s appears twice",
                      config_keys[key].name, VIEW_PRINT(endpoint.name));
    }
    struct view host = host_is_wildcard(endpoint.host) && !view_is(endpoint.host, "::")
                           ? VIEW_EMPTY
                           : endpoint.host;
    to->listeners->items[to->listeners->count++] = (struct listener){
        .name = endpoint.name, .host = host, .port = endpoint.port};
    return STATUS_OK;
}

static enum status parse_endpoint(struct resolver *to, struct view text, enum config_key key,
                                  struct endpoint *endpoint)
{
    enum status status = endpoint_parse(text, to->arena, endpoint);
    if (status == STATUS_INVALID) {
        return REFUSE(to, status, "%s: %.*s must look like NAME://host:port",
                      config_keys[key].name, VIEW_PRINT(text));
    }
    if (endpoint->name.length > NAME_MAX_BYTES || endpoint->host.length > NAME_MAX_BYTES) {
        return REFUSE(to, STATUS_INVALID, "%s: a listener name or host is longer than %d bytes",
                      config_keys[key].name, NAME_MAX_BYTES);
    }
    return status;
}

/* Adds the bind addresses that a key names. Those that come from advertised addresses take the port
 * and listen everywhere. */
static enum status add_all(struct resolver *to, enum config_key key)
{
    uint32_t count = 0;
    const struct view *items = config_list(to->config, key, &count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct endpoint endpoint = {0};
        status = parse_endpoint(to, items[i], key, &endpoint);
        if (status == STATUS_OK) {
            endpoint.host = key == CONFIG_LISTENERS ? endpoint.host : VIEW_EMPTY;
            status = add(to, endpoint, key);
        }
    }
    return status;
}

/* advertised.host.name and advertised.port, as an older generation of images sets them. */
static bool old_advertised(const struct config *config, struct view *host, int64_t *port)
{
    *host = config_trim(config_extra(config, "advertised.host.name"));
    *port = 9092;
    struct view text = config_trim(config_extra(config, "advertised.port"));
    if (text.length > 0 && !config_number_parse(text, port)) {
        *port = -1;
    }
    return host->length > 0;
}

static enum status add_default(struct resolver *to)
{
    struct view host = VIEW_NULL;
    int64_t port = 9092;
    bool is_advertised = old_advertised(to->config, &host, &port);
    if (is_advertised && (port < 0 || port > UINT16_MAX)) {
        return REFUSE(to, STATUS_INVALID, "advertised.port must be a port number");
    }
    host = config_is_bare(to->config) && !is_advertised ? VIEW_LITERAL("localhost") : VIEW_EMPTY;
    struct endpoint endpoint = {VIEW_LITERAL("PLAINTEXT"), host, (uint16_t)port};
    return add(to, endpoint, CONFIG_LISTENERS);
}

static enum status bind_addresses(struct resolver *to)
{
    to->is_derived = config_origin(to->config, CONFIG_LISTENERS) == CONFIG_ORIGIN_DEFAULT;
    uint32_t count = 0;
    if (!to->is_derived) {
        config_list(to->config, CONFIG_LISTENERS, &count);
        return count > 0 ? add_all(to, CONFIG_LISTENERS)
                         : REFUSE(to, STATUS_INVALID, "listeners: must not be empty");
    }
    config_list(to->config, CONFIG_ADVERTISED_LISTENERS, &count);
    return count > 0 ? add_all(to, CONFIG_ADVERTISED_LISTENERS) : add_default(to);
}

static bool protocol_of(struct view name, enum security_protocol *protocol)
{
    for (int i = 0; i < PROTOCOL_COUNT; i++) {
        if (view_is(name, protocol_names[i])) {
            *protocol = (enum security_protocol)i;
            return true;
        }
    }
    return false;
}

/* The protocol that the map gives the listener; false when it gives none. */
static enum status look_up_map(struct resolver *to, struct listener *listener, bool *found)
{
    struct view *items = NULL;
    uint32_t count = 0;
    struct view map = config_text(to->config, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP);
    if (config_list_split(map, to->arena, &items, &count) != STATUS_OK) {
        return STATUS_LIMIT;
    }
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *colon = memchr(items[i].data, ':', items[i].length);
        size_t at = colon == NULL ? 0 : (size_t)(colon - items[i].data);
        struct view name = upper_case(to->arena, config_trim(view_slice(items[i], 0, at)));
        if (!view_equal(name, listener->name)) {
            continue;
        }
        struct view word = view_slice(items[i], at + 1, items[i].length - at - 1);
        word = upper_case(to->arena, config_trim(word));
        *found = protocol_of(word, &listener->protocol);
        return *found ? STATUS_OK
                      : REFUSE(to, STATUS_INVALID,
                               "listener.security.protocol.map: %.*s must end in PLAINTEXT, SSL, "
                               "SASL_PLAINTEXT or SASL_SSL",
                               VIEW_PRINT(items[i]));
    }
    return STATUS_OK;
}

/* A controller listener that the map omits is PLAINTEXT, unless check_unmapped objects. */
static enum status resolve_protocol(struct resolver *to, struct listener *listener)
{
    bool found = false;
    enum status status = look_up_map(to, listener, &found);
    if (status != STATUS_OK) {
        return status;
    }
    found = found || protocol_of(listener->name, &listener->protocol) || listener->is_controller;
    if (!found) {
        return REFUSE(to, STATUS_INVALID,
                      "listener.security.protocol.map: has no entry for the listener %.*s",
                      VIEW_PRINT(listener->name));
    }
    return STATUS_OK;
}

static bool is_controller_name(const struct config *config, struct arena *arena, struct view name)
{
    uint32_t count = 0;
    const struct view *names = config_list(config, CONFIG_CONTROLLER_LISTENER_NAMES, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (view_equal(upper_case(arena, names[i]), name)) {
            return true;
        }
    }
    return false;
}

/* A broker connects to the controller listeners without binding them, so their protocol matters on
 * every node. */
static enum status check_controller_protocols(struct resolver *to)
{
    uint32_t count = 0;
    const struct view *names = config_list(to->config, CONFIG_CONTROLLER_LISTENER_NAMES, &count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct listener remote = {.name = upper_case(to->arena, names[i]), .is_controller = true};
        status = remote.name.length > 0 ? resolve_protocol(to, &remote) : STATUS_OK;
        to->listeners->to_controllers = i == 0 ? remote : to->listeners->to_controllers;
    }
    return status;
}

enum status listener_of_name(const struct config *config, struct view name, struct arena *arena,
                             struct listener *listener, struct view *why)
{
    struct resolver to = {.config = config, .arena = arena, .why = why};
    *listener = (struct listener){.name = upper_case(arena, config_trim(name))};
    return resolve_protocol(&to, listener);
}

/* Whether a listener of this name, on any node, has TLS or SASL. */
static bool is_secured_name(struct resolver *to, struct view name)
{
    struct listener listener = {.name = upper_case(to->arena, name), .is_controller = true};
    return name.length > 0 && resolve_protocol(to, &listener) == STATUS_OK &&
           listener.protocol != SECURITY_PLAINTEXT;
}

static bool has_secured_listener(struct resolver *to)
{
    const struct config *config = to->config;
    bool found = is_secured_name(to, config_text(config, CONFIG_INTER_BROKER_LISTENER_NAME)) ||
                 is_secured_name(to, config_text(config, CONFIG_SECURITY_INTER_BROKER_PROTOCOL));
    uint32_t count = 0;
    const struct view *names = config_list(config, CONFIG_CONTROLLER_LISTENER_NAMES, &count);
    for (uint32_t i = 0; i < count; i++) {
        found |= is_secured_name(to, names[i]);
    }
    for (int i = 0; i < to->listeners->count; i++) {
        found |= to->listeners->items[i].protocol != SECURITY_PLAINTEXT;
    }
    /* A controller-only node sees the brokers' listeners only in the map. */
    struct view *items = NULL;
    if (!config_is_controller_only(config) ||
        config_origin(config, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP) == CONFIG_ORIGIN_DEFAULT ||
        config_list_split(config_text(config, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP), to->arena,
                          &items, &count) != STATUS_OK) {
        return found;
    }
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *colon = memchr(items[i].data, ':', items[i].length);
        size_t at = colon == NULL ? 0 : (size_t)(colon - items[i].data);
        found |= is_secured_name(to, config_trim(view_slice(items[i], 0, at)));
    }
    return found;
}

/* As in Kafka, a controller listener does not default to PLAINTEXT beside TLS or SASL. A name
 * that this node neither binds nor dials does no harm. */
static enum status check_unmapped(struct resolver *to)
{
    const struct config *config = to->config;
    uint32_t count = 0;
    const struct view *names = config_list(config, CONFIG_CONTROLLER_LISTENER_NAMES, &count);
    uint32_t voters = 0;
    uint32_t servers = 0;
    config_list(config, CONFIG_CONTROLLER_QUORUM_VOTERS, &voters);
    config_list(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &servers);
    bool is_dialed = !config_has_role(config, "controller") && voters + servers > 0;
    for (uint32_t i = 0; i < count; i++) {
        struct listener listener = {.name = upper_case(to->arena, names[i])};
        bool is_mapped = listener.name.length == 0 ||
                         protocol_of(listener.name, &listener.protocol);
        enum status status = is_mapped ? STATUS_OK : look_up_map(to, &listener, &is_mapped);
        if (status != STATUS_OK) {
            return status;
        }
        if (!is_mapped && (is_dialed || find(to->listeners, listener.name) != NULL) &&
            has_secured_listener(to)) {
            return REFUSE(to, STATUS_INVALID,
                          "listener.security.protocol.map: has no entry for the controller "
                          "listener %.*s, which would have no TLS or login beside listeners that "
                          "do. Add its protocol, or %.*s:PLAINTEXT if only nodes can reach it",
                          VIEW_PRINT(listener.name), VIEW_PRINT(listener.name));
        }
    }
    return STATUS_OK;
}

static enum status resolve_roles(struct resolver *to)
{
    enum status status = check_controller_protocols(to);
    for (int i = 0; i < to->listeners->count && status == STATUS_OK; i++) {
        struct listener *listener = &to->listeners->items[i];
        listener->is_controller = is_controller_name(to->config, to->arena, listener->name);
        status = resolve_protocol(to, listener);
    }
    return status == STATUS_OK ? check_unmapped(to) : status;
}

static struct view host_name_of(struct resolver *to)
{
    if (to->host_name.data == NULL) {
        char name[HOST_NAME_CANONICAL_BYTES];
        host_name_own(name);
        to->host_name = arena_copy(to->arena, view_text(name));
    }
    return to->host_name;
}

/* The host to advertise for a listener that is bound without one. A newcomer's broker without any
 * setting says localhost, which always resolves on the same machine. */
static struct view own_host(struct resolver *to)
{
    return to->is_derived ? VIEW_LITERAL("localhost") : host_name_of(to);
}

static enum status advertise_one(struct resolver *to, struct view text)
{
    struct endpoint endpoint = {0};
    enum status status = parse_endpoint(to, text, CONFIG_ADVERTISED_LISTENERS, &endpoint);
    if (status != STATUS_OK) {
        return status;
    }
    if (host_is_wildcard(endpoint.host)) {
        return REFUSE(to, STATUS_INVALID,
                      "advertised.listeners: %.*s is not reachable by clients, name this "
                      "machine's host or address",
                      VIEW_PRINT(text));
    }
    struct listener *listener = find(to->listeners, endpoint.name);
    if (listener == NULL) {
        /* As in Kafka, an entry for the role that this node lacks needs no listener. */
        bool is_controller = is_controller_name(to->config, to->arena, endpoint.name);
        if (is_controller || config_is_controller_only(to->config)) {
            return STATUS_OK;
        }
        return REFUSE(to, STATUS_INVALID, "advertised.listeners: %.*s is not one of listeners",
                      VIEW_PRINT(endpoint.name));
    }
    bool has_host = endpoint.host.length > 0;
    listener->advertised_host = has_host ? endpoint.host : host_name_of(to);
    listener->advertised_port = endpoint.port;
    return STATUS_OK;
}

/* Without advertised.listeners each listener is advertised as it is bound. */
static void advertise_bound(struct resolver *to)
{
    struct view old_host = VIEW_NULL;
    int64_t old_port = 0;
    bool has_old = old_advertised(to->config, &old_host, &old_port);
    for (int i = 0; i < to->listeners->count; i++) {
        struct listener *listener = &to->listeners->items[i];
        bool everywhere = listener->host.length == 0 || host_is_wildcard(listener->host);
        listener->advertised_host = everywhere ? own_host(to) : listener->host;
        listener->advertised_port = listener->port;
        if (has_old && !listener->is_controller && old_port > 0 && old_port <= UINT16_MAX) {
            listener->advertised_host = old_host;
            listener->advertised_port = (uint16_t)old_port;
        }
    }
}

/* The lookup may wait for DNS, so it is not left to the event loop that joins the quorum. */
static void find_joining_host(struct resolver *to)
{
    for (int i = 0; i < to->listeners->count; i++) {
        const struct listener *listener = &to->listeners->items[i];
        if (listener->is_controller && listener->advertised_host.data == NULL &&
            (listener->host.length == 0 || host_is_wildcard(listener->host)) &&
            config_bool(to->config, CONFIG_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE)) {
            to->listeners->joining_host = host_name_of(to);
        }
    }
}

static enum status advertise(struct resolver *to)
{
    uint32_t count = 0;
    const struct view *items = config_list(to->config, CONFIG_ADVERTISED_LISTENERS, &count);
    if (config_extra(to->config, "advertised.host.name").length > NAME_MAX_BYTES) {
        return REFUSE(to, STATUS_INVALID, "advertised.host.name: is longer than %d bytes",
                      NAME_MAX_BYTES);
    }
    if (count == 0) {
        advertise_bound(to);
        return STATUS_OK;
    }
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        status = advertise_one(to, items[i]);
    }
    find_joining_host(to);
    return status;
}

/* As in Kafka the listener named PLAINTEXT; without it, the first advertised broker listener. */
static struct listener *default_inter_broker(const struct listeners *listeners)
{
    struct listener *chosen = NULL;
    for (int i = 0; i < listeners->count; i++) {
        struct listener *listener = &listeners->items[i];
        bool fits = !listener->is_controller && listener->advertised_host.data != NULL;
        if (fits && (chosen == NULL || view_is(listener->name, "PLAINTEXT"))) {
            chosen = listener;
        }
    }
    return chosen;
}

/* A controller-only node accepts any inter.broker.listener.name: it describes the brokers. */
static enum status choose_inter_broker(struct resolver *to)
{
    struct view name = config_text(to->config, CONFIG_INTER_BROKER_LISTENER_NAME);
    bool is_broker = !config_is_controller_only(to->config);
    struct listener *chosen = default_inter_broker(to->listeners);
    if (chosen == NULL && is_broker) {
        return REFUSE(to, STATUS_INVALID,
                      "listeners, advertised.listeners: a broker needs an advertised listener that "
                      "is not in controller.listener.names");
    }
    struct view protocol = config_text(to->config, CONFIG_SECURITY_INTER_BROKER_PROTOCOL);
    bool is_by_protocol = protocol.length > 0 && !view_is(protocol, "PLAINTEXT");
    if (is_by_protocol && name.length > 0) {
        return REFUSE(to, STATUS_INVALID, "inter.broker.listener.name and "
                      "security.inter.broker.protocol are both set; remove one");
    }
    name = is_by_protocol ? protocol : name;
    if (name.length > 0) {
        chosen = find(to->listeners, upper_case(to->arena, name));
        chosen = chosen != NULL && chosen->advertised_host.data != NULL ? chosen : NULL;
    }
    if (is_broker && chosen == NULL) {
        return REFUSE(to, STATUS_INVALID,
                      "%s: %.*s is not one of the advertised listeners",
                      is_by_protocol ? "security.inter.broker.protocol"
                                     : "inter.broker.listener.name",
                      VIEW_PRINT(name));
    }
    if (chosen != NULL) {
        chosen->is_inter_broker = true;
    }
    if (chosen != NULL && to->listeners->to_controllers.name.length == 0) {
        chosen->hosts_quorum = true;
        to->listeners->to_controllers = *chosen; /* the voters have no listener of their own */
    }
    return STATUS_OK;
}

enum status listeners_resolve(const struct config *config, const char *host_name,
                              struct arena *arena, struct listeners *listeners, struct view *why)
{
    assert(config != NULL);
    assert(arena != NULL && listeners != NULL && why != NULL);
    *why = VIEW_LITERAL("too much text in the listeners");
    *listeners = (struct listeners){
        .items = arena_take(arena, LISTENER_LIMIT, sizeof *listeners->items)};
    struct view own_name = arena_copy(arena, view_text(host_name));
    struct resolver resolver = {config, own_name, arena, listeners, why, false};
    bool has_room = listeners->items != NULL && (host_name == NULL || own_name.data != NULL);
    enum status status = has_room ? bind_addresses(&resolver) : STATUS_LIMIT;
    if (status == STATUS_OK) {
        status = resolve_roles(&resolver);
    }
    if (status == STATUS_OK) {
        status = advertise(&resolver);
    }
    return status == STATUS_OK ? choose_inter_broker(&resolver) : status;
}

const struct listener *listeners_inter_broker(const struct listeners *listeners)
{
    for (int i = 0; i < listeners->count; i++) {
        if (listeners->items[i].is_inter_broker) {
            return &listeners->items[i];
        }
    }
    return NULL;
}

/* A wildcard is bound for every name of this machine; localhost is one. */
bool listeners_have(const struct listeners *listeners, struct view address)
{
    struct view host;
    uint16_t port;
    assert(listeners->count > 0);
    if (!host_port_parse(address, &host, &port)) {
        return false;
    }
    for (int i = 0; i < listeners->count; i++) {
        const struct listener *listener = &listeners->items[i];
        bool is_here = view_equal(host, listener->host) || view_is(host, "localhost") ||
                       (listener->host.length == 0 && view_is(host, "127.0.0.1")) ||
                       (listener->advertised_host.data != NULL &&
                        view_equal(host, listener->advertised_host));
        /* Brokers in containers bind one port, and advertise several of one host. */
        bool is_mapped = listener->hosts_quorum && listener->advertised_port != 0 &&
                         view_equal(host, listener->advertised_host);
        if ((is_mapped ? listener->advertised_port : listener->port) == port && is_here) {
            return true;
        }
    }
    return false;
}

bool quorum_voter_parse(struct view text, struct quorum_voter *voter)
{
    *voter = (struct quorum_voter){.node_id = -1};
    const uint8_t *mark = memchr(text.data, '@', text.length);
    size_t at = mark == NULL ? 0 : (size_t)(mark - text.data);
    int64_t id = -1;
    if (mark == NULL || !config_number_parse(view_slice(text, 0, at), &id)) {
        return false;
    }
    voter->node_id = id >= 0 && id <= INT32_MAX ? (int32_t)id : -1;
    struct view address = view_slice(text, at + 1, text.length - at - 1);
    return voter->node_id >= 0 && host_port_parse(address, &voter->host, &voter->port) &&
           voter->host.length > 0 && voter->port > 0;
}

bool quorum_voter_parse_first(struct view text, struct quorum_voter *voter)
{
    struct uuid directory_id;
    const uint8_t *colon = text.length == 0 ? NULL : memrchr(text.data, ':', text.length);
    size_t at = colon == NULL ? 0 : (size_t)(colon - text.data);
    if (colon == NULL || !quorum_voter_parse(view_slice(text, 0, at), voter) ||
        uuid_parse(view_slice(text, at + 1, text.length - at - 1), &directory_id) != STATUS_OK) {
        return false;
    }
    voter->directory_id = directory_id;
    return !uuid_is_zero(directory_id);
}

const struct quorum_voter *quorum_voter_find(const struct quorum_voter *voters, int count,
                                             int32_t node_id)
{
    for (int i = 0; i < count; i++) {
        if (voters[i].node_id == node_id) {
            return &voters[i];
        }
    }
    return NULL;
}

enum status quorum_voters_parse(const struct config *config, struct arena *arena,
                                struct quorum_voter **voters, int *count, struct view *why)
{
    assert(config != NULL && arena != NULL);
    assert(voters != NULL && count != NULL && why != NULL);
    uint32_t total = 0;
    const struct view *items = config_list(config, CONFIG_CONTROLLER_QUORUM_VOTERS, &total);
    *voters = NULL;
    *count = 0;
    *why = VIEW_LITERAL("controller.quorum.voters: too many voters");
    if (total == 0) {
        return STATUS_OK;
    }
    *voters = arena_take(arena, total, sizeof **voters);
    if (total > QUORUM_VOTER_LIMIT || *voters == NULL) {
        return STATUS_LIMIT;
    }
    for (uint32_t i = 0; i < total; i++) {
        if (!quorum_voter_parse(items[i], &(*voters)[i])) {
            *why = arena_format(arena, "controller.quorum.voters: %.*s must look like id@host:port",
                                VIEW_PRINT(items[i]));
            return STATUS_INVALID;
        }
    }
    *count = (int)total;
    return STATUS_OK;
}
