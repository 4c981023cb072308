/* The node's own keys come first. The rest makes explicit what Ottla does by default, and gives
 * Kafka the controller listener that Ottla does not always need. */
#include "cli/export/kafka_properties.h"

#include <ctype.h>
#include <string.h>

#include "broker/config/carried.h"
#include "broker/config/describe.h"
#include "broker/config/listeners.h"
#include "cli/takeover/files.h"
#include "io/random.h"

enum { FIRST_SPARE_PORT = 9093, QUORUM_PORT_SHIFT = 10000, MIN_DEDUPE_BYTES = 1024 * 1024 + 1 };

struct making {
    struct plan *plan;
    struct arena *arena;
    const struct config *config;
    struct listeners listeners;
    struct props props;
    struct strings dropped;
    struct strings changed;
    int spare_port;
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
    if (old == NULL || strcmp(old, value) != 0) {
        props_set(making->arena, &making->props, name, value);
        strings_add(making->arena, &making->changed, name);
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
        bool is_replaced =
            info->in_export == FATE_TRANSLATED && info->update == CONFIG_UPDATE_RESTART;
        if (config_origin(making->config, key) == CONFIG_ORIGIN_DEFAULT || value == NULL ||
            is_replaced) {
            continue;
        }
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
    struct view name;
    struct view value;
    for (int i = 0; config_extra_at(making->config, i, &name, &value); i++) {
        const char *key = text_of(arena, name);
        if ((text_starts_with(key, "listener.name.") ||
             text_starts_with(key, "config.providers.")) &&
            strstr(key, ".ottla.") == NULL) {
            props_set(arena, &making->props, key, text_of(arena, value));
        } else {
            strings_add(arena, &making->dropped, key);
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
 * two listeners on loopback, and a user of its own. */
static void add_own_login(struct making *making, const char *controller)
{
    struct arena *arena = making->arena;
    const char *user = text_format(arena, "node-%s", text_uuid(arena, random_uuid()));
    const char *password = text_uuid(arena, random_uuid());
    const char *names[] = {controller, "LOOPBACK"};
    const char *listener = text_format(arena, "LOOPBACK://%s", spare_address(making));
    for (size_t i = 0; i < 2; i++) {
        char *prefix = text_mutable(arena, text_format(arena, "listener.name.%s", names[i]));
        for (char *at = prefix; *at != '\0'; at++) {
            *at = (char)tolower((unsigned char)*at);
        }
        map_protocol(making, names[i], SECURITY_SASL_PLAINTEXT, true);
        set_name(making, text_format(arena, "%s.sasl.enabled.mechanisms", prefix), "PLAIN");
        set_name(making, text_format(arena, "%s.plain.sasl.jaas.config", prefix),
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
    EACH(prop, making->props) {
        if (strcmp(prop->key, config_keys[CONFIG_SECURITY_INTER_BROKER_PROTOCOL].name) == 0) {
            prop->value = NULL;
            strings_add(arena, &making->dropped, prop->key);
        }
    }
}

static void add_sole_voter(struct making *making, const char *name, const struct listener *own)
{
    struct arena *arena = making->arena;
    const struct listener *inter = listeners_inter_broker(&making->listeners);
    const char *address;
    if (own != NULL) {
        bool is_any = own->host.length == 0 || view_is(own->host, "0.0.0.0");
        address = address_of(arena, is_any ? view_text("localhost") : own->host, own->port);
    } else {
        address = spare_address(making);
        append(making, CONFIG_LISTENERS, ',', text_format(arena, "%s://%s", name, address));
        bool lacks_rights = carried_acls_are_enforced(making->config) &&
                            strstr(value_of(making, CONFIG_SUPER_USERS), "User:ANONYMOUS") == NULL;
        if (lacks_rights || (inter != NULL && inter->protocol != SECURITY_PLAINTEXT)) {
            add_own_login(making, name);
        } else {
            map_protocol(making, name, SECURITY_PLAINTEXT, true);
        }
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
    map_protocol(making, name, moves ? inter->protocol : SECURITY_PLAINTEXT, false);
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

static void name_keys(struct making *making, const char *verb, struct strings keys)
{
    strings_sort_unique(&keys);
    if (keys.count > 0) {
        losses_add(&making->plan->review.changes, "server.properties %s %s.", verb,
                   strings_join(making->arena, keys, ", "));
    }
}

bool kafka_properties_make(struct plan *plan, struct props *props)
{
    struct making making = {plan, plan->arena, plan->config};
    struct view why = VIEW_LITERAL("too many listeners");
    take_own_keys(&making);
    set(&making, CONFIG_NODE_ID, value_of(&making, CONFIG_NODE_ID));
    take_dynamic_sizes(&making);
    fit_values(&making);
    bool is_made =
        listeners_resolve(plan->config, NULL, plan->arena, &making.listeners, &why) == STATUS_OK;
    if (is_made) {
        state_listeners(&making);
        is_made = state_quorum(&making, &why);
    }
    name_keys(&making, "leaves out", making.dropped);
    name_keys(&making, "adds or changes", making.changed);
    *props = making.props;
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

const char *kafka_properties_text(struct arena *arena, struct props props)
{
    struct strings lines = {0};
    ARRAY_SORT(props, array_compare_names);
    EACH(prop, props) {
        if (prop->value != NULL) {
            strings_add(arena, &lines,
                        text_format(arena, "%s=%s\n", escape(arena, prop->key, "=: "),
                                    escape(arena, prop->value, "")));
        }
    }
    return text_format(arena, "# For Apache Kafka 4.4, by `ottla export-kafka`.\n%s",
                       strings_join(arena, lines, ""));
}
