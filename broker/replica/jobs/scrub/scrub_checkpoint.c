/* The fields in order, big-endian, in the envelope of storage/remote/layout.h. */
#include "broker/replica/jobs/scrub/scrub_checkpoint.h"

#include <assert.h>
#include <stdio.h>

#include "base/bytes.h"
#include "base/log.h"
#include "io/file_whole.h"
#include "storage/remote/layout.h"

enum { FIELDS = 7, MAX_FILE_BYTES = 4096 };

union fields {
    struct scrub_checkpoint checkpoint;
    uint64_t values[FIELDS];
};

_Static_assert(sizeof(struct scrub_checkpoint) == FIELDS * sizeof(uint64_t), "only 64-bit fields");

static void path_in(const char *directory, char path[FILE_PATH_MAX])
{
    assert(directory != NULL);
    snprintf(path, FILE_PATH_MAX, "%s/scrub.checkpoint", directory);
}

struct scrub_checkpoint scrub_checkpoint_read(const char *directory)
{
    char path[FILE_PATH_MAX];
    struct buffer content = {0};
    union fields fields = {0};
    path_in(directory, path);
    enum status status = file_read_whole(path, MAX_FILE_BYTES, &content);
    struct view body = buffer_view(&content);
    bool is_valid =
        status == STATUS_OK && envelope_open(&body) == STATUS_OK && body.length == sizeof fields;
    for (size_t i = 0; i < FIELDS && is_valid; i++) {
        fields.values[i] = load_be64(body.data + i * sizeof(uint64_t));
        is_valid = fields.values[i] <= INT64_MAX / 2;
    }
    buffer_free(&content);
    if (!is_valid && status != STATUS_NOT_FOUND) {
        log_warn("scrub", "Ignoring the invalid file %s; the next pass replaces it.", path);
    }
    return is_valid ? fields.checkpoint : (struct scrub_checkpoint){0};
}

enum status scrub_checkpoint_write(const char *directory, const struct scrub_checkpoint *checkpoint)
{
    assert(checkpoint->next_group >= 0);
    char path[FILE_PATH_MAX];
    struct buffer content = {0};
    const union fields fields = {*checkpoint};
    envelope_begin(&content);
    for (size_t i = 0; i < FIELDS; i++) {
        store_be64(buffer_extend(&content, sizeof(uint64_t)), fields.values[i]);
    }
    envelope_end(&content);
    path_in(directory, path);
    enum status status = file_replace(path, buffer_view(&content), true);
    buffer_free(&content);
    return status;
}
