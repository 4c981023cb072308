/* Kafka trims values and list items, and so does this file. */
#include "security/setting.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/memory.h"
#include "security/jaas.h"

#define KAFKA_PACKAGE "org.apache.kafka.common.security."
#define MAX_NUMBER ((int64_t)INT32_MAX * 1000)

static struct sasl_setting without_empty(struct sasl_setting setting)
{
    assert(setting.name != NULL);
    setting.value = setting.value != NULL && setting.value[0] != '\0' ? setting.value : NULL;
    return setting;
}

struct sasl_setting setting_of(const struct sasl_settings *settings, const char *key)
{
    return without_empty(settings->find(settings, key));
}

struct sasl_setting setting_of_option(const struct sasl_settings *settings, const char *option)
{
    return without_empty((struct sasl_setting){option, jaas_option(settings->jaas, option)});
}

bool setting_number(struct sasl_setting setting, int64_t min, int64_t *number,
                    struct security_failure *failure)
{
    assert(*number >= min);
    if (setting.value == NULL) {
        return true;
    }
    char *end;
    *number = strtoll(setting.value, &end, 10);
    return (*end == '\0' && *number >= min && *number <= MAX_NUMBER) ||
           security_fail(failure, "%s: '%s' is not a whole number from %" PRId64 " to %" PRId64,
                         setting.name, setting.value, min, MAX_NUMBER);
}

bool setting_is_true(struct sasl_setting setting)
{
    return setting.value != NULL && strcasecmp(setting.value, "true") == 0;
}

bool setting_is_kafka_class(struct sasl_setting setting, const char *class_name)
{
    return setting.value != NULL &&
           strncmp(setting.value, KAFKA_PACKAGE, strlen(KAFKA_PACKAGE)) == 0 &&
           strcmp(strrchr(setting.value, '.') + 1, class_name) == 0;
}

char *setting_copy(struct sasl_setting setting, const char *fallback)
{
    const char *text = setting.value != NULL ? setting.value : fallback;
    return text != NULL ? memory_copy_text(text) : NULL;
}

bool setting_take_item(struct view *list, char separator, struct view *item)
{
    size_t start = 0;
    while (start < list->length &&
           (list->data[start] == (uint8_t)separator || isspace(list->data[start]))) {
        start++;
    }
    if (start == list->length) {
        return false;
    }
    const uint8_t *mark = memchr(list->data + start, separator, list->length - start);
    size_t end = mark != NULL ? (size_t)(mark - list->data) : list->length;
    *item = view_slice(*list, start, end - start);
    *list = view_slice(*list, end, list->length - end);
    while (isspace(item->data[item->length - 1])) {
        item->length--;
    }
    assert(item->length > 0);
    return true;
}

bool setting_take_pair(struct view *list, struct view *name, struct view *value)
{
    struct view item;
    if (!setting_take_item(list, ',', &item)) {
        return false;
    }
    const uint8_t *sign = memchr(item.data, '=', item.length);
    *name = item;
    *value = VIEW_EMPTY;
    if (sign != NULL && sign > item.data) {
        struct view left = {item.data, (size_t)(sign - item.data)};
        struct view right = {sign + 1, item.length - left.length - 1};
        if (!setting_take_item(&left, ',', name) || !setting_take_item(&right, ',', value)) {
            *value = VIEW_EMPTY;
        }
    }
    return true;
}

bool setting_check_pairs(struct sasl_setting setting, struct security_failure *failure)
{
    struct view rest = view_text(setting.value);
    struct view name;
    struct view value;
    while (setting_take_pair(&rest, &name, &value)) {
        if (value.length == 0) {
            return security_fail(failure, "%s takes name=value pairs with commas between them",
                                 setting.name);
        }
    }
    return true;
}
