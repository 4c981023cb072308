/* Collects and merges the brokers' settings. */
#include "features/backup/defaults.h"

#include <assert.h>

#include "broker/config/value.h"

static int32_t index_of(const struct backup_metadata_setting *items, int32_t count,
                        struct view name)
{
    int32_t index = 0;
    while (index < count && !view_equal(items[index].name, name)) {
        index++;
    }
    return index;
}

/* -1 is no limit. */
static bool is_higher(struct view left, struct view right)
{
    int64_t a;
    int64_t b;
    return config_number_parse(left, &a) && config_number_parse(right, &b) &&
           (uint64_t)a > (uint64_t)b;
}

void defaults_add(struct broker_defaults *defaults, struct backup_metadata_setting setting)
{
    int32_t index = index_of(defaults->items, defaults->count, setting.name);
    if (index == DEFAULTS_MAX) {
        return;
    }
    struct backup_metadata_setting *known = &defaults->items[index];
    bool is_new = index == defaults->count;
    defaults->is_set[index] |= !setting.is_unset && !view_is(setting.value, "-1");
    defaults->is_mixed[index] |= !is_new && !view_equal(known->value, setting.value);
    if (is_new || is_higher(setting.value, known->value)) {
        *known = (struct backup_metadata_setting){arena_copy(defaults->arena, setting.name),
                                                  arena_copy(defaults->arena, setting.value),
                                                  setting.is_cluster_wide, setting.is_unset};
    }
    if (is_new || is_higher(defaults->lowest[index], setting.value)) {
        defaults->lowest[index] = arena_copy(defaults->arena, setting.value);
    }
    defaults->count += is_new;
}

void defaults_add_config(struct broker_defaults *defaults, const struct config *config)
{
    static const enum config_key broker_keys[] = {CONFIG_AUTHORIZER_CLASS_NAME,
                                                  CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND,
                                                  CONFIG_OFFSETS_RETENTION_MINUTES};
    for (size_t i = 0; i < sizeof broker_keys / sizeof *broker_keys; i++) {
        struct view value = config_text(config, broker_keys[i]);
        defaults_add(defaults, (struct backup_metadata_setting){
                                   view_text(config_keys[broker_keys[i]].name),
                                   value.length > 0 ? config_trim(value) : VIEW_EMPTY});
    }
    for (enum config_key key = 0; key < CONFIG_KEY_COUNT; key++) {
        struct view value;
        enum config_source source;
        if (config_keys[key].scope == CONFIG_SCOPE_TOPIC && carried_default(key) &&
            topic_config_effective(config, NULL, 0, key, defaults->arena, &value, &source) ==
                STATUS_OK &&
            value.data != NULL) {
            defaults_add(defaults,
                         (struct backup_metadata_setting){view_text(config_keys[key].name), value,
                                                          source == CONFIG_SOURCE_DYNAMIC_DEFAULT,
                                                          source == CONFIG_SOURCE_DEFAULT});
        }
    }
    assert(defaults->count < DEFAULTS_MAX);
}

void defaults_apply_cluster_wide(struct broker_defaults *defaults, const struct config *config)
{
    struct broker_defaults next = {defaults->arena};
    defaults_add_config(&next, config);
    for (int32_t i = 0; i < next.count; i++) {
        int32_t index = index_of(defaults->items, defaults->count, next.items[i].name);
        if (next.items[i].is_cluster_wide && index < defaults->count) {
            defaults->items[index] = next.items[i];
            defaults->lowest[index] = next.items[i].value;
            defaults->is_mixed[index] = false;
            defaults->is_set[index] = true;
        }
    }
}

struct view defaults_lowest(const struct broker_defaults *defaults, struct view name)
{
    int32_t index = index_of(defaults->items, defaults->count, name);
    return index < defaults->count ? defaults->lowest[index] : VIEW_NULL;
}

bool defaults_has_set_limit(const struct broker_defaults *defaults, struct view name)
{
    int32_t index = index_of(defaults->items, defaults->count, name);
    return index < defaults->count && defaults->is_set[index];
}

bool defaults_reach(const struct broker_defaults *defaults,
                    const struct backup_metadata_setting *setting)
{
    struct view lowest = defaults_lowest(defaults, setting->name);
    return lowest.data != NULL &&
           (view_equal(lowest, setting->value) || is_higher(lowest, setting->value));
}

struct view defaults_find(const struct backup_metadata_setting *items, int32_t count,
                          enum config_key key)
{
    int32_t index = index_of(items, count, view_text(config_keys[key].name));
    return index < count ? items[index].value : VIEW_NULL;
}

bool defaults_differ(const struct broker_defaults *defaults,
                     const struct backup_metadata_setting *setting)
{
    int32_t index = index_of(defaults->items, defaults->count, setting->name);
    return index == defaults->count || defaults->is_mixed[index] ||
           !view_equal(defaults->items[index].value, setting->value);
}
