/* Whether a node is cordoned. Owns nothing. */
#include "broker/config/cordon.h"

#include <assert.h>
#include <string.h>

#include "broker/config/syntax/dir_path.h"
#include "broker/config/value.h"

static bool is_named(const struct view *list, uint32_t count, struct view item)
{
    for (uint32_t i = 0; i < count; i++) {
        if (dir_path_matches(item, list[i])) {
            return true;
        }
    }
    return false;
}

/* Takes the first item off a list. */
static struct view next_item(struct view *list)
{
    assert(list->length > 0);
    const uint8_t *comma = memchr(list->data, ',', list->length);
    size_t length = comma == NULL ? list->length : (size_t)(comma - list->data);
    struct view item = config_trim(view_slice(*list, 0, length));
    length += comma != NULL ? 1 : 0;
    *list = view_slice(*list, length, list->length - length);
    return item;
}

bool cordon_covers(struct view text, struct view directory)
{
    while (text.length > 0) {
        struct view item = next_item(&text);
        if (view_is(item, "*") || dir_path_matches(item, directory)) {
            return true;
        }
    }
    return false;
}

bool cordon_is_subset(struct view text, struct view current)
{
    bool is_subset = !view_is(config_trim(current), "*");
    while (text.length > 0 && is_subset) {
        is_subset = cordon_covers(current, next_item(&text));
    }
    return is_subset;
}

bool cordon_is_configured(const struct config *config)
{
    uint32_t count = 0;
    const struct view *own = config_data_directories(config, &count);
    bool covers_all = true;
    for (uint32_t i = 0; i < count && covers_all; i++) {
        covers_all = cordon_covers(config_text(config, CONFIG_CORDONED_LOG_DIRS), own[i]);
    }
    return covers_all;
}

/* What is wrong with a list of directories; the null view when nothing is. */
static struct view fault_of(const struct config *config, const struct view *items, uint32_t count,
                            struct arena *arena)
{
    uint32_t own_count = 0;
    const struct view *own = config_data_directories(config, &own_count);
    assert(own_count > 0);
    for (uint32_t i = 0; i < count; i++) {
        if (!is_named(own, own_count, items[i])) {
            return arena_format(arena, "All entries in cordoned.log.dirs must be present in "
                                       "log.dirs or log.dir. Missing entries : %.*s",
                                VIEW_PRINT(items[i]));
        }
    }
    return VIEW_NULL;
}

enum status cordon_check(const struct config *config, struct view text, struct arena *arena,
                         struct view *why)
{
    struct view *items = NULL;
    uint32_t count = 0;
    assert(why != NULL);
    enum status status = config_list_split(text, arena, &items, &count);
    if (status != STATUS_OK) {
        return status;
    }
    *why = VIEW_NULL;
    if (!is_named(items, count, VIEW_LITERAL("*"))) {
        *why = fault_of(config, items, count, arena);
    } else if (count > 1) {
        *why = VIEW_LITERAL("When cordoned.log.dirs is set to *, it must not contain other "
                            "values");
    }
    return why->data == NULL ? STATUS_OK : STATUS_INVALID;
}

bool cordon_covers_all(struct view text, int32_t directory_count)
{
    int32_t distinct = 0;
    while (text.length > 0) {
        struct view item = next_item(&text);
        bool is_new = item.length > 0 && !cordon_covers(text, item);
        if (view_is(item, "*") || (is_new && ++distinct >= directory_count)) {
            return true;
        }
    }
    return false;
}
