/* Ottla has the keys and ranges of Kafka 4, which removed or narrowed a few of earlier releases. */
#include "cli/takeover/settings.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "broker/config/carried.h"
#include "broker/config/describe.h"
#include "broker/config/listener_keys.h"
#include "broker/config/listeners.h"
#include "broker/config/process_settings.h"
#include "broker/config/settings.h"
#include "broker/config/topic_name.h"
#include "broker/config/value.h"
#include "broker/security/sasl_settings.h"
#include "io/clock.h"
#include "security/setting.h"

#define TIMESTAMP_DIFFERENCE "message.timestamp.difference.max.ms"

enum { MIN_SEGMENT_BYTES = 1024 * 1024 };
enum { RETENTION_SLACK_MS = 60 * 60 * 1000 }; /* Kafka checks every five minutes by default */

static const char *owner_of(struct arena *arena, const struct config_record *config)
{
    const char *kind = config->resource_type == CONFIG_RESOURCE_TOPIC    ? "topic"
                       : config->resource_type == CONFIG_RESOURCE_BROKER ? "broker"
                       : config->resource_type == CONFIG_RESOURCE_GROUP  ? "group"
                                                                         : "client metrics";
    return config->resource_name.length == 0
               ? "all brokers"
               : text_format(arena, "%s %.*s", kind, VIEW_PRINT(config->resource_name));
}

/* KIP-937 split the key in two, each of which has precedence over it. */
static void split_difference(const struct catalog *catalog, struct config_record config,
                             struct view owner, struct record_list *records)
{
    static const char *const sides[] = {"before", "after"};
    for (size_t i = 0; i < sizeof sides / sizeof *sides; i++) {
        config.name = view_text(
            text_format(catalog->arena, "%smessage.timestamp.%s.max.ms",
                        config.resource_type == CONFIG_RESOURCE_TOPIC ? "" : "log.", sides[i]));
        if (record_table_find(catalog->metadata.configs, &config) == NULL) {
            record_list_add(
                records, &config_record_type, 0,
                &(struct config_record){config.resource_type, owner, config.name, config.value});
        }
    }
}

/* Whether Ottla ignores a key that decides who gets in. Kafka's own classes add no rule. */
static bool is_unenforced(enum config_key key, struct view value)
{
    value = config_trim(value);
    return config_keys[key].status == CONFIG_STATUS_IGNORED &&
           config_keys[key].in_mirror == FATE_LOSS && value.length > 0 &&
           !view_starts_with(value, VIEW_LITERAL("org.apache.kafka."));
}

/* A key that Ottla reads only at its start must have Kafka's effective value in the properties. */
static bool check_static(const struct catalog *catalog, const struct config_record *config,
                         enum config_key key, struct view effective, struct view given)
{
    struct config_record own = *config;
    own.resource_name = view_text(text_number(catalog->arena, catalog->kafka_node_id));
    bool is_overridden = config->resource_name.length == 0 &&
                         record_table_find(catalog->metadata.configs, &own) != NULL;
    if (!is_overridden && is_unenforced(key, effective)) {
        return TAKEOVER_FAIL("The config %.*s of %s decides who gets in, and Ottla cannot apply "
                             "it. Delete it with kafka-configs to run without it.",
                             VIEW_PRINT(config->name), owner_of(catalog->arena, config));
    }
    if (is_overridden || (given.data != NULL && view_equal(config_trim(given), effective))) {
        return true;
    }
    if (config_keys[key].status == CONFIG_STATUS_IGNORED) {
        log_warn(TAKEOVER_LOG, "The config %.*s of %s is left out: it would have no effect.",
                 VIEW_PRINT(config->name), owner_of(catalog->arena, config));
        return true;
    }
    struct view shown =
        config_keys[key].type == CONFIG_TYPE_PASSWORD ? VIEW_LITERAL("[hidden]") : effective;
    return TAKEOVER_FAIL("Kafka has the dynamic config %.*s=%.*s for %s, but Ottla reads that key "
                         "only from its properties. Set the same value there.",
                         VIEW_PRINT(config->name), VIEW_PRINT(shown),
                         owner_of(catalog->arena, config));
}

