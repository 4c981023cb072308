/* A Redpanda listener's name is only a label; its TLS and login are properties of their own. Nodes
 * use only the RPC address among each other, so it becomes the inter-broker listener and hosts the
 * quorum. A node without that address runs in single-node mode. */
#include "cli/redpanda/broker_keys.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "features/http/redpanda.h"
#include "features/http/response.h"
#include "cli/redpanda/start_flags.h"
#include "client/redpanda/properties.h"
#include "protocol/crc32c.h"

#define RPC "REDPANDA_RPC"
#define SCRAM_MODULE "org.apache.kafka.common.security.scram.ScramLoginModule required"

enum { HASHED_IDS_FROM = 1000, HASHED_IDS = 1000000 };

struct addresses_of_key {
    struct redpanda_address *items;
    int32_t count;
};

struct derivation {
    struct arena *arena;
    struct props *props;
    struct broker_keys *result;
    struct strings listeners;
    struct strings advertised;
    struct strings protocols;
    struct scram_login node_login;
};

static void set(struct derivation *own, const char *key, const char *value)
{
    props_set(own->arena, &own->result->keys, key, value);
}

/* `otherwise` also stands for an empty value. */
static const char *take(struct derivation *own, const char *name, const char *otherwise)
{
    const char *value = props_take(own->props, text_format(own->arena, "redpanda.%s", name));
    value = value != NULL ? redpanda_value_of(name, value) : "";
    return value[0] != '\0' ? value : otherwise;
}

/* Anything but a plain "false" turns security on. */
static bool take_switch(struct derivation *own, const char *name, bool otherwise)
{
    const char *value = take(own, name, NULL);
    return value != NULL ? strcasecmp(value, "false") != 0 : otherwise;
}

/* The name of an item of a list, which may be written as a single item; null after the last. */
static const char *item_name(struct derivation *own, const char *list, int index)
{
    const char *item = text_format(own->arena, "redpanda.%s[%d]", list, index);
    const char *single = text_format(own->arena, "redpanda.%s", list);
    const char *found = NULL;
    EACH(prop, *own->props) {
        if (text_starts_with(prop->key, item)) {
            return item + strlen("redpanda.");
        }
        bool is_single = text_starts_with(prop->key, single) && prop->value[0] != '\0' &&
                         (prop->key[strlen(single)] == '.' || prop->key[strlen(single)] == '\0');
        found = index == 0 && is_single ? list : found;
    }
    return found;
}

static const char *field(struct derivation *own, const char *item, const char *name,
                         const char *otherwise)
{
    return take(own, text_format(own->arena, "%s.%s", item, name), otherwise);
}

static struct addresses_of_key take_addresses(struct derivation *own, const char *list,
                                              const char *port)
{
    struct addresses_of_key found = {0};
    for (const char *item; (item = item_name(own, list, found.count)) != NULL;) {
        const char *host = field(own, item, "address", field(own, item, "host.address", "0.0.0.0"));
        bool needs_brackets = strchr(host, ':') != NULL && host[0] != '[';
        field(own, item, "host.name", NULL);
        field(own, item, "host.authentication_method", NULL);
        *ARRAY_PUSH(own->arena, found) =
            (struct redpanda_address){field(own, item, "name", ""),
                                      needs_brackets ? text_format(own->arena, "[%s]", host) : host,
                                      field(own, item, "port", field(own, item, "host.port", port)),
                                      field(own, item, "authentication_method", "")};
    }
    return found;
}

static const char *host_port(struct derivation *own, const struct redpanda_address *address)
{
    return text_format(own->arena, "%s:%s", address->host, address->port);
}

static bool is_everywhere(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "[::]") == 0;
}

/* As rpk does, a listener on all addresses is advertised as loopback. */
static const char *reachable(struct derivation *own, const struct redpanda_address *address)
{
    return is_everywhere(address->host) ? text_format(own->arena, "127.0.0.1:%s", address->port)
                                        : host_port(own, address);
}

static void add_listener(struct derivation *own, const char *name, const char *protocol,
                         const char *bound, const char *advertised)
{
    strings_add(own->arena, &own->listeners, text_format(own->arena, "%s://%s", name, bound));
    strings_add(own->arena, &own->advertised, text_format(own->arena, "%s://%s", name, advertised));
    strings_add(own->arena, &own->protocols, text_format(own->arena, "%s:%s", name, protocol));
}

