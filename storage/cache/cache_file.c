/* A record is crc:4 length:4 token:8 group:8 term:8 index:8 tag:4 and the payload. The file's
 * suffix names the version. */
#include "storage/cache/cache_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "io/random.h"
#include "protocol/crc32c.h"

#define SUFFIX ".cache1"

enum { CRC_BYTES = 4, HEADER_BYTES = 44 };

void cache_file_encode(struct buffer *bytes, uint64_t token, const struct journal_record *record)
{
    uint8_t header[HEADER_BYTES];
    store_be32(header + 4, (uint32_t)record->payload.length);
    store_be64(header + 8, token);
    store_be64(header + 16, record->group);
    store_be64(header + 24, record->term);
    store_be64(header + 32, record->index);
    store_be32(header + 40, record->tag);
    uint32_t crc = crc32c((struct view){header + CRC_BYTES, HEADER_BYTES - CRC_BYTES});
    store_be32(header, crc32c_extend(crc, slice_view(record->payload)));
    buffer_append(bytes, header, sizeof header);
    buffer_append(bytes, record->payload.data, record->payload.length);
}

bool cache_file_decode(struct view bytes, cache_file_visit *visit, void *context)
{
    bool is_needed = false;
    while (bytes.length >= HEADER_BYTES) {
        const uint8_t *at = bytes.data;
        size_t length = HEADER_BYTES + (size_t)load_be32(at + 4);
        if (length > bytes.length ||
            load_be32(at) != crc32c((struct view){at + CRC_BYTES, length - CRC_BYTES})) {
            break;
        }
        const struct journal_record record = {
            .kind = JOURNAL_ENTRY,
            .group = load_be64(at + 16),
            .term = load_be64(at + 24),
            .index = load_be64(at + 32),
            .tag = load_be32(at + 40),
            .payload = {.data = at + HEADER_BYTES, .length = length - HEADER_BYTES}};
        is_needed = visit(context, load_be64(at + 8), &record) || is_needed;
        bytes = view_slice(bytes, length, bytes.length - length);
    }
    return is_needed;
}

enum status cache_file_create(const char *directory, struct file **file)
{
    char path[FILE_PATH_MAX];
    int length =
        snprintf(path, sizeof path, "%s/%016" PRIx64 SUFFIX, directory, random_below(UINT64_MAX));
    return (size_t)length < sizeof path ? file_open(path, FILE_WRITE | FILE_CREATE, file)
                                        : STATUS_LIMIT;
}

struct load {
    const char *directory;
    cache_file_visit *visit;
    void *context;
    enum status status;
};

static bool load_one(void *context, const char *name, bool is_directory)
{
    struct load *load = context;
    struct buffer bytes = {0};
    char path[FILE_PATH_MAX];
    const char *suffix = strrchr(name, '.');
    if (is_directory || suffix == NULL || strcmp(suffix, SUFFIX) != 0 ||
        (size_t)snprintf(path, sizeof path, "%s/%s", load->directory, name) >= sizeof path) {
        return true;
    }
    load->status = file_read_whole(path, UINT32_MAX, &bytes);
    if (load->status == STATUS_OK &&
        !cache_file_decode(buffer_view(&bytes), load->visit, load->context)) {
        enum status removed = file_remove(path);
        (void)removed; /* the next start tries again */
    }
    buffer_free(&bytes);
    return load->status == STATUS_OK;
}

enum status cache_file_load_all(const char *directory, cache_file_visit *visit, void *context)
{
    struct load load = {directory, visit, context, STATUS_OK};
    enum status status = file_list(directory, load_one, &load);
    return status == STATUS_OK ? load.status : status;
}
