/* Group configs in a record table. */
#include "broker/metadata/group_config_table.h"

#include <assert.h>

#include "broker/config/group_keys.h"
#include "broker/config/value.h"

enum { PARSE_ARENA_BYTES = 4 << 20 };

static int compare_configs(const void *record, const void *other)
{
    const struct config_record *a = record;
    const struct config_record *b = other;
    int order = view_compare(a->resource_name, b->resource_name);
    return order != 0 ? order : view_compare(a->name, b->name);
}

static const struct record_order config_order = {&config_record_type, compare_configs};

enum status group_config_table_apply(struct record_table **table,
                                     const struct config_record *record)
{
    enum config_key key = CONFIG_KEY_COUNT;
    if (!config_key_find(CONFIG_SCOPE_GROUP, record->name, &key)) {
        return STATUS_INVALID;
    }
    if (record->value.data == NULL) {
        record_table_remove(table, record);
        return STATUS_OK;
    }
    struct config_record parsed = *record;
    struct view why = VIEW_NULL;
    struct arena arena;
    arena_init(&arena, PARSE_ARENA_BYTES);
    bool is_valid = group_value_parse(key, record->value, &arena, &parsed.value, &why) == STATUS_OK;
    if (is_valid) {
        record_table_put(table, &config_order, &parsed);
    }
    arena_free(&arena);
    return is_valid ? STATUS_OK : STATUS_INVALID;
}

struct view group_config_table_find(const struct record_table *table, struct view group,
                                    enum config_key key)
{
    assert(config_keys[key].scope == CONFIG_SCOPE_GROUP);
    if (record_table_count(table) == 0 || group.length == 0) {
        return VIEW_NULL;
    }
    const struct config_record wanted = {.resource_name = group,
                                         .name = view_text(config_keys[key].name)};
    const struct config_record *found = record_table_find(table, &wanted);
    return found != NULL ? found->value : VIEW_NULL;
}

static struct view group_at(const struct record_table *table, size_t index)
{
    const struct config_record *record = record_table_at(table, index);
    return record->resource_name;
}

bool group_config_table_next(const struct record_table *table, size_t *cursor, struct view *group)
{
    size_t count = record_table_count(table);
    if (*cursor >= count) {
        return false;
    }
    *group = group_at(table, *cursor);
    while (*cursor < count && view_equal(group_at(table, *cursor), *group)) {
        ++*cursor;
    }
    return true;
}
