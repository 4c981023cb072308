/* rpk passes unknown flags on to the broker, so any flag is accepted. `flags` may repeat a key. */
#include "cli/redpanda/start_flags.h"

#include <stdlib.h>
#include <string.h>

#include "cli/redpanda/yaml_props.h"

static const struct address_flag {
    const char *flag;
    const char *variable;
    const char *key;
    const char *below;
} address_flags[] = {
    {"kafka-addr", "REDPANDA_KAFKA_ADDRESS", "redpanda.kafka_api", ""},
    {"advertise-kafka-addr", "REDPANDA_ADVERTISE_KAFKA_ADDRESS", "redpanda.advertised_kafka_api",
     ""},
    {"rpc-addr", "REDPANDA_RPC_ADDRESS", "redpanda.rpc_server", ""},
    {"advertise-rpc-addr", "REDPANDA_ADVERTISE_RPC_ADDRESS", "redpanda.advertised_rpc_api", ""},
    {"schema-registry-addr", "REDPANDA_SCHEMA_REGISTRY_ADDRESS",
     "schema_registry.schema_registry_api", ""},
    {"pandaproxy-addr", "REDPANDA_PANDAPROXY_ADDRESS", "pandaproxy.pandaproxy_api", ""},
    {"advertise-pandaproxy-addr", "REDPANDA_ADVERTISE_PANDAPROXY_ADDRESS",
     "pandaproxy.advertised_pandaproxy_api", ""},
    {"seeds", "REDPANDA_SEEDS", "redpanda.seed_servers", ".host"},
};

struct redpanda_address redpanda_address_split(struct arena *arena, const char *text)
{
    struct redpanda_address address = {"", text, "", ""};
    const char *mark = strstr(text, "://");
    if (mark != NULL) {
        address.name = text_format(arena, "%.*s", (int)(mark - text), text);
        address.host = mark + strlen("://");
    }
    const char *whole = address.host;
    if (text_cut(arena, whole, '|', &address.host, &address.login)) {
        whole = address.host;
    }
    const char *colon = strrchr(whole, ':');
    if (colon != NULL && strchr(colon, ']') == NULL) {
        address.host = text_format(arena, "%.*s", (int)(colon - whole), whole);
        address.port = colon + 1;
    }
    return address;
}

static bool is_boolean(const char *name)
{
    static const char *const names[] = {
        "overprovisioned",     "check", "tune",    "lock-memory",   "thread-affinity", "mbind",
        "unsafe-bypass-fsync", "v",     "verbose", "print-settings"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(name, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* An item of a compose file's command, such as --seeds "a:1", reaches the image with its quotes.
 * A list of quoted addresses, "a","b", stays as it is. */
static const char *unquoted(struct arena *arena, const char *text)
{
    size_t length = strlen(text);
    bool is_quoted = length >= 2 && strchr("'\"", text[0]) != NULL && text[length - 1] == text[0];
    const char *next = is_quoted ? strchr(text + 1, text[0]) : NULL;
    return next != NULL && next[1] != ',' ? text_format(arena, "%.*s", (int)length - 2, text + 1)
                                          : text;
}

const char *start_flags_parse(struct arena *arena, struct strings words, struct props *flags)
{
    for (int32_t i = 0; i < words.count; i++) {
        const char *word = words.items[i];
        if (word[0] != '-') {
            /* rpk ignores these, such as the value in "--check false". */
            *ARRAY_PUSH(arena, *flags) = (struct prop){text_format(arena, " %s", word), ""};
            continue;
        }
        struct prop flag = {word + strspn(word, "-"), "true"};
        if (!text_cut(arena, flag.key, '=', &flag.key, &flag.value) && !is_boolean(flag.key) &&
            i + 1 < words.count && words.items[i + 1][0] != '-') {
            flag.value = words.items[++i];
        }
        flag.value = unquoted(arena, flag.value);
        flag.key = strcmp(flag.key, "s") == 0 ? "seeds" : flag.key;
        if (strcmp(flag.key, "set") == 0 && strchr(flag.value, '=') == NULL) {
            return "--set expects KEY=VALUE";
        }
        *ARRAY_PUSH(arena, *flags) = flag;
    }
    return NULL;
}

/* A flag or a whole value replaces what the file has below the key. */
static void remove_below(struct props *props, const char *key)
{
    size_t length = strlen(key);
    EACH(prop, *props) {
        if (strncmp(prop->key, key, length) == 0 && strchr(".[", prop->key[length]) != NULL) {
            *prop = (struct prop){"", "", true};
        }
    }
}

static void apply_addresses(struct arena *arena, const struct address_flag *row,
                            struct props *flags, struct props *props)
{
    struct strings lists = {0};
    EACH(flag, *flags) {
        if (strcmp(flag->key, row->flag) == 0) {
            strings_add(arena, &lists, flag->value);
            flag->is_used = true;
        }
    }
    const char *variable = getenv(row->variable);
    if (lists.count == 0 && variable != NULL) {
        strings_add(arena, &lists, unquoted(arena, variable));
    }
    struct strings items = text_split(arena, strings_join(arena, lists, ","), ',');
    int count = 0;
    EACH(item, items) {
        if ((*item)[0] == '\0') {
            continue;
        }
        if (count == 0) {
            remove_below(props, row->key);
        }
        struct redpanda_address address = redpanda_address_split(arena, unquoted(arena, *item));
        const char *key = text_format(arena, "%s[%d]%s", row->key, count++, row->below);
        props_set(arena, props, text_format(arena, "%s.name", key), address.name);
        props_set(arena, props, text_format(arena, "%s.address", key), address.host);
        props_set(arena, props, text_format(arena, "%s.port", key), address.port);
        props_set(arena, props, text_format(arena, "%s.authentication_method", key), address.login);
    }
}

const char *start_flags_set(struct arena *arena, const char *text, struct props *props)
{
    const char *key = "";
    const char *value = "";
    if (!text_cut(arena, text, '=', &key, &value)) {
        return "--set expects KEY=VALUE";
    }
    remove_below(props, key);
    const char *error = yaml_props_add(arena, key, value, props);
    return error != NULL ? text_format(arena, "--set %s: %s", key, error) : NULL;
}

const char *start_flags_apply(struct arena *arena, struct props *flags, struct props *props)
{
    const char *error = NULL;
    EACH(flag, *flags) {
        if (strcmp(flag->key, "set") == 0 && error == NULL) {
            error = start_flags_set(arena, flag->value, props);
            flag->is_used = true;
        } else if (strcmp(flag->key, "node-id") == 0) {
            props_set(arena, props, "redpanda.node_id", flag->value);
            flag->is_used = true;
        }
    }
    for (size_t i = 0; i < sizeof address_flags / sizeof *address_flags; i++) {
        apply_addresses(arena, &address_flags[i], flags, props);
    }
    return error;
}
