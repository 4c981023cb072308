/* Four digits of six bits stand for three bytes. */
#include "base/base64.h"

#include <assert.h>
#include <string.h>

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void base64_encode(struct view bytes, struct buffer *text)
{
    for (size_t at = 0; at < bytes.length; at += 3) {
        size_t count = bytes.length - at < 3 ? bytes.length - at : 3;
        uint32_t group = 0;
        for (size_t i = 0; i < count; i++) {
            group |= (uint32_t)bytes.data[at + i] << (16 - 8 * i);
        }
        uint8_t *out = buffer_extend(text, 4);
        for (size_t i = 0; i < 4; i++) {
            out[i] = (uint8_t)(i <= count ? digits[(group >> (18 - 6 * i)) & 63] : '=');
        }
    }
}

bool base64_decode(struct arena *arena, struct view text, struct view *bytes)
{
    if (text.length % 4 != 0 || text.length >= INT32_MAX) {
        return false;
    }
    for (int i = 0; i < 2 && text.length > 0 && text.data[text.length - 1] == '='; i++) {
        text.length--;
    }
    uint8_t *out = arena_take(arena, text.length + 1, 1);
    if (out == NULL) {
        return false;
    }
    size_t length = 0;
    uint32_t bits = 0;
    for (size_t i = 0; i < text.length; i++) {
        const char *digit = memchr(digits, text.data[i], sizeof digits - 1);
        if (digit == NULL) {
            return false;
        }
        bits = (bits << 6) | (uint32_t)(digit - digits);
        if (i % 4 != 0) {
            out[length++] = (uint8_t)(bits >> (6 - 2 * (i % 4)));
        }
    }
    assert(length <= text.length);
    *bytes = (struct view){out, length};
    return true;
}
