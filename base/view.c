/* Borrowed bytes: comparing, cutting and copying. Owns nothing. */
#include "base/view.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "base/memory.h"

struct view view_text(const char *text)
{
    if (text == NULL) {
        return VIEW_NULL;
    }
    return (struct view){(const uint8_t *)text, strlen(text)};
}

bool view_equal(struct view a, struct view b)
{
    if (a.data == NULL || b.data == NULL) {
        return a.data == b.data;
    }
    return a.length == b.length && memcmp(a.data, b.data, a.length) == 0;
}

bool view_is(struct view view, const char *text)
{
    assert(text != NULL);
    return view_equal(view, view_text(text));
}

bool view_is_any_case(struct view view, const char *text)
{
    return view.data != NULL && view.length == strlen(text) &&
           strncasecmp((const char *)view.data, text, view.length) == 0;
}

bool view_contains_any_case(struct view view, struct view part)
{
    for (size_t at = 0; part.length > 0 && at + part.length <= view.length; at++) {
        if (strncasecmp((const char *)view.data + at, (const char *)part.data, part.length) == 0) {
            return true;
        }
    }
    return part.length == 0;
}

bool view_starts_with(struct view view, struct view prefix)
{
    return prefix.length == 0 ||
           (view.length >= prefix.length && memcmp(view.data, prefix.data, prefix.length) == 0);
}

bool view_ends_with(struct view view, struct view suffix)
{
    return view.length >= suffix.length &&
           view_equal(view_slice(view, view.length - suffix.length, suffix.length), suffix);
}

struct view view_trim_blanks(struct view view)
{
    while (view.length > 0 && isblank(view.data[0])) {
        view = view_slice(view, 1, view.length - 1);
    }
    while (view.length > 0 && isblank(view.data[view.length - 1])) {
        view.length--;
    }
    return view;
}

int view_compare(struct view a, struct view b)
{
    size_t common = a.length < b.length ? a.length : b.length;
    int order = common == 0 ? 0 : memcmp(a.data, b.data, common);
    if (order != 0) {
        return order;
    }
    return a.length < b.length ? -1 : a.length > b.length;
}

struct view view_slice(struct view view, size_t from, size_t length)
{
    assert(from <= view.length);
    assert(length <= view.length - from);
    return (struct view){view.data + from, length};
}

char *view_copy_text(struct view view)
{
    char *text = memory_new(view.length + 1);
    if (view.length > 0) {
        memcpy(text, view.data, view.length);
    }
    text[view.length] = '\0';
    return text;
}

uint64_t view_hash(uint64_t hash, struct view view)
{
    const uint64_t prime = 1099511628211U;
    hash ^= 1469598103934665603U;
    for (size_t i = 0; i < view.length; i++) {
        hash = (hash ^ view.data[i]) * prime;
    }
    return (hash ^ view.length) * prime;
}