/* `owner` is the resource's name from now on. */
static bool add_config(const struct catalog *catalog, enum config_scope scope,
                       struct config_record config, struct view owner, struct record_list *records)
{
    struct arena *arena = catalog->arena;
    const char *name = text_of(arena, config.name);
    struct view why = VIEW_LITERAL("Ottla has no such key");
    struct config_value value;
    enum config_key key;
    assert(config.value.data != NULL && owner.data != NULL);
    if (strcmp(name, TIMESTAMP_DIFFERENCE) == 0 || strcmp(name, "log." TIMESTAMP_DIFFERENCE) == 0) {
        split_difference(catalog, config, owner, records);
        return true;
    }
    if (strstr(text_of(arena, config.value), "encryptedPassword:") != NULL) {
        return TAKEOVER_FAIL(
            "The dynamic config %s of %s is encrypted with password.encoder.secret. "
            "Move it to the broker's properties, and delete it with kafka-configs.",
            name, owner_of(arena, &config));
    }
    bool is_known = config_key_find(scope, config.name, &key);
    bool is_valid =
        is_known && config_value_parse(key, config.value, arena, &value, &why) == STATUS_OK;
    if (scope == CONFIG_SCOPE_BROKER && is_valid && !setting_is_key(key)) {
        return check_static(catalog, &config, key, value.text, config_text(catalog->config, key));
    }
    if (scope == CONFIG_SCOPE_BROKER && text_starts_with(name, "listener.name.")) {
        struct view listener;
        is_valid = store_key_parse(config.name, &listener, &key);
        if (!is_valid && carried_find_broker_key(name, &key)) {
            return check_static(catalog, &config, key, config_trim(config.value),
                                config_extra(catalog->config, name));
        }
    }
    if (is_valid) {
        config.resource_name = owner;
        record_list_add(records, &config_record_type, 0, &config);
        return true;
    }
    if (carried_may_guard(name)) {
        return TAKEOVER_FAIL("The config %s of %s is invalid: %.*s. It may decide who gets in, or "
                             "how long records stay, so change or delete it with kafka-configs.",
                             name, owner_of(arena, &config), VIEW_PRINT(why));
    }
    log_warn(TAKEOVER_LOG, "The config %s of %s is left out: %.*s.", name, owner_of(arena, &config),
             VIEW_PRINT(why));
    return true;
}

bool settings_add_topic(const struct catalog *catalog, const char *topic,
                        struct record_list *records)
{
    const struct view name = view_text(topic);
    const struct config_record *found;
    for (size_t i = 0; (found = kafka_metadata_topic_config(&catalog->metadata, name, i)) != NULL;
         i++) {
        struct config_record config = *found;
        const char *value = text_of(catalog->arena, config_trim(config.value));
        int64_t bytes;
        if ((view_is(config.name, "remote.storage.enable") ||
             view_is(config.name, "confluent.tier.enable")) &&
            strcasecmp(value, "true") == 0) {
            return TAKEOVER_FAIL("Topic %s uses tiered storage, so its records are not all here.",
                                 topic);
        }
        if (view_is(config.name, "segment.bytes") &&
            text_to_int64(value, 1, MIN_SEGMENT_BYTES - 1, &bytes)) {
            config.name = VIEW_LITERAL("internal.segment.bytes");
        }
        if (!add_config(catalog, CONFIG_SCOPE_TOPIC, config, name, records)) {
            return false;
        }
    }
    if (topic_is_internal(name)) { /* Kafka prunes __share_group_state instead */
        record_list_add(records, &config_record_type, 0,
                        &(struct config_record){CONFIG_RESOURCE_TOPIC, name,
                                                VIEW_LITERAL("cleanup.policy"),
                                                VIEW_LITERAL("compact")});
    }
    return true;
}

/* Kafka rewrites this file every minute. Without it, the present keeps the most records. */
static int64_t last_running_ms(const struct catalog *catalog)
{
    static const char name[] = "recovery-point-offset-checkpoint";
    struct stat info;
    const char *dir = catalog->dirs.items[0].path;
    bool exists = false;
    bool is_known =
        files_look_up(dir, name, &exists) && exists && files_stat(PATH_IN(dir, name), true, &info);
    return is_known ? (int64_t)info.st_mtime * 1000 : clock_wall_ms();
}

