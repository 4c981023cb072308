/* Texts and derived settings of a plan. Its arena needs no limit of its own: the environment, the
 * configuration and the mount table bound it. */
#include "cli/container/plan.h"

#include <assert.h>
#include <string.h>

void plan_set(struct plan *plan, enum config_key key, const char *value)
{
    assert(key < BROKER_CONFIG_COUNT && value != NULL);
    plan_set_named(plan, config_keys[key].name, value);
}

void plan_set_named(struct plan *plan, const char *name, const char *value)
{
    const char *setting = plan_text(plan, "%s=%s", name, value);
    int at = 0;
    while (at < plan->setting_count &&
           strncmp(plan->settings[at], setting, strlen(name) + 1) != 0) {
        at++;
    }
    assert(at < PLAN_SETTINGS_MAX);
    plan->settings[at] = setting;
    plan->setting_count += at == plan->setting_count;
}

void plan_add_user(struct plan *plan, const char *credential)
{
    size_t count = (size_t)plan->user_count;
    for (size_t i = 0; i < count; i++) {
        if (strcmp(plan->users[i], credential) == 0) {
            return;
        }
    }
    if ((count & (count - 1)) == 0) { /* the capacity is a power of two */
        const char **users = arena_require(&plan->arena, count > 0 ? 2 * count : 1, sizeof *users);
        for (size_t i = 0; i < count; i++) {
            users[i] = plan->users[i];
        }
        plan->users = users;
    }
    plan->users[plan->user_count++] = credential;
}

void plan_consume(struct plan *plan, const char *name)
{
    plan_set_named(plan, name, "");
}

bool plan_is_given(const struct config *config, enum config_key key)
{
    return config_origin(config, key) != CONFIG_ORIGIN_DEFAULT &&
           config_text(config, key).length > 0;
}
