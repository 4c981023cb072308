/* Resolution of config provider references. Kafka leaves a reference that it cannot resolve in the
 * value; here that is an error, because a directory or rack of that name is never what was meant.
 */
#include "security/java/providers.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/properties.h"
#include "io/config_file.h"
#include "security/java/regex.h"
#include "security/setting.h"

#define CLASS_PREFIX "org.apache.kafka.common.config.provider."

enum { SCRATCH_BYTES = 16 << 20, SETTING_NAME_BYTES = 512 };

/* One reference and the memory for resolving it. */
struct reference {
    const struct providers *providers;
    struct arena scratch;
    const char *alias;
    const char *path; /* "" without one */
    const char *key;
    struct view value;
    struct view why;
};

static enum status fail(struct reference *reference, const char *why)
{
    assert(why != NULL && why[0] != '\0');
    reference->why = view_text(why);
    return STATUS_INVALID;
}

static struct view setting(const struct reference *reference, const char *suffix)
{
    char name[SETTING_NAME_BYTES];
    const struct providers *providers = reference->providers;
    (void)snprintf(name, sizeof name, "config.providers.%s.%s", reference->alias, suffix);
    struct view value = providers->setting(providers->context, name);
    struct view trimmed = value.data != NULL ? VIEW_EMPTY : VIEW_NULL;
    setting_take_item(&value, '\0', &trimmed);
    return trimmed;
}

static enum status check_allowlist(struct reference *reference)
{
    struct view pattern = setting(reference, "param.allowlist.pattern");
    if (pattern.data == NULL) {
        return STATUS_OK;
    }
    struct security_failure failure;
    struct java_regex *regex = java_regex_new(pattern, &failure);
    if (regex == NULL) {
        return fail(reference, "allowlist.pattern is not a valid regular expression");
    }
    bool matches = java_regex_matches(regex, view_text(reference->key)) == JAVA_MATCH;
    java_regex_free(regex);
    return matches ? STATUS_OK : fail(reference, "the name does not match allowlist.pattern");
}

static enum status read_variable(struct reference *reference)
{
    if (reference->path[0] != '\0') {
        return fail(reference, "an environment variable has no path and no default value");
    }
    size_t length = strlen(reference->key);
    for (char *const *at = reference->providers->environment; at != NULL && *at != NULL; at++) {
        if (strncmp(*at, reference->key, length) == 0 && (*at)[length] == '=') {
            reference->value = view_text(*at + length + 1);
            return check_allowlist(reference);
        }
    }
    return fail(reference, "the environment variable is not set");
}

/* Both are compared without symbolic links and "..". */
static bool is_inside(const char *path, struct view allowed)
{
    char real[PATH_MAX];
    char top[PATH_MAX];
    char *allowed_text = view_copy_text(allowed);
    bool exist = realpath(path, real) != NULL && realpath(allowed_text, top) != NULL;
    free(allowed_text);
    if (!exist) {
        return false;
    }
    size_t length = strcmp(top, "/") == 0 ? 0 : strlen(top);
    return strncmp(real, top, length) == 0 && (real[length] == '/' || real[length] == '\0');
}

static bool is_empty_list(struct view list)
{
    struct view item;
    return !setting_take_item(&list, ',', &item);
}

static enum status read_allowed(struct reference *reference, const char *path, struct view *text)
{
    if (reference->path[0] == '\0') {
        return fail(reference, "a path and a key are needed, as in ${provider:path:key}");
    }
    struct view allowed = setting(reference, "param.allowed.paths");
    bool is_allowed = is_empty_list(allowed);
    for (struct view top; !is_allowed && setting_take_item(&allowed, ',', &top);) {
        is_allowed = is_inside(path, top);
    }
    if (!is_allowed) {
        return fail(reference, "the file does not exist or is outside allowed.paths");
    }
    return config_file_read(path, &reference->scratch, text, &reference->why);
}

static enum status read_property(struct reference *reference)
{
    struct view text = VIEW_NULL;
    enum status status = read_allowed(reference, reference->path, &text);
    if (status != STATUS_OK) {
        return status;
    }
    struct properties_reader reader;
    struct view key = VIEW_NULL;
    struct view value = VIEW_NULL;
    properties_init(&reader, text);
    while ((status = properties_next(&reader, &reference->scratch, &key, &value)) == STATUS_OK) {
        reference->value = view_is(key, reference->key) ? value : reference->value;
    }
    if (status != STATUS_NOT_FOUND) {
        return fail(reference, "the file is not a valid properties file");
    }
    return reference->value.data != NULL ? STATUS_OK : fail(reference, "the file has no such key");
}

