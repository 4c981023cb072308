/* Counts brackets outside strings. */
#include "client/util/json_span.h"

#include <ctype.h>
#include <string.h>

/* A quote ends the string unless an odd number of backslashes is before it. */
static bool pass_string(struct json_span *span, struct view text)
{
    const uint8_t *quote;
    while ((quote = memchr(text.data + span->length, '"', text.length - span->length)) != NULL) {
        const uint8_t *before = quote;
        while (before[-1] == '\\') {
            before--;
        }
        span->length = (size_t)(quote - text.data) + 1;
        if ((quote - before) % 2 == 0) {
            span->is_in_string = false;
            return true;
        }
    }
    span->length = text.length;
    return false;
}

bool json_span_extend(struct json_span *span, struct view text)
{
    while (span->length < text.length) {
        if (span->is_in_string) {
            if (pass_string(span, text) && span->depth == 0) {
                return true;
            }
            continue;
        }
        uint8_t next = text.data[span->length];
        if (span->is_in_word && (isspace(next) || strchr("\"{}[],:", next) != NULL)) {
            return true;
        }
        span->length++;
        if (next == '"') {
            span->is_in_string = true;
        } else if (next == '{' || next == '[') {
            span->depth++;
        } else if (next == '}' || next == ']') {
            if (span->depth <= 1) {
                return true;
            }
            span->depth--;
        } else if (span->depth == 0 && !isspace(next)) {
            span->is_in_word = true;
        }
    }
    return false;
}

static struct view take_front(struct view *text, size_t length)
{
    struct view front = {text->data, length};
    *text = (struct view){text->data + length, text->length - length};
    return front;
}

static void skip_space(struct view *text)
{
    while (text->length > 0 && isspace(text->data[0])) {
        take_front(text, 1);
    }
}

bool json_take(struct view *text, char character)
{
    skip_space(text);
    bool is_next = text->length > 0 && text->data[0] == (uint8_t)character;
    take_front(text, is_next);
    return is_next;
}

struct view json_take_value(struct view *text)
{
    struct json_span span = {0};
    skip_space(text);
    return json_span_extend(&span, *text) ? take_front(text, span.length) : VIEW_NULL;
}

struct view json_find_member(struct view object, const char *quoted_name)
{
    struct view found = VIEW_NULL;
    take_front(&object, view_starts_with(object, VIEW_LITERAL("\xef\xbb\xbf")) ? 3 : 0);
    if (!json_take(&object, '{')) {
        return VIEW_NULL;
    }
    do {
        struct view name = json_take_value(&object);
        struct view value = json_take(&object, ':') ? json_take_value(&object) : VIEW_NULL;
        if (name.data == NULL || value.data == NULL) {
            return VIEW_NULL;
        }
        found = view_is(name, quoted_name) ? value : found;
    } while (json_take(&object, ','));
    return found;
}
