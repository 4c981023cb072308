/* The node's own keys come first. The rest makes explicit what Ottla does by default, and gives
 * Kafka the controller listener that Ottla does not always need. */
#include "cli/export/kafka_properties.h"

#include <string.h>

#include "broker/config/carried.h"
#include "broker/config/describe.h"
#include "broker/config/listener_keys.h"
#include "broker/config/process_settings.h"
#include "broker/config/settings.h"
#include "cli/export/kafka_listener.h"
#include "cli/takeover/files.h"
#include "io/random.h"

enum { FIRST_SPARE_PORT = 9093, QUORUM_PORT_SHIFT = 10000, MIN_DEDUPE_BYTES = 1024 * 1024 + 1 };
enum { KEYS_IN_A_LINE = 10 };

struct making {
    struct plan *plan;
    struct arena *arena;
    const struct config *config;
    struct listeners listeners;
    struct props props;
    struct strings dropped;
    struct strings changed;
    struct strings java_options;
    int spare_port;
    const char *controller_name;       /* on Kafka */
    const struct listener *controller; /* has its settings; null: the export has made them */
    int voter_count;
    bool has_own_login;
};

static const char *value_of(struct making *making, enum config_key key)
{
    const char *value = props_take(&making->props, config_keys[key].name);
    return value != NULL ? value : text_of(making->arena, config_text(making->config, key));
}

static int64_t number_of(struct making *making, enum config_key key)
{
    int64_t number;
    return text_to_int64(value_of(making, key), INT64_MIN, INT64_MAX, &number) ? number : -1;
}

static void set_name(struct making *making, const char *name, const char *value)
{
    const char *old = props_take(&making->props, name);
    if (!view_is(old != NULL ? view_text(old) : config_extra(making->config, name), value)) {
        strings_add(making->arena, &making->changed, name);
    }
    props_set(making->arena, &making->props, name, value);
}

static void drop(struct making *making, enum config_key key)
{
    EACH(prop, making->props) {
        if (strcmp(prop->key, config_keys[key].name) == 0) {
            prop->value = NULL;
            strings_add(making->arena, &making->dropped, prop->key);
        }
    }
}

static void set(struct making *making, enum config_key key, const char *value)
{
    set_name(making, config_keys[key].name, value);
}

static void append(struct making *making, enum config_key key, char separator, const char *item)
{
    const char *old = value_of(making, key);
    set(making, key,
        old[0] == '\0' ? item : text_format(making->arena, "%s%c%s", old, separator, item));
}

/* Values -------------------------------------------------------------------------------------- */

static void take_own_keys(struct making *making)
{
    struct arena *arena = making->arena;
    for (enum config_key key = 0; key < BROKER_CONFIG_COUNT; key++) {
        const struct config_key_info *info = &config_keys[key];
        const char *value = config_string(making->config, key);
        bool is_replaced = info->in_export == FATE_TRANSLATED && !setting_is_key(key);
        if (config_origin(making->config, key) == CONFIG_ORIGIN_DEFAULT || value == NULL ||
            is_replaced) {
            continue;
        }
        review_static(&making->plan->review, info->name, value);
        bool is_kafkas = info->in_export == FATE_CARRIED || info->in_export == FATE_TRANSLATED ||
                         key == CONFIG_CONFIG_PROVIDERS;
        const char *valid = is_kafkas ? review_broker_value(arena, key, value) : NULL;
        if (valid == NULL) {
            strings_add(arena, &making->dropped, info->name);
        } else {
            props_set(arena, &making->props, info->name, value);
            set(making, key, valid);
        }
    }
}

