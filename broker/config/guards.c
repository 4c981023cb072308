/* The list of retention groups is split on demand, so that topics without one store nothing. */
#include "broker/config/guards.h"

#include "broker/config/value.h"

bool guard_is_key(enum config_key key)
{
    return key == CONFIG_OTTLA_DELETION_PROTECTION_ENABLE ||
           key == TOPIC_CONFIG_OTTLA_DELETION_PROTECTION_ENABLE ||
           key == TOPIC_CONFIG_OTTLA_READ_ONLY || key == TOPIC_CONFIG_OTTLA_RETENTION_GROUPS ||
           key == TOPIC_CONFIG_OTTLA_RESTORE_PAUSE;
}

struct retention_groups guard_retention_groups(const struct topic_override *overrides,
                                               uint32_t count)
{
    const struct topic_override *override =
        topic_override_find(overrides, count, TOPIC_CONFIG_OTTLA_RETENTION_GROUPS);
    struct retention_groups groups = {override != NULL ? override->value : VIEW_EMPTY};
    for (size_t start = 0, end = 0; start < groups.text.length; start = ++end) {
        while (end < groups.text.length && groups.text.data[end] != ',') {
            end++;
        }
        struct view id = config_trim(view_slice(groups.text, start, end - start));
        if (id.length > 0 && groups.count == RETENTION_MAX_GROUPS) {
            groups.has_more = true;
        } else if (id.length > 0) {
            groups.ids[groups.count++] = id;
        }
    }
    return groups;
}
