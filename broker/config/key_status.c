/* The startup report on keys that have no effect. */
#include "broker/config/key_status.h"

#include <assert.h>
#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "broker/config/environment.h"
#include "broker/config/group_keys.h"
#include "broker/config/leader_keys.h"
#include "broker/config/listener_keys.h"
#include "broker/config/process_settings.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/config/value.h"

enum { NAME_SHOWN_BYTES = 200 };

void key_list_add(struct key_list *list, struct view name)
{
    assert(name.data != NULL && list->length < sizeof list->names);
    size_t length = name.length < NAME_SHOWN_BYTES ? name.length : NAME_SHOWN_BYTES;
    if (list->length + length + sizeof ", " > sizeof list->names) {
        key_list_log(list);
    }
    int written = snprintf(list->names + list->length, sizeof list->names - list->length, "%s%.*s",
                           list->length > 0 ? ", " : "", (int)length, (const char *)name.data);
    list->length += (size_t)written;
    assert(written >= 0 && list->length < sizeof list->names);
}

void key_list_log(struct key_list *list)
{
    assert(list->title != NULL);
    if (list->length > 0) {
        log_info("config", "%s: %s", list->title, list->names);
    }
    list->length = 0;
}

/* Whether the name is listener.name.NAME.key for a known key. */
static bool is_listener_key(struct view name, enum config_key *key)
{
    size_t skip = strlen(LISTENER_KEY_PREFIX);
    if (!view_starts_with(name, view_text(LISTENER_KEY_PREFIX))) {
        return false;
    }
    for (size_t at = skip; at < name.length; at++) {
        struct view rest = view_slice(name, at + 1, name.length - at - 1);
        if (name.data[at] == '.' && config_key_find(CONFIG_SCOPE_BROKER, rest, key)) {
            return true;
        }
    }
    return false;
}

static bool reject(enum config_key key, struct view name, struct view value)
{
    assert(key < BROKER_CONFIG_COUNT);
    const struct config_key_info *info = &config_keys[key];
    value = config_trim(value);
    if (info->status != CONFIG_STATUS_REJECTED || value.length == 0 ||
        view_equal(value, view_text(info->default_text)) ||
        view_is(value, "io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder")) {
        return false; /* Strimzi's builder names users as Kafka's does */
    }
    assert(info->type != CONFIG_TYPE_PASSWORD);
    log_error("config",
              "%.*s=%.*s is not supported: this version cannot enforce it. Remove the "
              "key to run without that protection.",
              VIEW_PRINT(name), VIEW_PRINT(value));
    return true;
}

enum status config_check_rejected(const struct config *config)
{
    assert(config != NULL);
    bool found = false;
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        enum config_key key = (enum config_key)i;
        found |= reject(key, view_text(config_keys[key].name), config_text(config, key));
    }
    struct view name = VIEW_NULL;
    struct view value = VIEW_NULL;
    for (int i = 0; config_extra_at(config, i, &name, &value); i++) {
        enum config_key key = CONFIG_KEY_COUNT;
        found |= is_listener_key(name, &key) && reject(key, name, value);
    }
    if (config_bool(config, CONFIG_OTTLA_DELETION_PROTECTION_ENABLE)) {
        log_error("config", "ottla.deletion.protection.enable cannot be set for one node, because "
                            "any controller must enforce it. Set it with kafka-configs "
                            "--entity-type brokers --entity-default, or for topics.");
        found = true;
    }
    if (config_text(config, CONFIG_OTTLA_LEADER_DEMOTED_BROKERS).length > 0) {
        log_error("config", "ottla.leader.demoted.brokers cannot be set for one node, because all "
                            "must agree on it. Run: ottla cluster demote ID");
        found = true;
    }
    const char *fault =
        leader_key_fault(CONFIG_OTTLA_LEADER_RACKS, config_text(config, CONFIG_OTTLA_LEADER_RACKS));
    if (fault != NULL) {
        log_error("config", "ottla.leader.racks %s.", fault);
        found = true;
    }
    return found ? STATUS_UNSUPPORTED : STATUS_OK;
}

/* Of the replica selectors only Kafka's own two exist here. */
static bool is_ignored(const struct config *config, enum config_key key)
{
    struct view text = config_text(config, key);
    if (key == CONFIG_REPLICA_SELECTOR_CLASS) {
        return text.length > 0 &&
               !view_is(text, "org.apache.kafka.common.replica.RackAwareReplicaSelector") &&
               !view_is(text, "org.apache.kafka.common.replica.LeaderSelector");
    }
    return config_keys[key].status == CONFIG_STATUS_IGNORED;
}