/* A listener's keys of TLS and SASL return with its translation. */
static void take_other_names(struct making *making)
{
    struct arena *arena = making->arena;
    struct view found;
    struct view value;
    for (int i = 0; config_extra_at(making->config, i, &found, &value); i++) {
        const char *name = text_of(arena, found);
        enum config_key key;
        review_static(&making->plan->review, name, text_of(arena, value));
        if (text_starts_with(name, "config.providers.") ||
            (carried_find_broker_key(name, &key) && !listener_key_is_used(key) &&
             config_keys[key].in_export != FATE_LISTED &&
             config_keys[key].in_export != FATE_LOSS)) {
            props_set(arena, &making->props, name, text_of(arena, value));
        } else {
            strings_add(arena, &making->dropped, name);
        }
    }
}

static void take_dynamic_sizes(struct making *making)
{
    const char *owners[] = {"", value_of(making, CONFIG_NODE_ID)};
    for (enum config_key key = 0; key < BROKER_CONFIG_COUNT; key++) {
        for (size_t i = 0; i < 2 && config_keys[key].in_export == FATE_TRANSLATED; i++) {
            struct view value =
                image_config(making->plan->image, CONFIG_RESOURCE_BROKER, view_text(owners[i]),
                             view_text(config_keys[key].name));
            if (value.data != NULL) {
                set(making, key, text_of(making->arena, value));
            }
        }
    }
}

static void limit(struct making *making, enum config_key key, int64_t min, int64_t max)
{
    int64_t number = number_of(making, key);
    if (number < min || number > max) {
        set(making, key, text_number(making->arena, number < min ? min : max));
    }
}

/* Kafka checks these against each other, or against the brokers that there are. */
static void fit_values(struct making *making)
{
    static const enum config_key counts[] = {
        CONFIG_OFFSETS_TOPIC_REPLICATION_FACTOR,
        CONFIG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR,
        CONFIG_TRANSACTION_STATE_LOG_MIN_ISR,
        CONFIG_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR,
        CONFIG_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR,
        CONFIG_DEFAULT_REPLICATION_FACTOR};
    int brokers = image_broker_count(making->plan->image);
    /* Kafka's default is 1. */
    set(making, CONFIG_DEFAULT_REPLICATION_FACTOR,
        value_of(making, CONFIG_DEFAULT_REPLICATION_FACTOR));
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        limit(making, counts[i], 1, brokers > 1 ? brokers : 1);
    }
    if (number_of(making, CONFIG_LOG_CLEANER_THREADS) == 0) {
        set(making, CONFIG_LOG_CLEANER_ENABLE, "false");
    }
    limit(making, CONFIG_LOG_CLEANER_THREADS, 1, INT32_MAX);
    limit(making, CONFIG_LOG_CLEANER_DEDUPE_BUFFER_SIZE,
          number_of(making, CONFIG_LOG_CLEANER_THREADS) * MIN_DEDUPE_BYTES, INT64_MAX);
    limit(making, CONFIG_REPLICA_FETCH_WAIT_MAX_MS, 0,
          number_of(making, CONFIG_REPLICA_LAG_TIME_MAX_MS));
    enum config_key unit = config_has(making->config, CONFIG_LOG_RETENTION_MINUTES)
                               ? CONFIG_LOG_RETENTION_MINUTES
                               : CONFIG_LOG_RETENTION_HOURS;
    if (!config_has(making->config, CONFIG_LOG_RETENTION_MS) && number_of(making, unit) == 0) {
        set(making, CONFIG_LOG_RETENTION_MS, "1");
    }
    if (carried_acls_are_enforced(making->config)) {
        set(making, CONFIG_AUTHORIZER_CLASS_NAME,
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        if (strstr(value_of(making, CONFIG_SUPER_USERS), "Group:") != NULL) {
            losses_add(&making->plan->review.losses, "The Group: entries of super.users.");
        }
    }
}

/* Listeners ----------------------------------------------------------------------------------- */

static const char *address_of(struct arena *arena, struct view host, int port)
{
    bool is_ipv6 = host.length > 0 && memchr(host.data, ':', host.length) != NULL;
    return text_format(arena, is_ipv6 ? "[%s]:%d" : "%s:%d", text_of(arena, host), port);
}

