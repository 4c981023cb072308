/* Varints and little-endian numbers. */
#include "schema/util/binary.h"

#include <assert.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"

union real {
    float narrow;
    double wide;
    uint32_t narrow_bits;
    uint64_t wide_bits;
};

struct view binary_take(struct task *task, struct view *in, uint64_t length)
{
    if (length > in->length) {
        task_reject(task, "The binary data ends too early");
    }
    struct view front = {in->data, length};
    *in = (struct view){in->data + length, in->length - length};
    return front;
}

uint64_t binary_varint(struct task *task, struct view *in)
{
    uint64_t value = 0;
    task_step(task, 1);
    for (int shift = 0; shift < 64; shift += 7) {
        uint8_t byte = *binary_take(task, in, 1).data;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            return value;
        }
    }
    task_reject(task, "The binary data has a varint of more than 10 bytes");
}

int64_t binary_zigzag(struct task *task, struct view *in)
{
    uint64_t value = binary_varint(task, in);
    return (int64_t)(value >> 1 ^ (0 - (value & 1)));
}

uint64_t binary_fixed(struct task *task, struct view *in, size_t size)
{
    struct view bytes = binary_take(task, in, size);
    uint64_t value = 0;
    assert(size <= sizeof value);
    while (size-- > 0) {
        value = value << 8 | bytes.data[size];
    }
    return value;
}

void binary_put_varint(struct sink *out, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        sink_byte(out, (uint8_t)value | 0x80);
    }
    sink_byte(out, (uint8_t)value);
}

void binary_put_zigzag(struct sink *out, int64_t value)
{
    binary_put_varint(out, (uint64_t)value << 1 ^ (value < 0 ? UINT64_MAX : 0));
}

void binary_put_fixed(struct sink *out, uint64_t value, size_t size)
{
    assert(size <= sizeof value);
    for (; size > 0; size--, value >>= 8) {
        sink_byte(out, (uint8_t)value);
    }
}

double binary_to_real(uint64_t bits, bool is_float)
{
    return is_float ? (union real){.narrow_bits = (uint32_t)bits}.narrow
                    : (union real){.wide_bits = bits}.wide;
}

uint64_t binary_of_real(double number, bool is_float)
{
    return is_float ? (union real){.narrow = (float)number}.narrow_bits
                    : (union real){.wide = number}.wide_bits;
}

bool binary_real_overflows(const char *text, bool is_float)
{
    errno = 0;
    double number = is_float ? strtof(text, NULL) : strtod(text, NULL);
    return errno == ERANGE && isinf(number);
}

const char *binary_base64(struct task *task, struct view bytes)
{
    size_t length = (bytes.length + 2) / 3 * 4;
    char *text = task_take(task, length + 1, 1);
    struct buffer encoded = {0};
    base64_encode(bytes, &encoded);
    assert(encoded.length == length);
    memcpy(text, buffer_view(&encoded).data, length);
    buffer_free(&encoded);
    return text;
}