static bool is_used_property(const struct java_property *property)
{
    static const char *const names[] = {JAVA_JAAS_FILE, JAVA_KERBEROS_FILE, JAVA_TRUST_STORE,
                                        JAVA_TRUST_STORE_PASSWORD, JAVA_AGENT};
    bool found = false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        found |= strcmp(property->name, names[i]) == 0;
    }
    return found;
}

/* Whether the name is that of a variable, such as heap.opts, with a system property in use. */
static bool has_used_property(const struct config *config, struct view name)
{
    struct arena arena;
    bool found = false;
    arena_init(&arena, SIZE_MAX / 2);
    for (const struct java_property *at = config_java_properties(config); at != NULL && !found;
         at = at->next) {
        struct view key;
        struct view value;
        found = is_used_property(at) &&
                environment_key((const char *)arena_format(&arena, "%s=", at->variable).data,
                                &arena, &key, &value) == STATUS_OK &&
                view_equal(key, name);
    }
    arena_free(&arena);
    return found;
}

static void log_environment(const struct config *config)
{
    struct key_list unescaped = {.title = "Variables read with the escapes of a properties file"};
    struct key_list properties = {
        .title = "Java system properties, which have no effect except as ${NAME} in a JAAS file"};
    for (const struct config_variable *at = config_variables(config); at != NULL; at = at->next) {
        key_list_add(&unescaped, at->name);
        if (at->drops_backslash) {
            log_warn("config",
                     "The variable for %.*s has a backslash that is dropped, as in Kafka's images. "
                     "To keep it, write two.",
                     VIEW_PRINT(at->name));
        }
    }
    for (const struct java_property *at = config_java_properties(config); at != NULL;
         at = at->next) {
        if (at->value == NULL) {
            log_warn("config", "%s: cannot read the argument file %s.", at->variable, at->name);
        } else if (!is_used_property(at)) {
            key_list_add(&properties, view_text(at->name));
        }
    }
    key_list_log(&unescaped);
    key_list_log(&properties);
}

/* Names outside the key table that have an effect. */
static bool is_used(const struct config *config, struct view name)
{
    if (view_is(name, "advertised.host.name") || view_is(name, "advertised.port")) {
        return config_text(config, CONFIG_ADVERTISED_LISTENERS).length == 0 &&
               config_extra(config, "advertised.host.name").length > 0;
    }
    enum config_key key = CONFIG_KEY_COUNT;
    return view_starts_with(name, view_text("config.providers.")) ||
           view_is(name, CONFIG_REDPANDA_PROPERTIES) || has_used_property(config, name) ||
           remote_key_is_used(config, name) ||
           (is_listener_key(name, &key) && listener_key_is_used(key));
}

/* Kafka's controller applies these keys to the whole cluster. */
static void log_broker_keys(const struct config *config)
{
    static const enum config_key keys[] = {
        CONFIG_AUTO_LEADER_REBALANCE_ENABLE, CONFIG_LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS,
        CONFIG_DELEGATION_TOKEN_EXPIRY_TIME_MS, CONFIG_DELEGATION_TOKEN_MAX_LIFETIME_MS};
    struct key_list list = {.title = "Keys that have no effect on the brokers unless they set "
                                     "them too"};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (config_origin(config, keys[i]) != CONFIG_ORIGIN_DEFAULT) {
            key_list_add(&list, view_text(config_keys[keys[i]].name));
        }
    }
    key_list_log(&list);
}

/* The key that an unknown name was meant to be; CONFIG_KEY_COUNT for the others, which are common
 * in files that were written for Kafka and its plug-ins. */
static enum config_key intended_key(struct view name)
{
    enum config_key key = CONFIG_KEY_COUNT;
    if (config_key_find(CONFIG_SCOPE_TOPIC, name, &key)) {
        return config_keys[key].synonym_count > 0 ? (enum config_key)config_keys[key].synonyms->key
                                                  : CONFIG_KEY_COUNT;
    }
    struct view near = config_key_nearest(CONFIG_SCOPE_BROKER, name);
    bool is_extension = name.length > near.length + strlen(".ms"); /* as a plug-in's keys are */
    return near.data != NULL && !is_extension && config_key_find(CONFIG_SCOPE_BROKER, near, &key)
               ? key
               : CONFIG_KEY_COUNT;
}

static void warn_if_mistyped(struct view name)
{
    enum config_key key = intended_key(name);
    if (key != CONFIG_KEY_COUNT) {
        log_warn("config", "The key %.*s is unknown, and has no effect. Did you mean %s?",
                 VIEW_PRINT(name), config_keys[key].name);
    }
}