static enum status read_directory_entry(struct reference *reference)
{
    struct view path = arena_format(&reference->scratch, "%s/%s", reference->path, reference->key);
    if (path.data == NULL || strchr(reference->key, '/') != NULL) {
        return fail(reference, "the key must be the name of a file in the directory");
    }
    return read_allowed(reference, (const char *)path.data, &reference->value);
}

static bool is_listed(const struct providers *providers, struct view alias)
{
    struct view rest = providers->aliases;
    bool found = false;
    for (struct view item; !found && setting_take_item(&rest, ',', &item);) {
        found = view_equal(item, alias);
    }
    return found;
}

static enum status look_up(struct reference *reference)
{
    assert(reference->value.data == NULL);
    static const struct {
        const char *alias;
        const char *class_name;
        enum status (*read)(struct reference *reference);
    } kinds[] = {
        {"env", CLASS_PREFIX "EnvVarConfigProvider", read_variable},
        {"file", CLASS_PREFIX "FileConfigProvider", read_property},
        {"dir", CLASS_PREFIX "DirectoryConfigProvider", read_directory_entry},
    };
    if (!is_listed(reference->providers, view_text(reference->alias)) &&
        !is_empty_list(reference->providers->aliases)) {
        return fail(reference, "the provider is not listed in config.providers");
    }
    struct view class_name = setting(reference, "class");
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (class_name.length > 0 ? view_is(class_name, kinds[i].class_name)
                                  : strcmp(reference->alias, kinds[i].alias) == 0) {
            return kinds[i].read(reference);
        }
    }
    return fail(reference, "config.providers supports EnvVarConfigProvider (env), "
                           "FileConfigProvider (file) and DirectoryConfigProvider (dir)");
}

/* Appends the value of `body`, the text between the braces. The key may contain colons. */
static enum status append_value(const struct providers *providers, struct view body,
                                struct buffer *output, struct arena *arena, struct view *why)
{
    struct reference reference = {.providers = providers, .why = VIEW_LITERAL("too much text")};
    char *copy = view_copy_text(body);
    char *rest = copy;
    arena_init(&reference.scratch, SCRATCH_BYTES);
    reference.alias = strsep(&rest, ":");
    assert(rest != NULL);
    reference.path = strchr(rest, ':') != NULL ? strsep(&rest, ":") : "";
    reference.key = rest;
    enum status status = look_up(&reference);
    if (status == STATUS_OK) {
        assert(reference.value.data != NULL);
        buffer_append(output, reference.value.data, reference.value.length);
    } else {
        *why = arena_format(arena, "cannot resolve ${%.*s}: %.*s", VIEW_PRINT(body),
                            VIEW_PRINT(reference.why));
    }
    arena_free(&reference.scratch);
    free(copy);
    return status;
}

/* The body of the first reference in the text; the null view when there is none. */
static struct view find_reference(const struct providers *providers, struct view text)
{
    assert(text.data[text.length] == '\0');
    const char *start = (const char *)text.data;
    for (const char *at = strstr(start, "${"); at != NULL; at = strstr(at, "${")) {
        const char *body = at + strlen("${");
        at = strchr(body, '}');
        if (at == NULL) {
            break;
        }
        struct view inside = view_slice(text, (size_t)(body - start), (size_t)(at - body));
        size_t alias_length = strcspn(body, ":}");
        if (alias_length < inside.length &&
            (!providers->keeps_undeclared ||
             is_listed(providers, view_slice(inside, 0, alias_length)))) {
            return inside;
        }
    }
    return VIEW_NULL;
}

enum status providers_resolve(const struct providers *providers, struct view text,
                              struct arena *arena, struct view *resolved, struct view *why)
{
    assert(providers != NULL && resolved != NULL && why != NULL);
    assert(text.data != NULL && text.data[text.length] == '\0');
    struct view body = find_reference(providers, text);
    *resolved = text;
    *why = VIEW_LITERAL("the resolved value is too long");
    if (body.data == NULL) {
        return STATUS_OK;
    }
    struct buffer output = {0};
    enum status status = STATUS_OK;
    for (; body.data != NULL && status == STATUS_OK; body = find_reference(providers, text)) {
        size_t start = (size_t)(body.data - text.data);
        size_t end = start + body.length + strlen("}");
        buffer_append(&output, text.data, start - strlen("${"));
        status = append_value(providers, body, &output, arena, why);
        status = output.length > CONFIG_FILE_MAX_BYTES ? STATUS_LIMIT : status;
        text = view_slice(text, end, text.length - end);
    }
    if (status == STATUS_OK) {
        buffer_append(&output, text.data, text.length);
        *resolved = arena_copy(arena, buffer_view(&output));
        status = resolved->data != NULL ? STATUS_OK : STATUS_LIMIT;
    }
    buffer_free(&output);
    return status;
}