static void state_listeners(struct making *making)
{
    struct arena *arena = making->arena;
    struct strings bound = {0};
    struct strings advertised = {0};
    EACH(one, making->listeners) {
        const char *name = text_of(arena, one->name);
        int port = one->advertised_port != 0 ? one->advertised_port : one->port;
        strings_add(arena, &bound,
                    text_format(arena, "%s://%s", name, address_of(arena, one->host, one->port)));
        if (!one->is_controller && one->advertised_host.data != NULL) {
            strings_add(
                arena, &advertised,
                text_format(arena, "%s://%s", name, address_of(arena, one->advertised_host, port)));
        }
    }
    set(making, CONFIG_LISTENERS, strings_join(arena, bound, ","));
    if (value_of(making, CONFIG_ADVERTISED_LISTENERS)[0] == '\0' && advertised.count > 0) {
        set(making, CONFIG_ADVERTISED_LISTENERS, strings_join(arena, advertised, ","));
    }
    const struct listener *inter = listeners_inter_broker(&making->listeners);
    if (inter != NULL && config_origin(making->config, CONFIG_SECURITY_INTER_BROKER_PROTOCOL) ==
                             CONFIG_ORIGIN_DEFAULT) {
        set(making, CONFIG_INTER_BROKER_LISTENER_NAME, text_of(arena, inter->name));
    }
}

/* With `replaces` also if the map has the name. */
static void map_protocol(struct making *making, const char *name, enum security_protocol protocol,
                         bool replaces)
{
    struct arena *arena = making->arena;
    const char *prefix = text_format(arena, "%s:", name);
    struct strings entries =
        text_split(arena, value_of(making, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP), ',');
    struct strings kept = {0};
    bool is_mapped = false;
    EACH(entry, entries) {
        bool is_its = text_starts_with(text_upper(arena, *entry), prefix);
        is_mapped |= is_its && !replaces;
        if (!is_its || !replaces) {
            strings_add(arena, &kept, *entry);
        }
    }
    if (!is_mapped) {
        strings_add(arena, &kept,
                    text_format(arena, "%s%s", prefix, listeners_protocol_name(protocol)));
    }
    set(making, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP, strings_join(arena, kept, ","));
}

static const char *spare_address(struct making *making)
{
    bool is_used = true;
    while (is_used) {
        making->spare_port = making->spare_port > 0 ? making->spare_port + 1 : FIRST_SPARE_PORT;
        is_used = false;
        EACH(one, making->listeners) {
            is_used |= one->port == making->spare_port;
        }
    }
    return text_format(making->arena, "127.0.0.1:%d", making->spare_port);
}

/* Unlike Ottla, a single Kafka node connects to itself. Where that needs rights or a login, it gets
 * a listener on loopback, and a user of its own for that and for the controller listener. */
static void add_own_login(struct making *making, const char *controller)
{
    struct arena *arena = making->arena;
    const char *user = text_format(arena, "node-%s", text_uuid(arena, random_uuid()));
    const char *password = text_uuid(arena, random_uuid());
    const char *names[] = {controller, "LOOPBACK"};
    const char *listener = text_format(arena, "LOOPBACK://%s", spare_address(making));
    for (size_t i = 0; i < 2; i++) {
        map_protocol(making, names[i], SECURITY_SASL_PLAINTEXT, true);
        set_name(making, kafka_listener_key(arena, names[i], "sasl.enabled.mechanisms"), "PLAIN");
        set_name(making, kafka_listener_key(arena, names[i], "plain.sasl.jaas.config"),
                 text_format(arena,
                             "org.apache.kafka.common.security.plain.PlainLoginModule required "
                             "username=\"%s\" password=\"%s\" user_%s=\"%s\";",
                             user, password, user, password));
    }
    append(making, CONFIG_LISTENERS, ',', listener);
    append(making, CONFIG_ADVERTISED_LISTENERS, ',', listener);
    append(making, CONFIG_SUPER_USERS, ';', text_format(arena, "User:%s", user));
    set(making, CONFIG_INTER_BROKER_LISTENER_NAME, "LOOPBACK");
    set(making, CONFIG_SASL_MECHANISM_INTER_BROKER_PROTOCOL, "PLAIN");
    set(making, CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL, "PLAIN");
    drop(making, CONFIG_SECURITY_INTER_BROKER_PROTOCOL);
    making->has_own_login = true;
}