static void set_own(struct derivation *own, const char *listener, const char *key,
                    const char *value)
{
    char *name = text_mutable(own->arena, listener);
    for (char *at = name; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    set(own, text_format(own->arena, "listener.name.%s.%s", name, key), value);
}

static const char *derive_tls(struct derivation *own, const char *item, const char *listener)
{
    static const char *const files[][2] = {{"key_file", "ssl.keystore.key"},
                                           {"cert_file", "ssl.keystore.certificate.chain"},
                                           {"truststore_file", "ssl.truststore.certificates"}};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        const char *path = field(own, item, files[i][0], NULL);
        const char *text = NULL;
        const char *error = path != NULL ? props_read_text(own->arena, path, &text) : NULL;
        if (error != NULL) {
            return text_format(own->arena, "redpanda.%s.%s: %s", item, files[i][0], error);
        }
        if (text != NULL) {
            set_own(own, listener, files[i][1], text);
        }
    }
    if (take_switch(own, text_format(own->arena, "%s.require_client_auth", item), false)) {
        set_own(own, listener, "ssl.client.auth", "required");
    }
    return NULL;
}

static const char *tls_item(struct derivation *own, const char *list, const char *label)
{
    const char *item;
    for (int i = 0; (item = item_name(own, list, i)) != NULL; i++) {
        if (strcmp(field(own, item, "name", ""), label) == 0 &&
            take_switch(own, text_format(own->arena, "%s.enabled", item), false)) {
            return item;
        }
    }
    return NULL;
}

/* Labels may have any characters, and may equal the default name of the controller listener. */
static const char *listener_name(struct derivation *own, const char *label)
{
    char *name = text_mutable(own->arena, label[0] != '\0' ? label : "KAFKA");
    for (char *at = name; *at != '\0'; at++) {
        *at = isalnum((unsigned char)*at) ? (char)toupper((unsigned char)*at) : '_';
    }
    return strcmp(name, "CONTROLLER") == 0 ? "CONTROLLER_" : name;
}

static const char *protocol_of(bool logs_in, const char *tls)
{
    if (logs_in) {
        return tls != NULL ? "SASL_SSL" : "SASL_PLAINTEXT";
    }
    return tls != NULL ? "SSL" : "PLAINTEXT";
}

static const char *derive_listeners(struct derivation *own, bool has_sasl)
{
    struct addresses_of_key bound = take_addresses(own, "kafka_api", "9092");
    struct addresses_of_key advertised = take_addresses(own, "advertised_kafka_api", "9092");
    if (bound.count == 0) {
        const char *label = advertised.count == 1 ? advertised.items[0].name : "";
        *ARRAY_PUSH(own->arena, bound) = (struct redpanda_address){label, "0.0.0.0", "9092", ""};
    }
    EACH(address, bound) {
        const char *name = listener_name(own, address->name);
        const char *told = reachable(own, address);
        EACH(other, advertised) {
            if (strcmp(other->name, address->name) == 0 || bound.count + advertised.count == 2) {
                told = reachable(own, other);
            }
        }
        const char *tls = tls_item(own, "kafka_api_tls", address->name);
        bool logs_in =
            strcmp(address->login, "sasl") == 0 || (address->login[0] == '\0' && has_sasl);
        if (!logs_in && address->login[0] != '\0' && strcmp(address->login, "none") != 0) {
            return text_format(own->arena,
                               "the authentication method %s of Redpanda is not supported",
                               address->login);
        }
        add_listener(own, name, protocol_of(logs_in, tls), host_port(own, address), told);
        if (logs_in) {
            own->result->has_login = true;
            strings_add(own->arena, &own->result->login_listeners, name);
        }
        own->result->is_restricted |= logs_in || tls != NULL || !is_everywhere(address->host);
        if (address == bound.items) {
            own->result->local_server = reachable(own, address);
            own->result->is_local_open = !logs_in && tls == NULL;
        }
        const char *error = tls != NULL ? derive_tls(own, tls, name) : NULL;
        if (error != NULL) {
            return error;
        }
    }
    return NULL;
}

struct strings broker_keys_take_list(struct arena *arena, struct props *props, const char *list)
{
    return text_split(arena, take(&(struct derivation){arena, props}, list, ""), '\n');
}

