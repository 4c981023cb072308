/* UTF-8 validation. */
#include "base/utf8.h"

#include <assert.h>

size_t utf8_character_length(const uint8_t *bytes, size_t length)
{
    static const uint32_t min_code[] = {0, 0, 0x80, 0x800, 0x10000};
    assert(length > 0);
    if (bytes[0] < 0x80) {
        return 1;
    }
    size_t count = bytes[0] >= 0xf0 ? 4 : bytes[0] >= 0xe0 ? 3 : 2;
    if (bytes[0] < 0xc0 || bytes[0] >= 0xf8 || count > length) {
        return 0;
    }
    uint32_t code = bytes[0] & (0x7fU >> count);
    for (size_t i = 1; i < count; i++) {
        if ((bytes[i] & 0xc0) != 0x80) {
            return 0;
        }
        code = code << 6 | (bytes[i] & 0x3fU);
    }
    return code < min_code[count] || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff) ? 0
                                                                                           : count;
}

bool utf8_is_valid(const uint8_t *bytes, size_t length)
{
    for (size_t at = 0, step; at < length; at += step) {
        step = bytes[at] < 0x80 ? 1 : utf8_character_length(bytes + at, length - at);
        if (step == 0) {
            return false;
        }
    }
    return true;
}