static void add_sole_voter(struct making *making, const char *name, const struct listener *own)
{
    struct arena *arena = making->arena;
    const char *address;
    if (own != NULL) {
        bool is_any = own->host.length == 0 || view_is(own->host, "0.0.0.0");
        address = address_of(arena, is_any ? view_text("localhost") : own->host, own->port);
    } else {
        address = spare_address(making);
        append(making, CONFIG_LISTENERS, ',', text_format(arena, "%s://%s", name, address));
        making->controller = NULL;
        map_protocol(making, name, SECURITY_PLAINTEXT, true);
    }
    set(making, CONFIG_CONTROLLER_QUORUM_VOTERS,
        text_format(arena, "%s@%s", value_of(making, CONFIG_NODE_ID), address));
}

/* A quorum on the inter-broker listener moves to ports of its own, by a rule that all nodes share.
 * Returns whether this node is a voter. */
static bool state_voters(struct making *making, const char *name, const struct listener *own,
                         const struct quorum_voter *voters, int count)
{
    struct arena *arena = making->arena;
    const struct listener *inter = listeners_inter_broker(&making->listeners);
    bool moves = inter != NULL && inter->hosts_quorum;
    bool is_voter = false;
    struct strings entries = {0};
    EACH_OF(voter, voters, count) {
        int shift =
            voter->port + QUORUM_PORT_SHIFT <= UINT16_MAX ? QUORUM_PORT_SHIFT : -QUORUM_PORT_SHIFT;
        int port = voter->port + (moves ? shift : 0);
        strings_add(
            arena, &entries,
            text_format(arena, "%d@%s", voter->node_id, address_of(arena, voter->host, port)));
        if (voter->node_id != config_int(making->config, CONFIG_NODE_ID)) {
            continue;
        }
        is_voter = true;
        if (own == NULL) {
            append(making, CONFIG_LISTENERS, ',',
                   text_format(arena, "%s://%s", name,
                               address_of(arena, inter != NULL ? inter->host : VIEW_EMPTY, port)));
        }
    }
    set(making, CONFIG_CONTROLLER_QUORUM_VOTERS, strings_join(arena, entries, ","));
    map_protocol(making, name, moves ? inter->protocol : SECURITY_PLAINTEXT, moves);
    return is_voter;
}

static bool state_quorum(struct making *making, struct view *why)
{
    struct arena *arena = making->arena;
    struct strings names =
        text_split(arena, value_of(making, CONFIG_CONTROLLER_LISTENER_NAMES), ',');
    const char *name = names.count > 0 ? text_upper(arena, names.items[0]) : "CONTROLLER";
    const struct listener *own = NULL;
    struct quorum_voter *fixed;
    int count;
    EACH(one, making->listeners) {
        own = own == NULL && one->is_controller ? one : own;
    }
    if (quorum_voters_parse(making->config, arena, &fixed, &count, why) != STATUS_OK) {
        return false;
    }
    const struct quorum_voter *voters =
        count > 0 ? fixed : image_voters(making->plan->image, &count);
    bool is_controller = true;
    making->controller_name = name;
    making->controller = &making->listeners.to_controllers;
    making->voter_count = count;
    if (making->plan->latest->controller_listener.length > 0) {
        is_controller = own != NULL && config_has_role(making->config, "controller");
        map_protocol(making, name, SECURITY_PLAINTEXT, false);
    } else if (count == 0) {
        add_sole_voter(making, name, own);
    } else {
        is_controller = state_voters(making, name, own, voters, count);
    }
    const char *roles = is_controller ? "broker,controller" : "broker";
    set(making, CONFIG_PROCESS_ROLES,
        config_is_controller_only(making->config) ? "controller" : roles);
    set(making, CONFIG_CONTROLLER_LISTENER_NAMES,
        names.count > 0 ? value_of(making, CONFIG_CONTROLLER_LISTENER_NAMES) : name);
    return true;
}

