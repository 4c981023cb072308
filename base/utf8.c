/* The calls of utf8proc. */
#include "base/utf8.h"

#include <assert.h>
#include <utf8proc.h>

size_t utf8_character_length(const uint8_t *bytes, size_t length)
{
    utf8proc_int32_t code;
    assert(length > 0);
    utf8proc_ssize_t count = utf8proc_iterate(bytes, (utf8proc_ssize_t)length, &code);
    return count > 0 ? (size_t)count : 0;
}

size_t utf8_write(uint32_t code, uint8_t *out)
{
    assert(code <= 0x10ffff);
    return (size_t)utf8proc_encode_char((utf8proc_int32_t)code, out);
}

uint32_t utf8_fold(uint32_t code)
{
    return (uint32_t)utf8proc_tolower(utf8proc_toupper((utf8proc_int32_t)code));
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
