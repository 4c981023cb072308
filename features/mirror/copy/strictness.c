/* The rules read values as DescribeConfigs shows them, so they hold for any source. */
#include "features/mirror/copy/strictness.h"

#include <string.h>
#include <strings.h>

static const char *or_empty(const char *value)
{
    return value != NULL ? value : "";
}

static const char *list_of(struct arena *arena, const struct resource_config *broker,
                           const char *key)
{
    return text_upper(arena, or_empty(admin_config_value(broker, key)));
}

bool strictness_has_plaintext(struct arena *arena, const struct resource_config *broker)
{
    const char *protocols = list_of(arena, broker, "listener.security.protocol.map");
    const char *controllers = list_of(arena, broker, "controller.listener.names");
    const char *advertised = list_of(arena, broker, "advertised.listeners");
    const struct admin_config *bound = ARRAY_FIND(broker->entries, "listeners");
    bool is_bound = bound != NULL && bound->value != NULL &&
                    (bound->source != ADMIN_SOURCE_DEFAULT || advertised[0] == '\0');
    struct strings listeners =
        text_split(arena, is_bound ? text_upper(arena, bound->value) : advertised, ',');
    bool has_plaintext = listeners.count == 0;
    EACH(listener, listeners) {
        const char *name = text_format(arena, "%.*s", (int)strcspn(*listener, ":"), *listener);
        has_plaintext |= !text_is_listed(controllers, name) &&
                         (text_is_listed(protocols, text_format(arena, "%s:PLAINTEXT", name)) ||
                          (strcmp(name, "PLAINTEXT") == 0 && !strstr(protocols, "PLAINTEXT:")));
    }
    return has_plaintext;
}

/* A negative limit is none. False if the value is no number. */
static bool read_limit(const char *value, double unit, double *limit)
{
    int64_t number;
    if (value == NULL || !text_to_int64(value, INT64_MIN, INT64_MAX, &number)) {
        return false;
    }
    *limit = number < 0 ? (double)INT64_MAX : (double)number * unit;
    return true;
}

static bool read_retention_ms(const struct resource_config *broker, double *ms)
{
    return read_limit(admin_config_value(broker, "log.retention.ms"), 1, ms) ||
           read_limit(admin_config_value(broker, "log.retention.minutes"), 60e3, ms) ||
           read_limit(admin_config_value(broker, "log.retention.hours"), 3600e3, ms);
}

static bool is_subset(struct arena *arena, const char *part, const char *whole, char separator)
{
    struct strings items = text_split(arena, part, separator);
    bool is_in = true;
    EACH(item, items) {
        is_in &= strings_contain(text_split(arena, whole, separator), *item);
    }
    return is_in;
}

bool strictness_is_kept(struct arena *arena, const struct resource_config *theirs,
                        const struct resource_config *ours, const struct admin_config *entry,
                        const char *here, struct strings copied)
{
    const char *name = entry->name;
    const char *value = or_empty(entry->value);
    double source;
    double own;
    here = or_empty(here);
    if (text_starts_with(name, "log.retention.") && !text_ends_with(name, ".bytes")) {
        return strings_contain(copied, "log.retention.ms") ||
               (read_retention_ms(theirs, &source) && read_retention_ms(ours, &own) &&
                own >= source);
    }
    if (strstr(name, "retention") != NULL) {
        return read_limit(value, 1, &source) && read_limit(here, 1, &own) && own >= source;
    }
    if (strcmp(name, "authorizer.class.name") == 0) {
        return here[0] != '\0';
    }
    if (strcmp(name, "super.users") == 0) {
        return list_of(arena, theirs, "authorizer.class.name")[0] == '\0' ||
               is_subset(arena, here, value, ';');
    }
    if (text_ends_with(name, "sasl.enabled.mechanisms")) {
        return is_subset(arena, text_upper(arena, here), text_upper(arena, value), ',');
    }
    if (text_ends_with(name, "ssl.client.auth")) {
        return strcasecmp(here, "required") == 0 || strcasecmp(value, "required") != 0;
    }
    return (strstr(name, "allow.") != NULL || strcmp(name, "log.cleaner.enable") == 0) &&
           strcasecmp(here, "false") == 0;
}
