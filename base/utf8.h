/* UTF-8: validation, encoding and letter case. */
#ifndef OTTLA_BASE_UTF8_H
#define OTTLA_BASE_UTF8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define UTF8_REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */

/* The length of the character at the start of `length` > 0 bytes. 0 if it is truncated, overlong,
 * a surrogate or above U+10FFFF (RFC 3629). */
size_t utf8_character_length(const uint8_t *bytes, size_t length);

/* Writes a code point, which may be a surrogate, and returns its length: at most 4. */
size_t utf8_write(uint32_t code, uint8_t *out);

/* The same code point for all cases of a letter. */
uint32_t utf8_fold(uint32_t code);

/* Whether the bytes are whole characters. */
bool utf8_is_valid(const uint8_t *bytes, size_t length);

#endif
