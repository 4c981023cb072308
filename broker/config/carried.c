/* Compares the effective settings of a source with this cluster's defaults. */
#include "broker/config/carried.h"

#include <assert.h>
#include <string.h>

#include "broker/config/listener_keys.h"
#include "broker/config/value.h"

bool carried_key(enum config_key key)
{
    assert(config_keys[key].scope == CONFIG_SCOPE_TOPIC);
    return config_keys[key].in_mirror == FATE_CARRIED;
}

bool carried_default(enum config_key key)
{
    return carried_key(key) && key != TOPIC_CONFIG_WRITE_CACHING;
}

enum carried carried_topic_config(const struct config *target, struct view name, struct view value,
                                  bool is_override, struct arena *arena,
                                  struct topic_override *override)
{
    struct view text;
    enum config_source source;
    enum config_key key;
    if (!config_key_find(CONFIG_SCOPE_TOPIC, name, &key) || !carried_key(key) ||
        value.data == NULL) {
        return is_override ? CARRIED_NEVER : CARRIED_BY_DEFAULT;
    }
    if (!is_override && !carried_default(key)) {
        return CARRIED_BY_DEFAULT;
    }
    if (topic_override_check(name, value, arena, override, &text) != STATUS_OK ||
        topic_config_effective(target, NULL, 0, key, arena, &text, &source) != STATUS_OK) {
        return CARRIED_INVALID;
    }
    assert(override->key == key);
    if (!is_override && view_equal(text, override->value)) {
        return CARRIED_BY_DEFAULT;
    }
    bool is_accepted = !topic_override_is_legacy(*override) ||
                       config_bool(target, CONFIG_OTTLA_LEGACY_VERSIONS_ENABLE);
    return is_accepted ? CARRIED_AS_OVERRIDE : CARRIED_INVALID;
}

bool carried_guards_records(enum config_key key)
{
    const char *name = config_keys[key].name;
    return strstr(name, "retention") != NULL || strstr(name, "cleanup") != NULL ||
           key == CONFIG_LOG_CLEANER_ENABLE;
}

bool carried_may_guard(const char *name)
{
    static const char *const words[] = {"retention", "cleanup",  "ssl.",   "sasl.",
                                        "auth",      "acl.",     "super.", "principal",
                                        "security",  "listeners"};
    bool has_word = false;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        has_word |= strstr(name, words[i]) != NULL;
    }
    return has_word;
}

bool carried_find_broker_key(const char *name, enum config_key *key)
{
    if (!view_starts_with(view_text(name), VIEW_LITERAL(LISTENER_KEY_PREFIX))) {
        return config_key_find(CONFIG_SCOPE_BROKER, view_text(name), key);
    }
    for (const char *dot = strchr(name + strlen(LISTENER_KEY_PREFIX), '.'); dot != NULL;
         dot = strchr(dot + 1, '.')) {
        if (config_key_find(CONFIG_SCOPE_BROKER, view_text(dot + 1), key)) {
            return true;
        }
    }
    return false;
}

bool carried_acls_are_enforced(const struct config *config)
{
    return config_trim(config_text(config, CONFIG_AUTHORIZER_CLASS_NAME)).length > 0;
}

void carried_check_acls(const struct config *target, size_t acl_count, struct losses *losses)
{
    if (acl_count > 0 && !carried_acls_are_enforced(target)) {
        losses_add(losses,
                   "Access control: the source has ACLs, but authorizer.class.name is not set "
                   "here, so every client may read and write every topic.");
    }
}
