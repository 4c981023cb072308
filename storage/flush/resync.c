/* The writes are direct where possible. On ext4 a page whose first writeback failed stays mapped to
 * an unwritten extent, so a write through the page cache would still read as zeros after a reboot.
 */
#include "storage/flush/resync.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/min_max.h"
#include "io/file.h"
#include "protocol/crc32c.h"

/* A direct write drops every folio that it touches, so a step must not end inside one. */
enum { STEP_BYTES = 2 * 1024 * 1024 };

struct copy {
    const struct resync *resync;
    struct file *cached;
    struct file *direct; /* null: the file system has no direct I/O */
    uint8_t *pages;
    uint32_t crc;
};

static enum status copy_step(struct copy *copy, uint64_t position, size_t length)
{
    size_t got = 0;
    assert(position % FILE_ALIGNMENT == 0 && length % FILE_ALIGNMENT == 0);
    enum status status = file_read(copy->cached, position, copy->pages, length, &got);
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t from = position > copy->resync->from ? position : copy->resync->from;
    uint64_t to = min_u64(position + got, copy->resync->checked_end);
    if (from < to) {
        copy->crc = crc32c_extend(
            copy->crc, (struct view){copy->pages + (from - position), (size_t)(to - from)});
    }
    memset(copy->pages + got, 0, length - got);
    const struct iovec part = {copy->pages, copy->direct != NULL ? length : got};
    return file_write(copy->direct != NULL ? copy->direct : copy->cached, position, &part, 1);
}

static enum status copy_range(struct copy *copy, uint64_t size_bytes)
{
    uint64_t position = copy->resync->from - copy->resync->from % FILE_ALIGNMENT;
    uint64_t end = min_u64(copy->resync->to, size_bytes);
    end += -end % FILE_ALIGNMENT;
    if (position >= end) {
        return STATUS_OK;
    }
    copy->pages = aligned_alloc(FILE_ALIGNMENT, (size_t)min_u64(end - position, STEP_BYTES));
    assert(copy->pages != NULL);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && position < end) {
        size_t length = (size_t)min_u64(end - position, STEP_BYTES - position % STEP_BYTES);
        status = copy_step(copy, position, length);
        position += length;
    }
    free(copy->pages);
    bool is_padded = copy->direct != NULL && end > size_bytes;
    return status == STATUS_OK && is_padded ? file_truncate(copy->cached, size_bytes) : status;
}

enum status resync_run(const char *path, const struct resync *resync)
{
    struct copy copy = {.resync = resync};
    uint64_t size_bytes = 0;
    assert(resync->from <= resync->to && resync->checked_end <= resync->to);
    enum status status = file_open(path, FILE_WRITE, &copy.cached);
    if (status == STATUS_OK) {
        status = file_open(path, FILE_WRITE | FILE_DIRECT, &copy.direct);
        status = status == STATUS_UNSUPPORTED ? STATUS_OK : status;
    }
    status = status == STATUS_OK ? file_size(copy.cached, &size_bytes) : status;
    status = status == STATUS_OK ? copy_range(&copy, size_bytes) : status;
    file_unref(copy.cached);
    file_unref(copy.direct);
    if (status == STATUS_OK && copy.crc != resync->crc) {
        log_error("storage",
                  "The unsynced end of %s has changed since recovery read it, so an earlier write "
                  "did not reach the disk. The journal still has its records.",
                  path);
        return STATUS_IO;
    }
    return status;
}