/* Security ------------------------------------------------------------------------------------ */

static bool has_sasl(const struct listener *listener)
{
    return listener->protocol == SECURITY_SASL_PLAINTEXT || listener->protocol == SECURITY_SASL_SSL;
}

/* The mechanism with which the node logs in at such a listener. */
static const char *mechanism_of(struct making *making, const struct listener *listener)
{
    bool has_quorum = view_equal(listener->name, making->listeners.to_controllers.name);
    enum config_key key = has_quorum ? CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL
                                     : CONFIG_SASL_MECHANISM_INTER_BROKER_PROTOCOL;
    return text_upper(making->arena, config_string(making->config, key));
}

/* `role` is the key of the mechanism with which the node connects there, or CONFIG_KEY_COUNT. */
static void translate(struct making *making, const struct listener *source, const char *name,
                      bool is_served, enum config_key role)
{
    struct props own = {0};
    struct kafka_listener listener = {making->plan, source,        name,
                                      is_served,    .props = &own, &making->java_options};
    if (role != CONFIG_KEY_COUNT && has_sasl(source)) {
        listener.node_mechanism = mechanism_of(making, source);
        listener.needs_plain = role == CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL &&
                               text_starts_with(listener.node_mechanism, "SCRAM");
        set(making, role, listener.needs_plain ? "PLAIN" : listener.node_mechanism);
    }
    kafka_listener_translate(&listener);
    map_protocol(making, name, source->protocol, false);
    EACH(prop, own) {
        set_name(making, prop->key, prop->value);
    }
}

/* A single Ottla node never connects to itself, so it need have no login and no trust store. Nor
 * does it open its controller listener. */
static bool needs_own_login(struct making *making, const struct listener *inter)
{
    const struct listener *controller = making->controller;
    bool is_single = controller == NULL ||
                     (making->voter_count <= 1 && image_broker_count(making->plan->image) <= 1 &&
                      config_has_role(making->config, "controller"));
    bool lacks_rights = carried_acls_are_enforced(making->config) &&
                        strstr(value_of(making, CONFIG_SUPER_USERS), "User:ANONYMOUS") == NULL;
    return is_single && inter != NULL &&
           (lacks_rights || inter->protocol != SECURITY_PLAINTEXT ||
            (controller != NULL && controller->protocol != SECURITY_PLAINTEXT));
}

/* The stores' passwords move to the listeners, because Kafka rejects one beside PEM. */
static void state_security(struct making *making)
{
    const struct listener *inter = listeners_inter_broker(&making->listeners);
    const struct listener *controller = making->controller;
    if (needs_own_login(making, inter)) {
        add_own_login(making, making->controller_name);
    }
    EACH(one, making->listeners) {
        bool is_dialed = one == inter && !making->has_own_login;
        if (!view_is(one->name, making->controller_name)) {
            translate(making, one, text_of(making->arena, one->name), true,
                      is_dialed ? CONFIG_SASL_MECHANISM_INTER_BROKER_PROTOCOL : CONFIG_KEY_COUNT);
        }
    }
    if (controller != NULL && !making->has_own_login) {
        translate(making, controller, making->controller_name,
                  text_is_listed(value_of(making, CONFIG_PROCESS_ROLES), "controller"),
                  CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL);
    }
    drop(making, CONFIG_SSL_KEYSTORE_PASSWORD);
    drop(making, CONFIG_SSL_TRUSTSTORE_PASSWORD);
}

