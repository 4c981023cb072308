/* A request describes the entities of one kind. */
#include "client/admin/quota_list.h"

#include <string.h>

const char *const quota_entity_types[QUOTA_ENTITY_TYPES][2] = {
    {"user", "user"}, {"client_id", "client-id"}, {"ip", "ip"}};

bool admin_list_quotas(struct client *client, struct arena *arena, struct quotas *all)
{
    struct quota_component parts[] = {{"user"}, {"client-id"}, {"ip"}};
    const struct quota_entity filters[] = {{parts, 1}, {parts + 1, 1}, {parts + 2, 1}, {parts, 2}};
    *all = (struct quotas){0};
    EACH_OF(filter, filters, (int)(sizeof filters / sizeof *filters)) {
        struct quotas found;
        if (!admin_describe_quotas(client, arena, *filter, &found)) {
            return false;
        }
        EACH(quota, found) {
            *ARRAY_PUSH(arena, *all) = *quota;
        }
    }
    return true;
}

static int type_of(const struct quota_component *part)
{
    int type = 0;
    while (type < QUOTA_ENTITY_TYPES - 1 && strcmp(part->type, quota_entity_types[type][1]) != 0) {
        type++;
    }
    return type;
}

const char *quota_sort_key(struct arena *arena, const struct quota *quota)
{
    const char *key = text_number(arena, quota->entity.count == 1 ? type_of(quota->entity.items)
                                                                  : QUOTA_ENTITY_TYPES);
    EACH(part, quota->entity) {
        key = text_format(arena, "%s\t%s", key, part->name);
    }
    return key;
}

json_t *quota_json(const struct quota *quota)
{
    json_t *out = json_object();
    json_t *values = json_object();
    EACH(part, quota->entity) {
        json_object_set_new(out, quota_entity_types[type_of(part)][0], json_of_string(part->name));
    }
    EACH(value, quota->values) {
        json_object_set_new(values, value->key, json_real(value->value));
    }
    json_object_set_new(out, "values", values);
    return out;
}
