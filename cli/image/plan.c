/* Texts and derived settings of a plan. Its arena needs no limit of its own: the environment, the
 * configuration and the mount table bound it. */
#include "cli/image/plan.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

const char *plan_text(struct plan *plan, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    int length = vsnprintf(NULL, 0, format, list);
    va_end(list);
    assert(length >= 0);
    char *text = arena_take(&plan->arena, (size_t)length + 1, 1);
    assert(text != NULL);
    va_start(list, format);
    vsnprintf(text, (size_t)length + 1, format, list);
    va_end(list);
    return text;
}

void plan_set(struct plan *plan, enum config_key key, const char *value)
{
    assert(key < BROKER_CONFIG_COUNT && value != NULL);
    assert(plan->setting_count < PLAN_SETTINGS_MAX);
    plan->settings[plan->setting_count++] = plan_text(plan, "%s=%s", config_keys[key].name, value);
}

void plan_consume(struct plan *plan, const char *name)
{
    assert(plan->setting_count < PLAN_SETTINGS_MAX);
    plan->settings[plan->setting_count++] = plan_text(plan, "%s=", name);
}

bool plan_is_given(const struct config *config, enum config_key key)
{
    return config_origin(config, key) != CONFIG_ORIGIN_DEFAULT &&
           config_text(config, key).length > 0;
}
