/* Looks up a group's configuration. */
#include "broker/metadata/group_config.h"

#include <stdlib.h>

struct view group_config_text(const struct cluster_image *cluster, const struct config *config,
                              struct view group, enum config_key key)
{
    (void)cluster;
    (void)group;
    const struct config_key_info *info = &config_keys[key];
    if (info->scope == CONFIG_SCOPE_BROKER) {
        return config_text(config, key);
    }
    if (info->synonym_count > 0) {
        return config_text(config, (enum config_key)info->synonyms[0].key);
    }
    return view_text(info->default_text);
}

int64_t group_config_number(const struct cluster_image *cluster, const struct config *config,
                            struct view group, enum config_key key)
{
    return strtoll((const char *)group_config_text(cluster, config, group, key).data, NULL, 10);
}

bool group_config_bool(const struct cluster_image *cluster, const struct config *config,
                       struct view group, enum config_key key)
{
    return view_is(group_config_text(cluster, config, group, key), "true");
}
