/* Context prefixes and topic suffixes. */
#include "features/registry/names.h"

#include <assert.h>
#include <string.h>

#include "base/utf8.h"
#include "client/util/text.h"

enum { NAME_MAX_BYTES = 1024 };

const char *name_local(const char *name)
{
    const char *end = text_starts_with(name, ":.") ? strchr(name + 1, ':') : NULL;
    return end != NULL ? end + 1 : name;
}

const char *name_context(struct task *task, const char *name)
{
    return task_copy(task, name, (size_t)(name_local(name) - name));
}

const char *name_qualify(struct task *task, const char *context, const char *name)
{
    assert(*name_local(context) == 0);
    if (!text_starts_with(name, ":.")) {
        return task_format(task, "%s%s", context, name);
    }
    while (text_starts_with(name, ":.:")) {
        name += strlen(":.:");
    }
    bool lacks_colon = text_starts_with(name, ":.") && name_local(name) == name;
    return !lacks_colon ? name : name[2] == 0 ? "" : task_format(task, "%s:", name);
}

const char *name_of_context(struct task *task, const char *prefix)
{
    assert(*name_local(prefix) == 0);
    return *prefix == 0 ? "." : task_copy(task, prefix + 1, strlen(prefix) - 2);
}

bool name_matches(const char *subject, const char *prefix)
{
    if (text_starts_with(prefix, NAME_ALL_CONTEXTS)) {
        return text_starts_with(name_local(subject), prefix + strlen(NAME_ALL_CONTEXTS));
    }
    return text_starts_with(subject, prefix) &&
           name_local(subject) - subject == name_local(prefix) - prefix;
}

bool name_is_valid(const char *name)
{
    const uint8_t *bytes = (const uint8_t *)name;
    size_t size = strlen(name);
    for (size_t i = 0, length; i < size; i += length) {
        length = utf8_character_length(bytes + i, size - i);
        if (length == 0 || bytes[i] < ' ' || bytes[i] == 0x7f ||
            (bytes[i] == 0xc2 && bytes[i + 1] < 0xa0)) {
            return false;
        }
    }
    return size <= NAME_MAX_BYTES && !same_text(name_local(name), "__GLOBAL") &&
           !same_text(name_local(name), "__EMPTY") && !text_starts_with(name, NAME_ALL_CONTEXTS);
}

struct view name_topic(const char *subject)
{
    const char *name = name_local(subject);
    const char *dash = strrchr(name, '-');
    bool has_suffix = same_text(dash, "-key") || same_text(dash, "-value");
    return (struct view){(const uint8_t *)name, has_suffix ? (size_t)(dash - name) : strlen(name)};
}
