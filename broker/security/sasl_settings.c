/* The JAAS file is read again for each mechanism, which happens only at the start. */
#include "broker/security/sasl_settings.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "broker/config/listener_keys.h"
#include "broker/config/process_settings.h"
#include "broker/config/value.h"
#include "io/config_file.h"
#include "security/jaas.h"

#define JAAS_KEY (config_keys[CONFIG_SASL_JAAS_CONFIG].name)

static const char *text_of(struct arena *arena, struct view text)
{
    return (const char *)arena_copy(arena, text).data;
}

static struct view lower_case(struct arena *arena, struct view text)
{
    uint8_t *copy = arena_require(arena, text.length + 1, 1);
    for (size_t i = 0; i < text.length; i++) {
        copy[i] = (uint8_t)tolower(text.data[i]);
    }
    return (struct view){copy, text.length};
}

/* "sasl_ssl.scram-sha-256" */
static struct view own_prefix(const struct listener_settings *own)
{
    return lower_case(own->arena, arena_format(own->arena, "%.*s.%s", VIEW_PRINT(own->listener),
                                               sasl_mechanism_name(own->mechanism)));
}

static struct sasl_setting find(const struct sasl_settings *settings, const char *name)
{
    const struct listener_settings *own = (const struct listener_settings *)settings;
    enum config_key key;
    if (!config_key_find(CONFIG_SCOPE_BROKER, view_text(name), &key)) {
        return (struct sasl_setting){name, NULL};
    }
    struct listener_value found = listener_value(own->config, own_prefix(own), key);
    found = found.is_own ? found : listener_value(own->config, own->listener, key);
    bool is_set = found.is_own || config_origin(own->config, key) != CONFIG_ORIGIN_DEFAULT;
    return (struct sasl_setting){text_of(own->arena, found.name),
                                 is_set ? text_of(own->arena, found.value) : NULL};
}

bool listener_settings_is_own(const struct listener_settings *settings, const char *name,
                              const char *key)
{
    assert(strlen(name) >= strlen(key));
    return strlen(name) > strlen(LISTENER_KEY_PREFIX) + settings->listener.length + 1 + strlen(key);
}

/* Such a text would otherwise become a password. */
static bool has_unresolved_reference(const struct listener_settings *own, const char *text)
{
    uint32_t count = 0;
    const struct view *providers = config_list(own->config, CONFIG_CONFIG_PROVIDERS, &count);
    bool found = false;
    for (uint32_t i = 0; i < count; i++) {
        struct view start = arena_format(own->arena, "${%.*s:", VIEW_PRINT(providers[i]));
        found |= strstr(text, (const char *)start.data) != NULL;
    }
    return found;
}

/* Such a name is left by an escape of a properties file, as in "a"\nuser_b="c". */
static void use_modules(struct listener_settings *own, const struct jaas_entry *modules,
                        const char *source)
{
    assert(source != NULL);
    own->settings.modules = modules;
    own->settings.jaas = jaas_find(modules, own->mechanism);
    own->settings.jaas_source = source;
}

static bool use_value(struct listener_settings *own, struct sasl_setting value,
                      struct security_failure *failure)
{
    const struct jaas_entry *entries;
    assert(value.value != NULL);
    if (has_unresolved_reference(own, value.value)) {
        return security_fail(failure, "%s: a config provider cannot resolve its reference",
                             value.name);
    }
    if (!jaas_parse_value(view_text(value.value), own->arena, &entries, failure)) {
        return security_fail(failure, "%s: %s", value.name, failure->text);
    }
    use_modules(own, entries, value.name);
    return true;
}

static bool use_file(struct listener_settings *own, const char *path,
                     struct security_failure *failure)
{
    const struct java_property *properties = config_java_properties(own->config);
    const struct jaas_entry *entries;
    struct view text;
    struct view why;
    if (config_file_read(path, own->arena, &text, &why) != STATUS_OK) {
        const struct java_property *given = java_options_find(properties, JAVA_JAAS_FILE);
        return security_fail(failure, "%s in %s: %.*s", JAVA_JAAS_FILE,
                             given != NULL ? given->variable : "the home directory",
                             VIEW_PRINT(why));
    }
    if (!jaas_parse_file(text, own->arena, &entries, failure)) {
        return security_fail(failure, "the JAAS file %s: %s", path, failure->text);
    }
    struct view listener = lower_case(own->arena, own->listener);
    struct view own_section = arena_format(own->arena, "%.*s.KafkaServer", VIEW_PRINT(listener));
    const char *section = "KafkaServer";
    for (const struct jaas_entry *entry = entries; entry != NULL; entry = entry->next) {
        section = view_is(own_section, entry->section) ? entry->section : section;
    }
    use_modules(own, jaas_section(entries, section, properties, own->arena),
                (const char *)arena_format(own->arena, "the section %s of %s", section, path).data);
    return true;
}

bool listener_settings_init(struct listener_settings *made, const struct config *config,
                            struct view listener, enum sasl_mechanism mechanism,
                            struct arena *arena, struct security_failure *failure)
{
    *made = (struct listener_settings){{.find = find}, config, listener, mechanism, arena};
    made->settings.jaas_source = (const char *)arena_format(arena, LISTENER_KEY_PREFIX "%.*s.%s",
                                                            VIEW_PRINT(own_prefix(made)), JAAS_KEY)
                                     .data;
    struct sasl_setting value = find(&made->settings, JAAS_KEY);
    const char *path = java_options_jaas_file(config_java_properties(config), arena);
    bool has_value = value.value != NULL && value.value[0] != '\0';
    if (has_value && listener_settings_is_own(made, value.name, JAAS_KEY)) {
        return use_value(made, value, failure);
    }
    if (path != NULL && !use_file(made, path, failure)) {
        return false;
    }
    if (made->settings.jaas != NULL || !has_value) {
        return true;
    }
    /* Kafka ignores this key, so it replaces the file only if it has the right module. */
    struct sasl_settings of_file = made->settings;
    bool is_valid = use_value(made, value, failure);
    if (of_file.modules != NULL && (!is_valid || made->settings.jaas == NULL)) {
        made->settings = of_file;
        return true;
    }
    return is_valid;
}
