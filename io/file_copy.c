/* Copies a range chunk by chunk. A direct read first writes back the dirty pages of its range, so
 * the comparison needs no sync. */
#include "io/file_copy.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"

enum { CHUNK_BYTES = 1024 * 1024 };

static size_t round_up(size_t bytes)
{
    return (bytes + FILE_ALIGNMENT - 1) / FILE_ALIGNMENT * FILE_ALIGNMENT;
}

static enum status compare(struct file *copy, uint64_t position, struct iovec expected)
{
    size_t skipped = position % FILE_ALIGNMENT;
    size_t length = round_up(skipped + expected.iov_len);
    size_t got = 0;
    uint8_t *memory = memory_new(length + FILE_ALIGNMENT);
    uint8_t *pages = memory + (round_up((uintptr_t)memory) - (uintptr_t)memory);
    enum status status = file_read(copy, position - skipped, pages, length, &got);
    if (status == STATUS_OK &&
        (got < skipped + expected.iov_len ||
         memcmp(pages + skipped, expected.iov_base, expected.iov_len) != 0)) {
        log_error("file", "The copy %s differs from its source after position %" PRIu64 ".",
                  file_path(copy), position);
        status = STATUS_CORRUPT;
    }
    free(memory);
    return status;
}

enum status file_copy_range(struct file *from, struct file *to, uint64_t position, uint64_t end)
{
    assert(position <= end);
    if (position == end) {
        return STATUS_OK;
    }
    struct file *direct = NULL;
    enum status status = file_open(file_path(to), FILE_DIRECT, &direct);
    status = status == STATUS_UNSUPPORTED ? STATUS_OK : status;
    size_t capacity = end - position < CHUNK_BYTES ? (size_t)(end - position) : CHUNK_BYTES;
    struct iovec chunk = {.iov_base = memory_new(capacity)};
    for (; position < end && status == STATUS_OK; position += chunk.iov_len) {
        size_t wanted = end - position < capacity ? (size_t)(end - position) : capacity;
        status = file_read(from, position, chunk.iov_base, wanted, &chunk.iov_len);
        status = status == STATUS_OK && chunk.iov_len < wanted ? STATUS_TRUNCATED : status;
        status = status == STATUS_OK ? file_write(to, position, &chunk, 1) : status;
        status =
            status == STATUS_OK ? compare(direct != NULL ? direct : to, position, chunk) : status;
    }
    free(chunk.iov_base);
    file_unref(direct);
    return status;
}
