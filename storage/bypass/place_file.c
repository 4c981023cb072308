/* The log writer's part in a segment file that has placed batches; on the writer's thread. */
#include <assert.h>

#include "storage/bypass/log_places.h"

enum status place_file_trim(struct file *file, uint64_t kept_bytes)
{
    uint64_t size_bytes = 0;
    enum status status = file_size(file, &size_bytes);
    if (status != STATUS_OK || size_bytes <= kept_bytes) {
        return status;
    }
    status = file_truncate(file, kept_bytes);
    return status == STATUS_OK ? file_sync(file) : status;
}

enum status place_file_write_around(struct file *file, uint64_t position, const struct iovec *parts,
                                    const uint32_t *skips, int part_count)
{
    enum status status = STATUS_OK;
    uint64_t end = position;
    int first = 0;
    assert(part_count > 0 && skips != NULL);
    for (int i = 0; i < part_count && status == STATUS_OK; i++) {
        end += parts[i].iov_len + skips[i];
        if (skips[i] > 0 || i + 1 == part_count) {
            bool is_empty = end - skips[i] == position;
            status = is_empty ? status : file_write(file, position, &parts[first], i + 1 - first);
            position = end;
            first = i + 1;
        }
    }
    return status;
}
