/* An id has one spelling, because list operations compare texts. */
#include "broker/config/leader_keys.h"

#include "base/view_split.h"

bool leader_is_key(enum config_key key)
{
    return key == CONFIG_OTTLA_LEADER_RACKS || key == TOPIC_CONFIG_OTTLA_LEADER_RACKS ||
           key == CONFIG_OTTLA_LEADER_DEMOTED_BROKERS;
}

static bool is_id(struct view text)
{
    int64_t id;
    return view_is(text, "0") ||
           (config_number_parse(text, &id) && text.data[0] > '0' && id <= INT32_MAX);
}

const char *leader_key_fault(enum config_key key, struct view list)
{
    if (list.length > LEADER_LIST_MAX_BYTES) {
        return "may have at most 2048 bytes";
    }
    while (list.length > 0) {
        struct view item = view_take_field(&list, ',');
        if (item.length == 0) {
            return "has an empty item";
        }
        if (key == CONFIG_OTTLA_LEADER_DEMOTED_BROKERS && !is_id(item)) {
            return "must be a list of broker ids, such as 2,5";
        }
    }
    return NULL;
}
