/* Looks up a group's configuration: one binary search, and a scan of the few dynamic broker
 * settings for keys that can have one. */
#include "broker/metadata/group_config.h"

#include <assert.h>

#include "broker/config/group_keys.h"
#include "broker/config/value.h"
#include "broker/metadata/group_config_table.h"

/* The dynamic value for this broker, else the cluster-wide one, else the static one. */
static struct view broker_text(const struct cluster_image *cluster, const struct config *config,
                               enum config_key key)
{
    struct view text = config_text(config, key);
    if (cluster == NULL || config_keys[key].update == CONFIG_UPDATE_RESTART) {
        return text;
    }
    for (int i = 0; i < cluster->setting_count; i++) {
        const struct cluster_setting *setting = &cluster->settings[i];
        int64_t id = -1;
        if (setting->key != key) {
            continue;
        }
        if (!config_number_parse(setting->broker, &id)) {
            text = setting->value;
        } else if (id == config_int(config, CONFIG_NODE_ID)) {
            return setting->value;
        }
    }
    return text;
}

static struct view own_text(const struct cluster_image *cluster, struct view group,
                            enum config_key key)
{
    return cluster != NULL && config_keys[key].scope == CONFIG_SCOPE_GROUP
               ? group_config_table_find(cluster->group_configs, group, key)
               : VIEW_NULL;
}

static struct view inherited_text(const struct cluster_image *cluster, const struct config *config,
                                  enum config_key key)
{
    const struct config_key_info *info = &config_keys[key];
    if (info->scope == CONFIG_SCOPE_BROKER) {
        return broker_text(cluster, config, key);
    }
    assert(info->scope == CONFIG_SCOPE_GROUP);
    return info->synonym_count > 0
               ? broker_text(cluster, config, (enum config_key)info->synonyms[0].key)
               : view_text(info->default_text);
}

struct view group_config_text(const struct cluster_image *cluster, const struct config *config,
                              struct view group, enum config_key key)
{
    struct view own = own_text(cluster, group, key);
    return own.data != NULL ? own : inherited_text(cluster, config, key);
}

int64_t group_config_number(const struct cluster_image *cluster, const struct config *config,
                            struct view group, enum config_key key)
{
    assert(config_keys[key].type == CONFIG_TYPE_INT || config_keys[key].type == CONFIG_TYPE_LONG);
    int64_t number = 0;
    if (!config_number_parse(own_text(cluster, group, key), &number)) {
        (void)config_number_parse(inherited_text(cluster, config, key), &number);
        return number;
    }
    /* The bounds may have changed since the value was set, or differ from the controller's. */
    struct group_bounds bounds = group_key_bounds(config, key);
    number = number < bounds.min ? bounds.min : number;
    return number > bounds.max ? bounds.max : number;
}

bool group_config_bool(const struct cluster_image *cluster, const struct config *config,
                       struct view group, enum config_key key)
{
    assert(config_keys[key].type == CONFIG_TYPE_BOOLEAN);
    return view_is(group_config_text(cluster, config, group, key), "true");
}
