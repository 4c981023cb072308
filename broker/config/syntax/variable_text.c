/* A few values stay literal: they name stored data, or reach no properties file. */
#include "broker/config/syntax/variable_text.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/properties.h"
#include "io/config_file.h"
#include "security/setting.h"

static bool ends_with(struct view key, const char *suffix)
{
    size_t length = strlen(suffix);
    return key.length >= length && view_is(view_slice(key, key.length - length, length), suffix);
}

/* Whether a path of the list has a backslash and exists. */
static bool exists_literally(struct view paths)
{
    bool found = false;
    for (struct view item; !found && setting_take_item(&paths, ',', &item);) {
        char *path = view_copy_text(item);
        found = strchr(path, '\\') != NULL && !config_file_is_absent(path);
        free(path);
    }
    return found;
}

static bool is_literal(struct view key, struct view text)
{
    if (ends_with(key, "log.dir") || ends_with(key, "log.dirs")) {
        return !properties_continues_line(text) || exists_literally(text);
    }
    return ends_with(key, "cluster.id") ||
           (ends_with(key, "opts") && !properties_continues_line(text));
}

enum status variable_text_read(struct view key, struct view literal, struct arena *arena,
                               struct variable_text *text)
{
    assert(key.data != NULL && literal.data != NULL);
    *text = (struct variable_text){literal};
    if (literal.length == 0 || memchr(literal.data, '\\', literal.length) == NULL ||
        is_literal(key, literal)) {
        return STATUS_OK;
    }
    struct view unescaped = VIEW_NULL;
    enum status status = properties_unescape_value(literal, arena, &unescaped);
    if (status != STATUS_OK) {
        return status == STATUS_INVALID ? STATUS_OK : status;
    }
    *text = (struct variable_text){unescaped, true, !properties_looks_escaped(literal)};
    return STATUS_OK;
}
