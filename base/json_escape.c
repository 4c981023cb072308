/* The escapes of RFC 8259, in their short form where there is one. */
#include "base/json_escape.h"

#include <assert.h>
#include <string.h>

#include "base/utf8.h"

static size_t put_escape(uint8_t byte, uint8_t *out)
{
    static const char short_forms[128] = {['"'] = '"',  ['\\'] = '\\', ['\b'] = 'b', ['\f'] = 'f',
                                          ['\n'] = 'n', ['\r'] = 'r',  ['\t'] = 't'};
    out[0] = '\\';
    out[1] = (uint8_t)short_forms[byte];
    if (out[1] != 0) {
        return 2;
    }
    out[1] = 'u';
    out[2] = out[3] = '0';
    out[4] = (uint8_t)('0' + byte / 16);
    out[5] = (uint8_t)"0123456789ABCDEF"[byte % 16];
    return 6;
}

size_t json_escape(struct view *text, uint8_t *out, size_t room)
{
    assert(room >= JSON_ESCAPE_MIN_ROOM);
    const struct view all = *text;
    size_t at = 0;
    size_t length = 0;
    while (at < all.length && length <= room - JSON_ESCAPE_MIN_ROOM) {
        uint8_t byte = all.data[at];
        if (byte >= 0x80) {
            size_t count = utf8_character_length(all.data + at, all.length - at);
            if (count == 0) {
                break;
            }
            memcpy(out + length, all.data + at, count);
            length += count;
            at += count;
        } else if (byte < ' ' || byte == '"' || byte == '\\') {
            length += put_escape(all.data[at++], out + length);
        } else {
            out[length++] = all.data[at++];
        }
    }
    *text = at > 0 ? view_slice(all, at, all.length - at) : all;
    return length;
}
