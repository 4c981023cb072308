/* Only letters of one or two bytes in both cases are folded, so positions stay as they are. */
#include "protocol/search/fold.h"

#include <assert.h>
#include <string.h>

#include "base/utf8.h"

enum { MIN_STEP_BYTES = 4096 };

static uint8_t folded_part(struct view bytes, size_t at)
{
    assert(at < bytes.length);
    bool is_second = at > 0 && (bytes.data[at] & 0xc0) == 0x80;
    const uint8_t *pair = bytes.data + at - is_second;
    if (pair[0] < 0xc2 || pair[0] > 0xdf || pair + 1 == bytes.data + bytes.length ||
        (pair[1] & 0xc0) != 0x80) {
        return bytes.data[at];
    }
    uint8_t folded[4];
    size_t length = utf8_write(utf8_fold((pair[0] & 0x1fU) << 6 | (pair[1] & 0x3fU)), folded);
    return length == 2 ? folded[is_second] : bytes.data[at];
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
