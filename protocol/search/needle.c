/* Escaped text is decoded into a window that slides over it. */
#include "protocol/search/needle.h"

#include <string.h>

#include "base/min_max.h"
#include "protocol/search/json_scan.h"

enum { MIN_STEP_BYTES = 1024 };

struct needle needle_prepare(struct arena *arena, struct view text, bool ignores_case)
{
    struct needle needle = {text, ignores_case, .window_bytes = 2 * text.length + MIN_STEP_BYTES};
    needle.window = arena_take(arena, needle.window_bytes, 1);
    if (ignores_case) {
        needle.folded = fold_prepare(arena, text);
    }
    return needle;
}

static bool is_in_bytes(const struct needle *needle, struct view bytes)
{
    if (needle->ignores_case) {
        return fold_contains(bytes, &needle->folded);
    }
    return memmem(bytes.data, bytes.length, needle->text.data, needle->text.length) != NULL;
}

bool needle_is_in_string(const struct needle *needle, struct view escaped)
{
    size_t kept = 0;
    do {
        size_t length =
            kept + json_scan_unescape(&escaped, needle->window + kept, needle->window_bytes - kept);
        if (is_in_bytes(needle, (struct view){needle->window, length})) {
            return true;
        }
        kept = min_u64(length, needle->text.length);
        memmove(needle->window, needle->window + length - kept, kept);
    } while (escaped.length > 0);
    return false;
}

static bool starts_like_json(struct view bytes)
{
    size_t at = 0;
    while (at < bytes.length && bytes.data[at] <= ' ' && bytes.data[at] >= '\t') {
        at++;
    }
    return at < bytes.length &&
           (bytes.data[at] == '{' || bytes.data[at] == '[' || bytes.data[at] == '"');
}

bool needle_is_in(const struct needle *needle, struct view bytes)
{
    if (bytes.data == NULL) {
        return false;
    }
    return is_in_bytes(needle, bytes) ||
           (starts_like_json(bytes) && memchr(bytes.data, '\\', bytes.length) != NULL &&
            needle_is_in_string(needle, bytes));
}

int needle_order_of_string(const struct needle *needle, struct view escaped)
{
    const struct view text = needle->text;
    size_t length = json_scan_unescape(&escaped, needle->window, text.length + 4);
    if (needle->ignores_case && fold_equal((struct view){needle->window, length}, text)) {
        return 0;
    }
    int order = memcmp(needle->window, text.data, min_u64(length, text.length));
    return order != 0 ? order : (length > text.length) - (length < text.length);
}