/* Without such a key, records are deleted, open to others, or not backed up. */
static bool is_vital(enum config_key key)
{
    static const char pattern[] =
        "@(log.retention.@(ms|minutes|hours|bytes)|log.cleanup.policy|offsets.retention.minutes|"
        "delete.topic.enable|authorizer.class.name|ssl.client.auth|ottla.http.api.*|"
        "ottla.mqtt.access.*|ottla.remote.url|ottla.backup.*|ottla.restore.*)";
    return key != CONFIG_KEY_COUNT && fnmatch(pattern, config_keys[key].name, FNM_EXTMATCH) == 0;
}

enum status config_check_mistyped(const struct config *config)
{
    enum status status = STATUS_OK;
    struct view name = VIEW_NULL;
    struct view value = VIEW_NULL;
    for (int i = 0; config_extra_at(config, i, &name, &value); i++) {
        enum config_key key = intended_key(name);
        if (is_vital(key) && value.length > 0 && environment_excuse(name) == NULL &&
            !is_used(config, name) && config_origin(config, key) == CONFIG_ORIGIN_DEFAULT) {
            log_error("config",
                      "The key %.*s is unknown, and a new broker does not start without the "
                      "protection that it may stand for. Rename it to %s, or remove it.",
                      VIEW_PRINT(name), config_keys[key].name);
            status = STATUS_INVALID;
        }
    }
    return status;
}

/* A line that has lost its key, such as one of a pasted private key, reads as a name. Base64 has
 * none of the separators of keys. */
static bool looks_like_key(struct view name)
{
    bool is_word = true;
    bool has_separator = false;
    for (size_t i = 0; i < name.length; i++) {
        is_word &= islower(name.data[i]) != 0;
        has_separator |= name.data[i] == '.' || name.data[i] == '_' || name.data[i] == '-';
    }
    return is_word || has_separator;
}

void config_log_notes(const struct config *config)
{
    int stray_count = 0;
    assert(config != NULL);
    struct key_list ignored = {.title = "Ignored keys, which have no effect in this version"};
    struct key_list unknown = {.title = "Unknown keys, which have no effect"};
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        enum config_key key = (enum config_key)i;
        if (config_origin(config, key) != CONFIG_ORIGIN_DEFAULT && is_ignored(config, key)) {
            key_list_add(&ignored, view_text(config_keys[key].name));
        }
    }
    struct view name = VIEW_NULL;
    struct view value = VIEW_NULL;
    for (int i = 0; config_extra_at(config, i, &name, &value); i++) {
        enum config_key key = CONFIG_KEY_COUNT;
        const char *excuse = environment_excuse(name);
        if (excuse != NULL && value.length == 0) {
            continue;
        }
        if (excuse != NULL && excuse[0] != '\0') {
            log_info("config", "%.*s is ignored: %s.", VIEW_PRINT(name), excuse);
        } else if (!looks_like_key(name)) {
            stray_count++;
        } else if (!is_used(config, name)) {
            bool is_known = excuse != NULL || is_listener_key(name, &key);
            key_list_add(is_known ? &ignored : &unknown, name);
            if (!is_known) {
                warn_if_mistyped(name);
            }
        }
    }
    if (stray_count > 0) {
        log_warn("config",
                 "Lines that name no key have no effect, and are not shown: %d. In a value of "
                 "several lines, end each line but the last with a backslash.",
                 stray_count);
    }
    key_list_log(&ignored);
    key_list_log(&unknown);
    if (config_is_controller_only(config)) {
        log_broker_keys(config);
    }
    log_environment(config);
    group_keys_warn(config);
}

static bool is_supported_with(enum config_key key, const char *prefix)
{
    assert(key < BROKER_CONFIG_COUNT);
    return config_keys[key].status == CONFIG_STATUS_SUPPORTED &&
           view_starts_with(view_text(config_keys[key].name), view_text(prefix));
}

void config_log_unused(const struct config *config, const char *prefix, const char *title)
{
    struct key_list unused = {.title = title};
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        enum config_key key = (enum config_key)i;
        if (config_origin(config, key) != CONFIG_ORIGIN_DEFAULT && is_supported_with(key, prefix)) {
            key_list_add(&unused, view_text(config_keys[key].name));
        }
    }
    struct view name = VIEW_NULL;
    struct view value = VIEW_NULL;
    for (int i = 0; config_extra_at(config, i, &name, &value); i++) {
        enum config_key key = CONFIG_KEY_COUNT;
        if (is_listener_key(name, &key) && is_supported_with(key, prefix)) {
            key_list_add(&unused, name);
        }
    }
    key_list_log(&unused);
}
