/* Escape sequences are those of C. */
#include "schema/protobuf/literal.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "schema/util/sink.h"

enum { PRINTED_ESCAPES = 5 };
static const char letters[] = "nrt\\\"'abfv?";
static const char meanings[] = "\n\r\t\\\"'\a\b\f\v?";

static void read_escape(struct scanner *in, struct sink *out)
{
    char first = *in->at;
    const char *letter = memchr(letters, first, sizeof letters - 1);
    in->at += letter != NULL || (first != 0 && strchr("xXuU", first) != NULL);
    if (letter != NULL) {
        sink_bytes(out, &meanings[letter - letters], 1);
    } else if (first == 'u' || first == 'U') {
        uint32_t code = first == 'u' ? scanner_utf16(in) : scanner_digits(in, 16, 8, 8);
        if (code > 0x10ffff) {
            scanner_expected(in, "a Unicode code point");
        }
        sink_code_point(out, code);
    } else {
        sink_byte(out, first == 'x' || first == 'X' ? scanner_digits(in, 16, 1, 2)
                                                    : scanner_digits(in, 8, 1, 3));
    }
}

static void read_until(struct scanner *in, char end, struct sink *out)
{
    while (*in->at != end) {
        if (*in->at == 0 || *in->at == '\n') {
            scanner_expected(in, "the end of the string");
        } else if (*in->at++ == '\\') {
            read_escape(in, out);
        } else {
            sink_bytes(out, in->at - 1, 1);
        }
    }
}

struct view proto_read_string(struct scanner *in)
{
    struct sink out = {in->task};
    do {
        if (!scanner_take(in, '"') && !scanner_take(in, '\'')) {
            scanner_expected(in, "a string");
        }
        read_until(in, in->at[-1], &out);
        in->at++;
    } while (scanner_peek(in) == '"' || *in->at == '\'');
    return sink_view(&out);
}

const char *proto_escape(struct task *task, struct view bytes, bool is_ascii)
{
    struct sink out = {task};
    for (size_t i = 0; i < bytes.length; i++) {
        uint8_t byte = bytes.data[i];
        const char *meaning = memchr(meanings, byte, PRINTED_ESCAPES + is_ascii);
        size_t length = utf8_character_length(bytes.data + i, bytes.length - i);
        if (meaning != NULL) {
            sink_format(&out, "\\%c", letters[meaning - meanings]);
        } else if (byte < ' ' || byte == 0x7f || length == 0 || (length > 1 && is_ascii)) {
            sink_format(&out, "\\%03o", byte);
        } else {
            sink_bytes(&out, bytes.data + i, length);
            i += length - 1;
        }
    }
    assert(out.length >= bytes.length);
    return sink_string(&out);
}

struct view proto_unescape(struct task *task, const char *text)
{
    struct sink out = {task};
    read_until(&(struct scanner){task, text, text}, 0, &out);
    return sink_view(&out);
}

bool proto_parse_integer(const char *text, int base, int64_t min, uint64_t max, uint64_t *bits)
{
    char *end;
    bool is_negative = *text == '-';
    assert(min <= 0);
    errno = 0;
    uint64_t magnitude = strtoull(text + is_negative, &end, base);
    *bits = is_negative ? 0 - magnitude : magnitude;
    return isdigit((uint8_t)text[is_negative]) && errno == 0 && *end == 0 &&
           magnitude <= (is_negative ? 0 - (uint64_t)min : max);
}
