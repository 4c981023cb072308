/* Kafka's scripts split the options at blanks, so a path has none. */
#include "base/java_options.h"

#include <assert.h>
#include <string.h>

static bool skip(struct view *text, const char *prefix)
{
    size_t length = strlen(prefix);
    assert(length > 0);
    if (text->length < length || memcmp(text->data, prefix, length) != 0) {
        return false;
    }
    *text = view_slice(*text, length, text->length - length);
    return true;
}

struct view java_options_path(struct view options, const char *name)
{
    struct view found = VIEW_NULL;
    for (size_t at = 0; at < options.length; at++) {
        struct view rest = view_slice(options, at, options.length - at);
        if (!skip(&rest, "-D") || !skip(&rest, name) || !skip(&rest, "=")) {
            continue;
        }
        while (skip(&rest, "=") || skip(&rest, "\"") || skip(&rest, "'") || skip(&rest, "file:")) {
        }
        size_t length = 0;
        while (length < rest.length && strchr(" \t\r\n\"'", rest.data[length]) == NULL) {
            length++;
        }
        found = length > 0 ? view_slice(rest, 0, length) : VIEW_NULL;
    }
    return found;
}
