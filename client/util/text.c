/* String helpers of the command-line tools. */
#include "client/util/text.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/utf8.h"

const char *text_of(struct arena *arena, struct view view)
{
    struct view copy = arena_copy(arena, view.data != NULL ? view : VIEW_EMPTY);
    assert(copy.data != NULL);
    return (const char *)copy.data;
}

const char *text_or_null(struct arena *arena, struct view view)
{
    return view.data != NULL ? text_of(arena, view) : NULL;
}

char *text_mutable(struct arena *arena, const char *text)
{
    size_t size = strlen(text) + 1;
    assert(size <= INT32_MAX);
    return memcpy(ARRAY_NEW(arena, (int32_t)size, char), text, size);
}

const char *text_format(struct arena *arena, const char *format, ...)
{
    char *formatted;
    va_list list;
    va_start(list, format);
    int length = vasprintf(&formatted, format, list);
    va_end(list);
    assert(length >= 0);
    const char *text = text_of(arena, view_text(formatted));
    free(formatted);
    return text;
}

const char *text_number(struct arena *arena, int64_t number)
{
    return text_format(arena, "%" PRId64, number);
}

const char *text_uuid(struct arena *arena, struct uuid uuid)
{
    char *text = ARRAY_NEW(arena, UUID_TEXT_LENGTH + 1, char);
    uuid_text(uuid, text);
    return text;
}

const char *text_java_double(struct arena *arena, double number)
{
    if (!isfinite(number)) {
        return isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity";
    }
    bool is_plain = number == 0 || (fabs(number) >= 1e-3 && fabs(number) < 1e7);
    char text[48];
    int digits = 1;
    do {
        assert(digits <= 20);
        snprintf(text, sizeof text, is_plain ? "%.*f" : "%.*E", digits++, number);
    } while (strtod(text, NULL) != number);
    const char *exponent = strchr(text, 'E');
    return exponent == NULL ? text_of(arena, view_text(text))
                            : text_format(arena, "%.*sE%ld", (int)(exponent - text), text,
                                          strtol(exponent + 1, NULL, 10));
}

static const char *trim(struct arena *arena, const char *start, const char *end)
{
    assert(start <= end);
    while (start < end && isspace((unsigned char)*start)) {
        start++;
    }
    while (start < end && isspace((unsigned char)end[-1])) {
        end--;
    }
    return text_of(arena, (struct view){(const uint8_t *)start, (size_t)(end - start)});
}

const char *text_trim(struct arena *arena, const char *text)
{
    return trim(arena, text, text + strlen(text));
}

const char *text_upper(struct arena *arena, const char *text)
{
    char *upper = text_mutable(arena, text);
    for (size_t i = 0; text[i] != '\0'; i++) {
        upper[i] = (char)toupper((unsigned char)text[i]);
    }
    return upper;
}

const char *text_escape(struct arena *arena, const char *text, const char *special)
{
    char *copy = arena_require(arena, 2 * strlen(text) + 1, 1);
    for (char *end = copy; *text != '\0'; text++) {
        if (*text == '\\' || *text == '\n' || strchr(special, *text) != NULL) {
            *end++ = '\\';
        }
        *end++ = *text == '\n' ? 'n' : *text;
    }
    return copy;
}

struct strings text_split(struct arena *arena, const char *text, char separator)
{
    assert(text != NULL && separator != '\0');
    struct strings parts = {0};
    const char *end;
    do {
        end = strchrnul(text, separator);
        strings_add(arena, &parts, trim(arena, text, end));
        text = end + 1;
    } while (*end != '\0');
    while (parts.count > 0 && parts.items[parts.count - 1][0] == '\0') {
        parts.count--;
    }
    return parts;
}

bool text_cut(struct arena *arena, const char *text, char separator, const char **before,
              const char **after)
{
    assert(separator != '\0');
    const char *at = strchr(text, separator);
    if (at != NULL) {
        *before = text_of(arena, (struct view){(const uint8_t *)text, (size_t)(at - text)});
        *after = at + 1;
    }
    return at != NULL;
}

bool text_ends_with(const char *text, const char *suffix)
{
    size_t length = strlen(text);
    return length >= strlen(suffix) && strcmp(text + length - strlen(suffix), suffix) == 0;
}

bool text_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool text_is_listed(const char *list, const char *name)
{
    for (size_t length; *list != 0; list += length + strspn(list + length, ", ")) {
        length = strcspn(list, ",");
        if (strncmp(list, name, length) == 0 && name[length] == 0) {
            return true;
        }
    }
    return false;
}

bool text_to_int64(const char *text, int64_t min, int64_t max, int64_t *number)
{
    assert(min <= max);
    if (!isdigit((unsigned char)text[text[0] == '-' || text[0] == '+'])) {
        return false;
    }
    char *end;
    errno = 0;
    *number = strtoll(text, &end, 10);
    return errno == 0 && *end == '\0' && *number >= min && *number <= max;
}

bool text_to_int32(const char *text, int32_t *number)
{
    int64_t wide = 0;
    bool is_valid = text_to_int64(text, INT32_MIN, INT32_MAX, &wide);
    *number = (int32_t)wide;
    return is_valid;
}

bool text_to_ints(struct arena *arena, const char *text, char separator, struct ints *numbers)
{
    struct strings parts = text_split(arena, text, separator);
    *numbers = (struct ints){0};
    EACH(part, parts) {
        if (!text_to_int32(*part, ARRAY_PUSH(arena, *numbers))) {
            return false;
        }
    }
    assert(numbers->count == parts.count);
    return true;
}

int text_width(const char *text)
{
    int width = 0;
    for (; *text != '\0'; text++) {
        width += ((unsigned char)*text & 0xc0) != 0x80;
    }
    return width;
}

struct view *text_views(struct arena *arena, struct strings strings)
{
    struct view *views = ARRAY_NEW(arena, strings.count, struct view);
    for (int32_t i = 0; i < strings.count; i++) {
        views[i] = view_text(strings.items[i]);
    }
    return views;
}

const char *text_printable(struct arena *arena, struct view text)
{
    size_t plain = 0;
    while (plain < text.length && text.data[plain] >= ' ' && text.data[plain] <= '~') {
        plain++;
    }
    if (plain == text.length) {
        return text_of(arena, text);
    }
    struct buffer out = {0};
    for (size_t at = 0; at < text.length;) {
        const uint8_t *start = text.data + at;
        size_t length = utf8_character_length(start, text.length - at);
        bool is_control = start[0] < ' ' || start[0] == 0x7f ||
                          (length == 2 && start[0] == 0xc2 && start[1] < 0xa0);
        if (length == 0 || is_control) {
            char escape[sizeof "\\xff"];
            snprintf(escape, sizeof escape, "\\x%02x", start[0]);
            buffer_append(&out, escape, strlen(escape));
            at++;
        } else {
            buffer_append(&out, start, length);
            at += length;
        }
    }
    return (const char *)buffer_move_to_arena(&out, arena).data;
}