static void derive_access(struct derivation *own, bool has_sasl, const char *first_user)
{
    struct strings users = broker_keys_take_list(own->arena, own->props, "superusers");
    if (first_user != NULL && own->result->has_login) {
        strings_add(own->arena, &users, first_user);
    }
    if (take_switch(own, "kafka_enable_authorization", has_sasl)) {
        own->result->is_restricted = true;
        set(own, "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        if (users.count > 0) {
            set(own, "super.users",
                text_format(own->arena, "User:%s", strings_join(own->arena, users, ";User:")));
        }
    }
}

/* Redpanda numbers nodes as they join. Here the id must follow from the node's own address. */
static const char *joiner_id(struct derivation *own, const struct redpanda_address *self,
                             struct addresses_of_key seeds)
{
    EACH(seed, seeds) {
        if (strcmp(host_port(own, seed), host_port(own, self)) == 0) {
            return text_number(own->arena, seed - seeds.items);
        }
    }
    size_t end = isdigit((unsigned char)self->host[0]) ? 0 : strcspn(self->host, ".");
    size_t start = end;
    while (start > 0 && end - start < 3 && isdigit((unsigned char)self->host[start - 1])) {
        start--;
    }
    long number = start < end ? strtol(self->host + start, NULL, 10) : 0;
    const char *address = host_port(own, self);
    if (number < seeds.count || strcmp(self->host, seeds.items[0].host) == 0) {
        number = HASHED_IDS_FROM + crc32c(view_text(address)) % HASHED_IDS;
    }
    return text_number(own->arena, number);
}

struct scram_login broker_keys_node_login(struct scram_login bootstrap, struct cluster_users users)
{
    return users.node_password != NULL
               ? (struct scram_login){REDPANDA_NODE_USER, users.node_password, "SCRAM-SHA-256"}
               : bootstrap;
}

const char *broker_keys_login_module(struct arena *arena, struct scram_login login)
{
    return text_format(arena, SCRAM_MODULE " username=\"%s\" password=\"%s\";", login.name,
                       login.password);
}

/* A new node first logs in as a person, with either mechanism. */
static void secure_rpc(struct derivation *own)
{
    const char *mechanism = own->node_login.mechanism;
    own->result->nodes_log_in = true;
    set(own, "sasl.mechanism.inter.broker.protocol", mechanism);
    set(own, "sasl.mechanism.controller.protocol", mechanism);
    set_own(own, RPC, "sasl.enabled.mechanisms", "SCRAM-SHA-256,SCRAM-SHA-512");
    set_own(own, text_format(own->arena, RPC ".%s", mechanism), "sasl.jaas.config",
            broker_keys_login_module(own->arena, own->node_login));
}

static bool is_address(const char *text)
{
    struct view host;
    uint16_t port = 0;
    return host_port_parse(view_text(text), &host, &port);
}

struct strings broker_keys_other_seeds(struct arena *arena, struct props *props, bool *is_first)
{
    struct derivation own = {arena, props};
    struct addresses_of_key told = take_addresses(&own, "advertised_rpc_api", "33145");
    struct addresses_of_key seeds = take_addresses(&own, "seed_servers", "33145");
    struct strings others = {0};
    told = told.count > 0 ? told : take_addresses(&own, "rpc_server", "33145");
    *is_first = true;
    EACH(seed, seeds) {
        const char *address = host_port(&own, seed);
        if (told.count == 0 || is_everywhere(told.items->host) || !is_address(address)) {
            return (struct strings){0};
        }
        if (strcmp(address, host_port(&own, told.items)) != 0) {
            *is_first &= seed != seeds.items;
            strings_add(arena, &others, address);
        }
    }
    return others;
}