static struct view dynamic_value(const struct catalog *catalog, int8_t type, const char *owner,
                                 enum config_key key)
{
    const struct config_record wanted = {type, view_text(owner), view_text(config_keys[key].name)};
    const struct config_record *found = record_table_find(catalog->metadata.configs, &wanted);
    return found != NULL ? found->value : VIEW_NULL;
}

/* The value of a topic key or of one of its synonyms; null if none of them is set. */
static struct view given_value(const struct catalog *catalog, const char *topic,
                               enum config_key key)
{
    const char *owners[] = {text_number(catalog->arena, catalog->kafka_node_id), ""};
    struct view value = dynamic_value(catalog, CONFIG_RESOURCE_TOPIC, topic, key);
    for (int i = 0; i < config_keys[key].synonym_count; i++) {
        enum config_key synonym = (enum config_key)config_keys[key].synonyms[i].key;
        for (size_t k = 0; k < sizeof owners / sizeof *owners && value.data == NULL; k++) {
            value = dynamic_value(catalog, CONFIG_RESOURCE_BROKER, owners[k], synonym);
        }
        if (value.data == NULL &&
            config_origin(catalog->config, synonym) != CONFIG_ORIGIN_DEFAULT) {
            value = config_text(catalog->config, synonym);
        }
    }
    return value;
}

void settings_keep_old_records(const struct catalog *catalog, const struct catalog_topic *topic,
                               struct record_list *records)
{
    struct view policy = given_value(catalog, topic->name, TOPIC_CONFIG_CLEANUP_POLICY);
    if (topic_is_internal(view_text(topic->name)) ||
        given_value(catalog, topic->name, TOPIC_CONFIG_RETENTION_MS).data != NULL ||
        (policy.data != NULL && strstr(text_of(catalog->arena, policy), "delete") == NULL)) {
        return;
    }
    struct topic_settings defaults;
    topic_settings_resolve(catalog->config, NULL, 0, &defaults);
    int64_t expired_ms = last_running_ms(catalog) - RETENTION_SLACK_MS - defaults.retention_ms;
    EACH(partition, topic->partitions) {
        if (partition->log.oldest_segment_ms > 0 && partition->log.oldest_segment_ms < expired_ms) {
            log_warn(TAKEOVER_LOG,
                     "Topic %s gets retention.ms=-1: Kafka kept records that the default retention "
                     "would delete. Check that these are Kafka's properties.",
                     topic->name);
            record_list_add(records, &config_record_type, 0,
                            &(struct config_record){CONFIG_RESOURCE_TOPIC, view_text(topic->name),
                                                    VIEW_LITERAL("retention.ms"),
                                                    VIEW_LITERAL("-1")});
            return;
        }
    }
}

static bool check_property(const struct catalog *catalog, const char *name, struct view value)
{
    enum config_key key;
    bool is_lost = carried_find_broker_key(name, &key) && is_unenforced(key, value);
    if (strcmp(name, "host.name") == 0) { /* before Kafka 3.0, the only address that it binds */
        is_lost = config_origin(catalog->config, CONFIG_LISTENERS) == CONFIG_ORIGIN_DEFAULT &&
                  config_trim(value).length > 0 && !view_is(config_trim(value), "0.0.0.0");
    }
    if (strcmp(name, "confluent.tier.enable") == 0 &&
        view_is_any_case(config_trim(value), "true")) {
        return TAKEOVER_FAIL("With %s, the topics' records are not all here.", name);
    }
    return !is_lost || TAKEOVER_FAIL("%s decides who gets in, and Ottla cannot apply it. Remove "
                                     "the key to run without it.",
                                     name);
}

/* The start names the other keys that have no effect. */
static bool check_properties(const struct catalog *catalog)
{
    const struct config *config = catalog->config;
    const char *revocation = "com.sun.net.ssl.checkRevocation";
    struct view name;
    struct view value;
    bool is_safe = true;
    for (enum config_key key = 0; key < BROKER_CONFIG_COUNT; key++) {
        is_safe &= check_property(catalog, config_keys[key].name, config_text(config, key));
    }
    for (int i = 0; config_extra_at(config, i, &name, &value); i++) {
        is_safe &= check_property(catalog, text_of(catalog->arena, name), value);
    }
    if (view_is_any_case(view_text(java_options_value(config_java_properties(config), revocation)),
                         "true")) {
        return TAKEOVER_FAIL("With -D%s, Kafka rejects revoked certificates, and Ottla cannot. "
                             "Remove the option to run without it.",
                             revocation);
    }
    return is_safe;
}