/* The file ------------------------------------------------------------------------------------ */

/* Names those keys that the file has, or those that it lacks. */
static void name_keys(struct making *making, const char *verb, struct strings keys, bool is_in_file)
{
    struct strings line = {0};
    strings_sort_unique(&keys);
    for (int32_t i = 0; i < keys.count; i++) {
        if ((props_take(&making->props, keys.items[i]) != NULL) == is_in_file) {
            strings_add(making->arena, &line, keys.items[i]);
        }
        if (line.count == KEYS_IN_A_LINE || (line.count > 0 && i == keys.count - 1)) {
            losses_add(&making->plan->review.changes, "server.properties %s %s.", verb,
                       strings_join(making->arena, line, ", "));
            line = (struct strings){0};
        }
    }
}

bool kafka_properties_make(struct plan *plan, struct kafka_properties *made)
{
    struct making making = {plan, plan->arena, plan->config};
    struct view why = VIEW_LITERAL("too many listeners");
    take_own_keys(&making);
    take_other_names(&making);
    set(&making, CONFIG_NODE_ID, value_of(&making, CONFIG_NODE_ID));
    take_dynamic_sizes(&making);
    fit_values(&making);
    bool is_made =
        listeners_resolve(plan->config, NULL, plan->arena, &making.listeners, &why) == STATUS_OK;
    if (is_made) {
        state_listeners(&making);
        is_made = state_quorum(&making, &why);
    }
    if (is_made) {
        state_security(&making);
    }
    name_keys(&making, "leaves out", making.dropped, false);
    name_keys(&making, "adds or changes", making.changed, true);
    strings_sort_unique(&making.java_options);
    *made = (struct kafka_properties){making.props, making.java_options};
    return is_made || TAKEOVER_FAIL("Cannot write Kafka's properties: %.*s", VIEW_PRINT(why));
}

/* Kafka reads the file as Latin-1. */
static const char *escape(struct arena *arena, const char *text, const char *special)
{
    struct buffer out = {0};
    const uint8_t *at = (const uint8_t *)text_escape(arena, text, special);
    while (*at != '\0') {
        uint32_t code = *at++;
        int more = (code >= 0xC0) + (code >= 0xE0) + (code >= 0xF0);
        code &= more > 0 ? 0x3FU >> more : 0xFFU;
        for (; more > 0 && (*at & 0xC0) == 0x80; more--) {
            code = code << 6 | (*at++ & 0x3FU);
        }
        const char *piece =
            text_format(arena, code < 0x80 && code != '\r' ? "%c" : "\\u%04x", code);
        if (code > 0xFFFF) {
            piece = text_format(arena, "\\u%04x\\u%04x", 0xD7C0 + (code >> 10),
                                0xDC00 + (code & 0x3FF));
        }
        buffer_append(&out, piece, strlen(piece));
    }
    return (const char *)buffer_move_to_arena(&out, arena).data;
}

const char *kafka_properties_text(struct arena *arena, struct kafka_properties properties)
{
    struct strings lines = {0};
    if (properties.java_options.count > 0) {
        const char *options = strings_join(arena, properties.java_options, " ");
        strings_add(arena, &lines,
                    text_format(arena, "# KAFKA_OPTS=%s\n", escape(arena, options, "")));
    }
    ARRAY_SORT(properties.props, array_compare_names);
    EACH(prop, properties.props) {
        if (prop->value != NULL) {
            strings_add(arena, &lines,
                        text_format(arena, "%s=%s\n", escape(arena, prop->key, "=: "),
                                    escape(arena, prop->value, "")));
        }
    }
    return text_format(arena, "# For Apache Kafka 4.4, by `ottla export-kafka`.\n%s",
                       strings_join(arena, lines, ""));
}