/* This RPC port serves Kafka's protocol too, so it must not be a way around a login. */
static const char *derive_quorum(struct derivation *own)
{
    struct addresses_of_key bound = take_addresses(own, "rpc_server", "33145");
    struct addresses_of_key told = take_addresses(own, "advertised_rpc_api", "33145");
    struct addresses_of_key seeds = take_addresses(own, "seed_servers", "33145");
    const struct redpanda_address *self = told.count > 0 ? told.items : bound.items;
    bool is_secured = false;
    EACH(protocol, own->protocols) {
        is_secured |= strcmp(strrchr(*protocol, ':'), ":PLAINTEXT") != 0;
    }
    is_secured |= props_take(&own->result->keys, "authorizer.class.name") != NULL;
    bool can_secure = own->result->has_login && own->node_login.name != NULL;
    if (self == NULL || is_everywhere(self->host) || (is_secured && !can_secure)) {
        bool is_alone =
            seeds.count == 0 || (seeds.count == 1 && self != NULL &&
                                 strcmp(host_port(own, seeds.items), host_port(own, self)) == 0);
        return is_alone ? NULL
               : is_secured && !can_secure
                   ? "several Redpanda nodes with TLS or a login need SASL and RP_BOOTSTRAP_USER, "
                     "with which they join the cluster"
                   : "a Redpanda node with --seeds needs --advertise-rpc-addr";
    }
    struct strings servers = {0};
    EACH(seed, seeds) {
        const char *address = host_port(own, seed);
        if (!is_address(address)) {
            return text_format(own->arena, "the seed %s must look like HOST[:PORT]", address);
        }
        strings_add(own->arena, &servers, address);
    }
    bool is_first = servers.count == 0 || strcmp(servers.items[0], host_port(own, self)) == 0;
    add_listener(own, RPC, is_secured ? "SASL_PLAINTEXT" : "PLAINTEXT",
                 bound.count > 0 ? host_port(own, bound.items) : "0.0.0.0:33145",
                 host_port(own, self));
    set(own, "inter.broker.listener.name", RPC);
    set(own, "controller.listener.names", "");
    set(own, "controller.quorum.auto.join.enable", "true");
    set(own, "controller.quorum.bootstrap.servers",
        is_first ? host_port(own, self) : strings_join(own->arena, servers, ","));
    set(own, "node.id", is_first ? "0" : joiner_id(own, self, seeds));
    if (is_secured) {
        secure_rpc(own);
    }
    return NULL;
}

const char *broker_keys_read_user(struct arena *arena, const char *text, struct scram_login *user)
{
    struct strings parts = text_split(arena, text != NULL ? text : "", ':');
    *user = (struct scram_login){.mechanism = parts.count > 2 ? parts.items[2] : "SCRAM-SHA-256"};
    if (text == NULL) {
        return NULL;
    }
    if (parts.count < 2 || parts.count > 3 || strpbrk(text, "\"\\") != NULL ||
        !text_starts_with(user->mechanism, "SCRAM-SHA-")) {
        return "RP_BOOTSTRAP_USER must be NAME:PASSWORD[:SCRAM-SHA-512], without quotes and "
               "backslashes";
    }
    user->name = parts.items[0];
    user->password = parts.items[1];
    return NULL;
}

/* Where Kafka's listeners have a login, every HTTP port takes that one. */
static const char *secure_port(struct derivation *own, const char *port, const char *tls,
                               bool logs_in)
{
    const char *name =
        text_format(own->arena, REDPANDA_LISTENER_PREFIX "%ld", strtol(port, NULL, 10));
    if (logs_in) {
        set_own(own, name, "sasl.enabled.mechanisms", "SCRAM-SHA-256,SCRAM-SHA-512");
    }
    if (logs_in || tls != NULL) {
        strings_add(own->arena, &own->protocols,
                    text_format(own->arena, "%s:%s", name, protocol_of(logs_in, tls)));
    }
    return tls != NULL ? derive_tls(own, tls, name) : NULL;
}

/* The admin port also has the HTTP API and the console here. */
static const char *derive_admin(struct derivation *own, struct http_keys *http)
{
    struct addresses_of_key given = take_addresses(own, "admin", "9644");
    struct redpanda_address admin =
        given.count > 0 ? given.items[0] : (struct redpanda_address){"", "", "9644", ""};
    const char *variable = getenv("KAFKA_OTTLA_HTTP_LISTENER");
    if (variable == NULL) {
        set(own, "ottla.http.listener", host_port(own, &admin));
    } else {
        admin.port = redpanda_address_split(own->arena, variable).port;
    }
    http->needs_admin_login = take_switch(own, "admin_api_require_auth", false);
    bool logs_in = http->needs_admin_login && !own->result->has_login;
    if (http->secures_ports) {
        return secure_port(own, admin.port, tls_item(own, "admin_api_tls", admin.name), logs_in);
    }
    if (logs_in) {
        set(own, "ottla.http.api.enable", "false");
    }
    return NULL;
}

