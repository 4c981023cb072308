/* The flipped bit is found by trying each. CRC-32C tells all such candidates apart at this size. */
#include "storage/verify/sealed_text.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "io/file_whole.h"
#include "protocol/crc32c.h"

#define SEAL_PREFIX "# crc32c "

enum { SEAL_BYTES = sizeof SEAL_PREFIX "01234567\n" - 1, MAX_CORRECTED_BYTES = 4096 };

static void make_seal(struct view lines, char seal[SEAL_BYTES + 1])
{
    snprintf(seal, SEAL_BYTES + 1, SEAL_PREFIX "%08" PRIx32 "\n", crc32c(lines));
}

enum status sealed_text_write(const char *path, struct view lines)
{
    assert(lines.length > 0 && lines.data[lines.length - 1] == '\n');
    char seal[SEAL_BYTES + 1];
    struct buffer text = {0};
    make_seal(lines, seal);
    buffer_append(&text, lines.data, lines.length);
    buffer_append(&text, seal, SEAL_BYTES);
    enum status status = file_replace(path, buffer_view(&text), true);
    buffer_free(&text);
    return status;
}

static bool is_sealed(const struct buffer *text)
{
    assert(text->length > SEAL_BYTES);
    char seal[SEAL_BYTES + 1];
    size_t length = text->length - SEAL_BYTES;
    make_seal((struct view){text->data, length}, seal);
    return memcmp(text->data + length, seal, SEAL_BYTES) == 0;
}

static bool correct_one_bit(struct buffer *text)
{
    assert(!is_sealed(text));
    for (size_t bit = 0; bit < text->length * 8 && text->length <= MAX_CORRECTED_BYTES; bit++) {
        uint8_t mask = (uint8_t)(1U << bit % 8);
        text->data[bit / 8] ^= mask;
        if (is_sealed(text)) {
            return true;
        }
        text->data[bit / 8] ^= mask;
    }
    return false;
}

static enum status read_lines(const char *path, size_t limit_bytes, bool must_match,
                              struct buffer *lines)
{
    assert(lines->length == 0);
    enum status status = file_read_whole(path, limit_bytes, lines);
    if (status != STATUS_OK || lines->length <= SEAL_BYTES) {
        return status;
    }
    if (!is_sealed(lines) && correct_one_bit(lines)) {
        log_warn(
            "storage",
            "Corrected a flipped bit in %s; check the disk. To edit this file, remove its last "
            "line.",
            path);
        enum status written = file_replace(path, buffer_view(lines), true);
        (void)written; /* logged; the next read corrects it again */
    }
    const uint8_t *last_line = lines->data + lines->length - SEAL_BYTES;
    if (last_line[-1] == '\n' && memcmp(last_line, SEAL_PREFIX, strlen(SEAL_PREFIX)) == 0) {
        status = must_match && !is_sealed(lines) ? STATUS_CORRUPT : STATUS_OK;
        lines->length -= SEAL_BYTES;
    }
    return status;
}

enum status sealed_text_read(const char *path, size_t limit_bytes, struct buffer *lines)
{
    return read_lines(path, limit_bytes, false, lines);
}

enum status sealed_text_read_checked(const char *path, size_t limit_bytes, struct buffer *lines)
{
    return read_lines(path, limit_bytes, true, lines);
}
