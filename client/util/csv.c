/* Reading and quoting of CSV fields. */
#include "client/util/csv.h"

#include <assert.h>
#include <string.h>

#include "base/buffer.h"

/* Kafka's CSV library quotes every longer string without looking at it. */
enum { MAX_UNQUOTED_LENGTH = 24 };

/* Returns the position behind the closing quote, or null. */
static const char *read_quoted(const char *at, struct buffer *field)
{
    assert(*at == '"');
    for (at++; *at != '\0'; at++) {
        if (*at == '"' && *++at != '"') {
            return at;
        }
        buffer_append(field, at, 1);
    }
    return NULL;
}

bool csv_read_record(struct arena *arena, const char **text, struct strings *fields)
{
    const char *at = *text;
    *fields = (struct strings){0};
    do {
        struct buffer field = {0};
        at += fields->count > 0;
        if (*at == '"') {
            at = read_quoted(at, &field);
        } else {
            buffer_append(&field, at, strcspn(at, ",\r\n"));
            at += field.length;
        }
        strings_add(arena, fields, text_of(arena, buffer_view(&field)));
        buffer_free(&field);
    } while (at != NULL && *at == ',');
    if (at == NULL || (*at != '\0' && *at != '\r' && *at != '\n')) {
        return false;
    }
    at += *at == '\r';
    at += *at == '\n';
    assert(at > *text || *at == '\0');
    *text = at;
    return true;
}

const char *csv_field(struct arena *arena, const char *text)
{
    assert(text != NULL);
    bool needs_quotes = text_width(text) > MAX_UNQUOTED_LENGTH;
    struct buffer escaped = {0};
    for (const char *at = text; *at != '\0'; at++) {
        needs_quotes = needs_quotes || (unsigned char)*at <= ',';
        buffer_append(&escaped, *at == '"' ? "\"\"" : at, *at == '"' ? 2 : 1);
    }
    const char *field = text_of(arena, buffer_view(&escaped));
    buffer_free(&escaped);
    return needs_quotes ? text_format(arena, "\"%s\"", field) : field;
}