static const char *derive_service(struct derivation *own, struct http_keys *http,
                                  const char *section, const char *port, const char *key)
{
    const char *list = text_format(own->arena, "%s_api", section);
    const char *tls_list = text_format(own->arena, "%s_tls", list);
    bool has_section = props_take(own->props, section) != NULL;
    bool has_tls = false;
    EACH(prop, *own->props) {
        if (text_starts_with(prop->key, section) && prop->key[strlen(section)] == '.') {
            has_section = true;
            has_tls |= strstr(prop->key, tls_list) != NULL &&
                       text_ends_with(prop->key, ".enabled") &&
                       strcasecmp(prop->value, "false") != 0;
            if (strstr(prop->key, list) != NULL) {
                prop->key = text_format(own->arena, "redpanda%s", prop->key + strlen(section));
            }
        }
    }
    struct addresses_of_key addresses = take_addresses(own, list, port);
    struct strings ports = {0};
    if (addresses.count > HTTP_SERVICE_MAX_LISTENERS) {
        return text_format(own->arena, "%s takes at most %d addresses", list,
                           HTTP_SERVICE_MAX_LISTENERS);
    }
    if (addresses.count == 0 && has_section && http->secures_ports) {
        props_set(own->arena, &http->defaults, key, text_format(own->arena, "0.0.0.0:%s", port));
        return secure_port(own, port, tls_item(own, tls_list, ""), false);
    }
    EACH(address, addresses) {
        const char *tls = tls_item(own, tls_list, address->name);
        bool logs_in = address->login[0] != '\0' && strcmp(address->login, "none") != 0 &&
                       !own->result->has_login;
        if (!http->secures_ports && (has_tls || logs_in)) {
            log_warn("redpanda",
                     "Port %s of %s is off: its own TLS or login needs a new volume, "
                     "and no ottla.http.listener.name.",
                     address->port, list);
            continue;
        }
        const char *error = secure_port(own, address->port, tls, logs_in);
        if (error != NULL) {
            return error;
        }
        strings_add(own->arena, &ports, host_port(own, address));
    }
    if (ports.count > 0) {
        set(own, key, strings_join(own->arena, ports, ","));
    }
    return NULL;
}

/* The proxy's links follow the Host header, so an advertised host only has to be allowed there. */
static void derive_hosts(struct derivation *own)
{
    struct strings hosts = {0};
    struct addresses_of_key addresses = take_addresses(own, "advertised_pandaproxy_api", "8082");
    EACH(address, addresses) {
        strings_add(own->arena, &hosts, address->host);
    }
    strings_sort_unique(&hosts);
    if (hosts.count > 0 && getenv("KAFKA_OTTLA_HTTP_ALLOWED_HOSTS") == NULL) {
        set(own, "ottla.http.allowed.hosts", strings_join(own->arena, hosts, ","));
    }
}

const char *broker_keys_derive_http(struct arena *arena, struct props *props,
                                    struct broker_keys *broker, struct http_keys *http)
{
    struct broker_keys result = {.has_login = broker->has_login};
    struct derivation own = {arena, props, &result};
    strings_add(arena, &own.protocols, props_take(&broker->keys, "listener.security.protocol.map"));
    const char *error = derive_admin(&own, http);
    if (error == NULL) {
        error =
            derive_service(&own, http, "schema_registry", "8081", "ottla.schema.registry.listener");
    }
    if (error == NULL) {
        error = derive_service(&own, http, "pandaproxy", "8082", "ottla.rest.proxy.listener");
    }
    derive_hosts(&own);
    set(&own, "listener.security.protocol.map", strings_join(arena, own.protocols, ","));
    http->keys = result.keys;
    return error;
}

const char *broker_keys_derive(struct arena *arena, struct props *props,
                               struct scram_login bootstrap, struct cluster_users users,
                               struct broker_keys *result)
{
    struct derivation own = {arena, props, result,
                             .node_login = broker_keys_node_login(bootstrap, users)};
    *result = (struct broker_keys){0};
    bool has_sasl = take_switch(&own, "enable_sasl", false);
    set(&own, "node.id", "0");
    set(&own, "group.initial.rebalance.delay.ms", "0");
    const char *error = derive_listeners(&own, has_sasl);
    derive_access(&own, has_sasl, users.first_user);
    error = error != NULL ? error : derive_quorum(&own);
    set(&own, "listeners", strings_join(arena, own.listeners, ","));
    set(&own, "advertised.listeners", strings_join(arena, own.advertised, ","));
    set(&own, "listener.security.protocol.map", strings_join(arena, own.protocols, ","));
    for (const struct redpanda_key *row = redpanda_keys; row->property != NULL; row++) {
        const char *value = take(&own, row->property, NULL);
        if (value != NULL) {
            set(&own, row->key, value);
        }
    }
    return error;
}
