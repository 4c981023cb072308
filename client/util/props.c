/* Property lists on top of the broker's properties-file reader. */
#include "client/util/props.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/properties.h"
#include "io/config_file.h"
#include "security/java/providers.h"

static struct prop *find(struct props *props, const char *key)
{
    assert(key != NULL);
    EACH(prop, *props) {
        if (strcmp(prop->key, key) == 0) {
            return prop;
        }
    }
    return NULL;
}

void props_set(struct arena *arena, struct props *props, const char *key, const char *value)
{
    assert(value != NULL);
    struct prop *prop = find(props, key);
    prop = prop != NULL ? prop : ARRAY_PUSH(arena, *props);
    *prop = (struct prop){.key = key, .value = value};
}

void props_set_pairs(struct arena *arena, struct props *props, struct strings pairs)
{
    EACH(pair, pairs) {
        const char *key;
        const char *value;
        if (text_cut(arena, *pair, '=', &key, &value)) {
            props_set(arena, props, key, value);
        } else {
            props_set(arena, props, *pair, "");
        }
    }
}

bool props_parse_list(struct arena *arena, const char *list, struct props *props)
{
    char *item = text_mutable(arena, list);
    const char *at = list;
    do {
        size_t length = 0;
        size_t value = 0; /* where the value starts in `item`; 0 before the equals sign */
        int depth = 0;
        for (; *at != '\0' && (*at != ',' || depth > 0) && depth >= 0; at++) {
            if (*at == '[' || *at == ']') {
                depth += *at == '[' ? 1 : -1;
            } else if (*at != '=' || depth > 0) {
                item[length++] = *at;
            } else if (value == 0) {
                item[length++] = '\0';
                value = length;
            } else {
                return false;
            }
        }
        assert(length <= (size_t)(at - list));
        item[length] = '\0';
        if (depth != 0 || value == 0) {
            return false;
        }
        props_set(arena, props, text_trim(arena, item), text_trim(arena, item + value));
    } while (*at != '\0' && *++at != '\0');
    return true;
}

void props_set_variables(struct arena *arena, struct props *props, const char *prefix)
{
    for (char **at = environ; *at != NULL; at++) {
        const char *name;
        const char *value;
        if (!text_starts_with(*at, prefix) ||
            !text_cut(arena, *at + strlen(prefix), '=', &name, &value)) {
            continue;
        }
        char *key = ARRAY_NEW(arena, (int32_t)strlen(name) + 1, char);
        for (char *to = key; *name != 0; to++) {
            size_t run = strspn(name, "_") < 3 ? strspn(name, "_") : 3;
            *to = (char)(run > 0 ? "._-"[run - 1] : tolower((uint8_t)*name));
            name += run > 0 ? run : 1;
        }
        props_set(arena, props, key, value);
    }
}

struct props props_below(struct arena *arena, const struct props *props,
                         const char *const *prefixes)
{
    struct props below = {0};
    for (; *prefixes != NULL; prefixes++) {
        EACH(prop, *props) {
            if (text_starts_with(prop->key, *prefixes)) {
                props_set(arena, &below, prop->key + strlen(*prefixes), prop->value);
            }
        }
    }
    return below;
}

void props_mark_below(struct arena *arena, struct props *props, const char *const *prefixes,
                      struct props below)
{
    for (; *prefixes != NULL; prefixes++) {
        EACH(prop, below) {
            if (prop->is_used) {
                props_take(props, text_format(arena, "%s%s", *prefixes, prop->key));
            }
        }
    }
}

const char *props_take(struct props *props, const char *key)
{
    struct prop *prop = find(props, key);
    if (prop == NULL) {
        return NULL;
    }
    prop->is_used = true;
    return prop->value;
}

const char *props_take_int(struct arena *arena, struct props *props, const char *key, int32_t min,
                           int32_t *number)
{
    assert(number != NULL);
    const char *value = props_take(props, key);
    if (value != NULL && (!text_to_int32(text_trim(arena, value), number) || *number < min)) {
        return text_format(arena,
                           "Invalid value %s for configuration %s: expected a number from %d to %d",
                           value, key, min, INT32_MAX);
    }
    return NULL;
}

const char *props_take_bool(struct arena *arena, struct props *props, const char *key, bool *flag)
{
    const char *value = props_take(props, key);
    if (value == NULL) {
        return NULL;
    }
    *flag = strcasecmp(text_trim(arena, value), "true") == 0;
    return *flag || strcasecmp(text_trim(arena, value), "false") == 0
               ? NULL
               : text_format(arena, "Invalid value %s for configuration %s: expected true or false",
                             value, key);
}

const char *props_read_text(struct arena *arena, const char *path, const char **text)
{
    assert(path != NULL);
    struct view content;
    struct view why;
    if (config_file_read(path, arena, &content, &why) != STATUS_OK) {
        return text_of(arena, why);
    }
    *text = text_of(arena, config_file_utf8(content, arena));
    return NULL;
}

const char *props_load(struct arena *arena, const char *path, struct props *props)
{
    const char *text = NULL;
    const char *error = props_read_text(arena, path, &text);
    if (error != NULL) {
        return error;
    }
    struct properties_reader reader;
    struct view key;
    struct view value;
    enum status status;
    properties_init(&reader, view_text(text));
    while ((status = properties_next(&reader, arena, &key, &value)) == STATUS_OK) {
        props_set(arena, props, text_of(arena, key), text_of(arena, value));
    }
    assert(status != STATUS_LIMIT);
    return status == STATUS_NOT_FOUND
               ? NULL
               : text_format(arena, "%s, line %d: malformed \\uXXXX escape", path, reader.line);
}

static struct view provider_setting(const void *context, const char *name)
{
    struct props props = *(const struct props *)context;
    const struct prop *prop = find(&props, name);
    return view_text(prop != NULL ? prop->value : NULL);
}

void props_resolve(struct arena *arena, struct props *props)
{
    const struct providers providers = {
        provider_setting, props, view_text(props_take(props, "config.providers")), environ, true};
    if (providers.aliases.data == NULL) {
        return;
    }
    EACH(prop, *props) {
        struct view resolved;
        struct view why;
        prop->is_used |= text_starts_with(prop->key, "config.providers.");
        if (prop->is_resolved) {
            continue;
        }
        prop->is_resolved = true;
        if (providers_resolve(&providers, view_text(prop->value), arena, &resolved, &why) ==
            STATUS_OK) {
            prop->value = text_of(arena, resolved);
        } else {
            fprintf(stderr, "WARN %s is taken literally: %.*s.\n", prop->key, VIEW_PRINT(why));
        }
    }
}

void props_warn_unused(struct arena *arena, const struct props *props)
{
    struct strings unused = {0};
    EACH(prop, *props) {
        if (!prop->is_used) {
            strings_add(arena, &unused, prop->key);
        }
    }
    if (unused.count > 0) {
        fprintf(stderr, "WARN These client properties are not used by this tool: %s\n",
                strings_join(arena, unused, ", "));
    }
}