/* Kafka does not start without a login module, so it had settings that are missing here. */
static bool check_tokens(const struct catalog *catalog, const struct listener *listener)
{
    struct arena *arena = catalog->arena;
    struct view enabled =
        listener_value(catalog->config, listener->name, CONFIG_SASL_ENABLED_MECHANISMS).value;
    struct listener_settings own;
    struct security_failure failure;
    if (listener->protocol < SECURITY_SASL_PLAINTEXT ||
        !text_is_listed(text_upper(arena, text_of(arena, enabled)), "OAUTHBEARER")) {
        return true;
    }
    if (!listener_settings_init(&own, catalog->config, listener->name, SASL_OAUTHBEARER, arena,
                                &failure)) {
        return TAKEOVER_FAIL("%s", failure.text);
    }
    return own.settings.modules != NULL ||
           setting_of(&own.settings, "sasl.oauthbearer.jwks.endpoint.url").value != NULL ||
           setting_of(&own.settings, "sasl.server.callback.handler.class").value != NULL ||
           TAKEOVER_FAIL("Listener %.*s would accept no token: OAUTHBEARER has no login "
                         "module and no sasl.oauthbearer.jwks.endpoint.url. Give the command "
                         "Kafka's JAAS file and variables.",
                         VIEW_PRINT(listener->name));
}

static bool check_listeners(const struct catalog *catalog)
{
    struct listeners listeners;
    struct view why;
    if (listeners_resolve(catalog->config, "localhost", catalog->arena, &listeners, &why) !=
        STATUS_OK) {
        return TAKEOVER_FAIL("%.*s", VIEW_PRINT(why));
    }
    bool is_safe = true;
    EACH(listener, listeners) {
        is_safe &= check_tokens(catalog, listener);
    }
    return is_safe;
}

/* ACLs without an authorizer suggest that these are not Kafka's properties. */
static bool check_acls(const struct catalog *catalog)
{
    struct losses losses = {catalog->arena};
    carried_check_acls(catalog->config, record_table_count(catalog->metadata.security.acls),
                       &losses);
    if (losses.count == 0) {
        return true;
    }
    if (config_origin(catalog->config, CONFIG_AUTHORIZER_CLASS_NAME) == CONFIG_ORIGIN_DEFAULT) {
        return TAKEOVER_FAIL("%.*s Set it as it was for Kafka, or to the empty value to run "
                             "without ACLs.",
                             VIEW_PRINT(losses.items[0]));
    }
    log_warn(TAKEOVER_LOG, "%.*s", VIEW_PRINT(losses.items[0]));
    return true;
}

bool settings_add_others(const struct catalog *catalog, struct record_list *records)
{
    assert(catalog->kafka_node_id >= 0);
    const char *old_id = text_number(catalog->arena, catalog->kafka_node_id);
    const char *new_id = text_number(catalog->arena, config_int(catalog->config, CONFIG_NODE_ID));
    bool is_added = check_properties(catalog);
    is_added &= check_listeners(catalog);
    is_added &= check_acls(catalog);
    for (size_t i = 0; i < record_table_count(catalog->metadata.configs); i++) {
        const struct config_record *config = record_table_at(catalog->metadata.configs, i);
        struct view owner = config->resource_name;
        if (config->resource_type == CONFIG_RESOURCE_BROKER &&
            (owner.length == 0 || view_is(owner, old_id))) {
            owner = owner.length == 0 ? owner : view_text(new_id);
            is_added &= add_config(catalog, CONFIG_SCOPE_BROKER, *config, owner, records);
        } else if (config->resource_type == CONFIG_RESOURCE_GROUP) {
            is_added &= add_config(catalog, CONFIG_SCOPE_GROUP, *config, owner, records);
        } else if (config->resource_type != CONFIG_RESOURCE_TOPIC) {
            log_warn(TAKEOVER_LOG, "The config %.*s of %s is left out: it would have no effect.",
                     VIEW_PRINT(config->name), owner_of(catalog->arena, config));
        }
    }
    return is_added;
}
