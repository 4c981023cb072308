/* The reading depends on whether a backslash can be part of a valid value of the key. */
#include "broker/config/syntax/variable_text.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/properties.h"
#include "io/config_file.h"
#include "security/setting.h"

enum kind {
    KIND_PLAIN, /* numbers, addresses, class names: never has a backslash */
    KIND_TEXT,
    KIND_SECRET,
    KIND_DATA_DIRECTORY,
    KIND_FILE,
    KIND_TLS_RULES,
    KIND_KERBEROS_RULES,
};

/* Matched against the end of a key, so that they hold for a listener's own keys too. */
static const struct {
    const char *suffix;
    enum kind kind;
} kinds[] = {
    {"broker.rack", KIND_TEXT},
    {"super.users", KIND_TEXT},
    {"jaas.config", KIND_TEXT},
    {".pattern", KIND_TEXT},
    {".audience", KIND_TEXT},
    {".claim.name", KIND_TEXT},
    {".scope", KIND_TEXT},
    {".client.id", KIND_TEXT},
    {"opts", KIND_TEXT},
    {"cluster.id", KIND_SECRET},
    {".password", KIND_SECRET},
    {".passphrase", KIND_SECRET},
    {".secret", KIND_SECRET},
    {".secret.key", KIND_SECRET},
    {"log.dir", KIND_DATA_DIRECTORY},
    {"log.dirs", KIND_DATA_DIRECTORY},
    {"ottla.audit.log", KIND_DATA_DIRECTORY},
    {".location", KIND_FILE},
    {".paths", KIND_FILE},
    {"mapping.rules", KIND_TLS_RULES},
    {"local.rules", KIND_KERBEROS_RULES},
};

static enum kind kind_of(struct view key)
{
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        size_t length = strlen(kinds[i].suffix);
        if (key.length >= length &&
            view_is(view_slice(key, key.length - length, length), kinds[i].suffix)) {
            return kinds[i].kind;
        }
    }
    return KIND_PLAIN;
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

/* Whether exactly that many backslashes stand before a reference to a group, such as $1. */
static bool escapes_group(struct view text, size_t count)
{
    assert(count > 0);
    size_t run = 0;
    for (size_t i = 0; i + 1 < text.length; i++) {
        if (run == count && text.data[i] == '$' &&
            (isdigit(text.data[i + 1]) || text.data[i + 1] == '{')) {
            return true;
        }
        run = text.data[i] == '\\' ? run + 1 : 0;
    }
    return false;
}

static bool needs_unescaping(enum kind kind, struct view text)
{
    bool continues = properties_continues_line(text);
    switch (kind) {
    case KIND_PLAIN:
        return true;
    case KIND_TEXT:
        return continues;
    case KIND_SECRET:
        return false;
    case KIND_DATA_DIRECTORY:
        return continues && !exists_literally(text);
    case KIND_FILE:
        return !exists_literally(text);
    case KIND_TLS_RULES:
        /* A literal \$1 would give all clients one name. */
        return continues || escapes_group(text, 1);
    default:
        /* No principal with a backslash is accepted, so only a replacement can mean one. */
        assert(kind == KIND_KERBEROS_RULES);
        return continues || escapes_group(text, 1) ||
               (properties_looks_escaped(text) && !escapes_group(text, 2));
    }
}

enum status variable_text_read(struct view key, struct view literal, struct arena *arena,
                               struct variable_text *text)
{
    assert(key.data != NULL && literal.data != NULL);
    *text = (struct variable_text){literal};
    if (literal.length == 0 || memchr(literal.data, '\\', literal.length) == NULL) {
        return STATUS_OK;
    }
    struct view unescaped = VIEW_NULL;
    enum status status = properties_unescape_value(literal, arena, &unescaped);
    if (status != STATUS_OK) {
        return status == STATUS_INVALID ? STATUS_OK : status;
    }
    text->is_unescaped = needs_unescaping(kind_of(key), literal);
    *(text->is_unescaped ? &text->value : &text->fallback) = unescaped;
    return STATUS_OK;
}
