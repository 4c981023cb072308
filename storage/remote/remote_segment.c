/* A name starts with the base offset and ends in .log, which is what kafka-dump-log needs. */
#include "storage/remote/remote_segment.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "storage/remote/chunk_index.h"

#define DIGITS "0123456789"

enum { OFFSET_DIGITS = 20, EPOCH_DIGITS = 10, ID_DIGITS = 16, INDEX_MAX_BYTES = 256 * 1024 * 1024 };

void remote_segment_encode(const struct remote_segment *segment, struct buffer *out)
{
    assert(segment->base_offset >= 0 && segment->base_offset < segment->end_offset);
    assert(segment->size_bytes > 0);
    buffer_append_be64(out, (uint64_t)segment->base_offset);
    buffer_append_be64(out, (uint64_t)segment->end_offset);
    buffer_append_be64(out, (uint64_t)segment->max_timestamp);
    buffer_append_be64(out, (uint64_t)segment->uploaded_ms);
    buffer_append_be64(out, segment->id);
    buffer_append_be32(out, segment->size_bytes);
    buffer_append_be32(out, (uint32_t)segment->writer_epoch);
    buffer_append_be32(out, (uint32_t)segment->leader_epoch);
}

bool remote_segment_decode(const uint8_t *bytes, struct remote_segment *segment)
{
    *segment = (struct remote_segment){.base_offset = (int64_t)load_be64(bytes),
                                       .end_offset = (int64_t)load_be64(bytes + 8),
                                       .max_timestamp = (int64_t)load_be64(bytes + 16),
                                       .uploaded_ms = (int64_t)load_be64(bytes + 24),
                                       .id = load_be64(bytes + 32),
                                       .size_bytes = load_be32(bytes + 40),
                                       .writer_epoch = (int32_t)load_be32(bytes + 44),
                                       .leader_epoch = (int32_t)load_be32(bytes + 48)};
    return segment->base_offset >= 0 && segment->base_offset < segment->end_offset &&
           segment->size_bytes > 0 && segment->size_bytes <= INT32_MAX &&
           segment->writer_epoch >= 0 && segment->uploaded_ms >= 0;
}

struct object_name remote_segment_name(const char *folder, const struct remote_segment *segment,
                                       const char *suffix)
{
    assert(segment->base_offset >= 0 && segment->writer_epoch >= 0);
    return object_name("%s%020" PRId64 ".%010d.%016" PRIx64 ".%s", folder, segment->base_offset,
                       segment->writer_epoch, segment->id, suffix);
}

static const char *skip_field(const char *at, const char *characters, size_t length)
{
    return at != NULL && strspn(at, characters) == length && at[length] == '.' ? at + length + 1
                                                                               : NULL;
}

bool remote_segment_parse_name(const char *name, uint64_t *id, int64_t *writer_epoch)
{
    const char *epoch_text = skip_field(name, DIGITS, OFFSET_DIGITS);
    const char *id_text = skip_field(epoch_text, DIGITS, EPOCH_DIGITS);
    if (skip_field(id_text, DIGITS "abcdef", ID_DIGITS) == NULL) {
        return false;
    }
    *writer_epoch = strtoll(epoch_text, NULL, 10);
    *id = strtoull(id_text, NULL, 16);
    return true;
}

enum status remote_segment_upload(struct object_store *store, const char *folder,
                                  struct remote_segment *segment, struct view batches,
                                  struct view aborted, struct store_error *error)
{
    struct buffer index = {0};
    enum status status = chunk_index_build(segment, batches, aborted, &index);
    if (status != STATUS_OK) {
        store_fail(error, status, "a local batch is corrupt");
    } else {
        assert(chunk_index_check(buffer_view(&index), segment) == STATUS_OK);
        status =
            object_put(store, remote_segment_name(folder, segment, "log").text, batches, error);
    }
    if (status == STATUS_OK) {
        status = object_put(store, remote_segment_name(folder, segment, "chunks").text,
                            buffer_view(&index), error);
    }
    buffer_free(&index);
    return status;
}

enum status remote_segment_read_index(struct object_store *store, const char *folder,
                                      const struct remote_segment *segment, struct buffer *index,
                                      struct store_error *error)
{
    const struct object_name name = remote_segment_name(folder, segment, "chunks");
    const struct object_range all = {.length = INDEX_MAX_BYTES, .is_whole = true};
    enum status status = object_get(store, name.text, all, index, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = chunk_index_check(buffer_view(index), segment);
    return status == STATUS_OK
               ? status
               : store_fail(error, status, "%s: %s", name.text, status_text(status));
}

enum status remote_segment_describe(struct object_store *store, const char *folder,
                                    struct remote_segment *segment, struct view batches,
                                    struct store_error *error)
{
    const struct object_name name = remote_segment_name(folder, segment, "chunks");
    const struct object_range all = {.length = INDEX_MAX_BYTES, .is_whole = true};
    struct buffer index = {0};
    enum status status = object_get(store, name.text, all, &index, error);
    if (status == STATUS_OK && chunk_index_describe(buffer_view(&index), segment) != STATUS_OK) {
        status = store_fail(error, STATUS_CORRUPT, "%s is corrupt", name.text);
    }
    for (uint32_t i = 0;
         status == STATUS_OK && batches.data != NULL && i < chunk_index_count(buffer_view(&index));
         i++) {
        struct chunk chunk = chunk_index_at(buffer_view(&index), i);
        if (segment->size_bytes > batches.length ||
            chunk_check(&chunk, view_slice(batches, chunk.position, chunk.length), name.text,
                        error) != STATUS_OK) {
            status = store_fail(error, STATUS_INVALID, "%s has other batches", name.text);
        }
    }
    buffer_free(&index);
    return status;
}

enum status remote_segment_download(struct object_store *store, const char *folder,
                                    const struct remote_segment *segment, struct buffer *batches,
                                    struct store_error *error)
{
    const struct object_name name = remote_segment_name(folder, segment, "log");
    struct buffer index = {0};
    enum status status = remote_segment_read_index(store, folder, segment, &index, error);
    if (status == STATUS_OK) {
        status = object_get(store, name.text, (struct object_range){0, segment->size_bytes},
                            batches, error);
    }
    for (uint32_t i = 0; status == STATUS_OK && i < chunk_index_count(buffer_view(&index)); i++) {
        struct chunk chunk = chunk_index_at(buffer_view(&index), i);
        status = chunk_check(&chunk, view_slice(buffer_view(batches), chunk.position, chunk.length),
                             name.text, error);
    }
    buffer_free(&index);
    return status;
}
