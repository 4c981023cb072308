/* Only letters whose cases have the same length are folded, so positions stay as they are. The C
 * library's mapping would need a locale, which a container image need not have. */
#include "protocol/search/fold.h"

#include <assert.h>
#include <string.h>

enum { MIN_STEP_BYTES = 4096 };

/* Of a character of two bytes. */
static unsigned lower_case(unsigned code)
{
    /* With a distance of 1, upper and lower case alternate. */
    static const struct {
        unsigned first;
        unsigned last;
        int distance;
    } ranges[] = {{0xc0, 0xd6, 32},   {0xd8, 0xde, 32},   {0x100, 0x12e, 1},    {0x132, 0x136, 1},
                  {0x139, 0x147, 1},  {0x14a, 0x176, 1},  {0x178, 0x178, -121}, {0x179, 0x17d, 1},
                  {0x218, 0x21a, 1},  {0x386, 0x386, 38}, {0x388, 0x38a, 37},   {0x38c, 0x38c, 64},
                  {0x38e, 0x38f, 63}, {0x391, 0x3a1, 32}, {0x3a3, 0x3ab, 32},   {0x3c2, 0x3c2, 1},
                  {0x400, 0x40f, 80}, {0x410, 0x42f, 32}, {0x48a, 0x4be, 1}};
    assert(code >= 0x80 && code < 0x800);
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges && ranges[i].first <= code; i++) {
        if (code <= ranges[i].last &&
            (ranges[i].distance != 1 || (code - ranges[i].first) % 2 == 0)) {
            return code + (unsigned)ranges[i].distance;
        }
    }
    return code;
}

static uint8_t folded_part(struct view bytes, size_t at)
{
    assert(at < bytes.length);
    bool is_second = at > 0 && (bytes.data[at] & 0xc0) == 0x80;
    const uint8_t *pair = bytes.data + at - is_second;
    if (pair[0] < 0xc2 || pair[0] > 0xdf || pair + 1 == bytes.data + bytes.length ||
        (pair[1] & 0xc0) != 0x80) {
        return bytes.data[at];
    }
    unsigned code = lower_case((pair[0] & 0x1fU) << 6 | (pair[1] & 0x3fU));
    return (uint8_t)(is_second ? 0x80 | (code & 0x3f) : 0xc0 | code >> 6);
}

static inline uint8_t folded_at(struct view bytes, size_t at)
{
    uint8_t byte = bytes.data[at];
    if (byte >= 0x80) {
        return folded_part(bytes, at);
    }
    return (uint8_t)(byte >= 'A' && byte <= 'Z' ? byte + ('a' - 'A') : byte);
}

struct folded_text fold_prepare(struct arena *arena, struct view text)
{
    size_t window_bytes = 2 * text.length + MIN_STEP_BYTES;
    assert(window_bytes <= INT32_MAX);
    uint8_t *lower = arena_take(arena, text.length + 1, 1);
    for (size_t i = 0; i < text.length; i++) {
        lower[i] = folded_at(text, i);
    }
    return (struct folded_text){
        {lower, text.length}, arena_take(arena, window_bytes, 1), window_bytes};
}

bool fold_contains(struct view bytes, const struct folded_text *text)
{
    assert(text->window_bytes > 2 * text->text.length);
    for (size_t start = 0; bytes.data != NULL && start + text->text.length <= bytes.length;
         start += text->window_bytes - text->text.length) {
        size_t length =
            bytes.length - start < text->window_bytes ? bytes.length - start : text->window_bytes;
        for (size_t i = 0; i < length; i++) {
            text->window[i] = folded_at(bytes, start + i);
        }
        if (memmem(text->window, length, text->text.data, text->text.length) != NULL) {
            return true;
        }
    }
    return false;
}

bool fold_equal(struct view a, struct view b)
{
    bool is_equal = a.data != NULL && b.data != NULL && a.length == b.length;
    for (size_t i = 0; is_equal && i < a.length; i++) {
        is_equal = folded_at(a, i) == folded_at(b, i);
    }
    return is_equal;
}
