/* Owned strings and the little text output the dumps need. Nothing here can fail. */
#include "broker/coordinator/common/texts.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/coordinator/common/state_memory.h"

struct view coordinator_text_copy(struct view view)
{
    if (view.data == NULL) {
        return VIEW_NULL;
    }
    uint8_t *bytes = state_new(1, view.length + 1);
    memcpy(bytes, view.data, view.length);
    return (struct view){bytes, view.length};
}

void coordinator_text_free(struct view *owned)
{
    state_free((void *)(uintptr_t)owned->data);
    *owned = VIEW_NULL;
}

void coordinator_text_print(struct buffer *text, const char *format, ...)
{
    char line[256];
    va_list list;
    va_start(list, format);
    int length = vsnprintf(line, sizeof(line), format, list);
    va_end(list);
    assert(length >= 0 && (size_t)length < sizeof(line));
    buffer_append(text, line, (size_t)length);
}

void coordinator_text_quote(struct buffer *text, struct view view)
{
    if (view.data == NULL) {
        coordinator_text_print(text, "null");
        return;
    }
    coordinator_text_print(text, "\"");
    for (size_t i = 0; i < view.length; i++) {
        uint8_t byte = view.data[i];
        if (byte >= ' ' && byte < 0x7f && byte != '"' && byte != '\\') {
            buffer_append(text, &byte, 1);
        } else {
            coordinator_text_print(text, "\\x%02x", byte);
        }
    }
    coordinator_text_print(text, "\"");
}

uint32_t coordinator_text_hash(struct view key)
{
    uint32_t hash = 0;
    size_t i = 0;
    while (i < key.length) {
        /* Java hashes UTF-16 units. */
        uint32_t code = key.data[i];
        size_t extra = code >= 0xf0 ? 3 : code >= 0xe0 ? 2 : code >= 0xc0 ? 1 : 0;
        code = extra == 0 ? code : code & (0x3fu >> extra);
        for (i++; extra > 0 && i < key.length; extra--, i++) {
            code = code << 6 | (key.data[i] & 0x3fu);
        }
        if (code >= 0x10000) {
            hash = hash * 31 + (0xd800 + ((code - 0x10000) >> 10));
            code = 0xdc00 + ((code - 0x10000) & 0x3ff);
        }
        hash = hash * 31 + code;
    }
    return hash;
}
