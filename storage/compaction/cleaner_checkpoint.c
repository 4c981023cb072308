/* version:2 crc:4 clean_offset:8 clean_position:8 purged_offset:8, then offset:8 time_ms:8 for each
 * horizon. Big-endian; the CRC-32C covers what follows it. */
#include "storage/compaction/cleaner_checkpoint.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>

#include "base/bytes.h"
#include "protocol/crc32c.h"

enum { VERSION = 1, PREFIX_BYTES = 6, HEADER_BYTES = 30, HORIZON_BYTES = 16 };

static void remove_horizons(struct cleaner_checkpoint *checkpoint, uint32_t first, uint32_t count)
{
    assert(first + count <= checkpoint->horizon_count);
    checkpoint->horizon_count -= count;
    memmove(checkpoint->horizons + first, checkpoint->horizons + first + count,
            (checkpoint->horizon_count - first) * sizeof *checkpoint->horizons);
}

/* Never the first one, so that the oldest tombstones do expire. */
static uint32_t least_useful(const struct cleaner_horizon *horizons, int64_t next_time_ms)
{
    uint32_t best = CLEANER_HORIZONS_MAX - 1;
    int64_t best_span_ms = next_time_ms - horizons[best - 1].time_ms;
    for (uint32_t i = 1; i + 1 < CLEANER_HORIZONS_MAX; i++) {
        int64_t span_ms = horizons[i + 1].time_ms - horizons[i - 1].time_ms;
        best = span_ms < best_span_ms ? i : best;
        best_span_ms = span_ms < best_span_ms ? span_ms : best_span_ms;
    }
    return best;
}

void cleaner_checkpoint_add_horizon(struct cleaner_checkpoint *checkpoint,
                                    struct cleaner_horizon horizon)
{
    uint32_t count = checkpoint->horizon_count;
    assert(horizon.offset > checkpoint->purged_offset && horizon.time_ms >= 0);
    assert(count == 0 || horizon.offset > checkpoint->horizons[count - 1].offset);
    if (count == CLEANER_HORIZONS_MAX) {
        remove_horizons(checkpoint, least_useful(checkpoint->horizons, horizon.time_ms), 1);
    }
    checkpoint->horizons[checkpoint->horizon_count++] = horizon;
}

int64_t cleaner_checkpoint_expired(const struct cleaner_checkpoint *checkpoint, int64_t max_offset,
                                   int64_t retention_ms, int64_t now_ms)
{
    int64_t offset = checkpoint->purged_offset;
    for (uint32_t i = 0; i < checkpoint->horizon_count; i++) {
        const struct cleaner_horizon *horizon = &checkpoint->horizons[i];
        if (horizon->offset > max_offset || now_ms - horizon->time_ms < retention_ms) {
            break;
        }
        offset = horizon->offset;
    }
    return offset;
}

void cleaner_checkpoint_purge(struct cleaner_checkpoint *checkpoint, int64_t offset)
{
    assert(offset >= checkpoint->purged_offset && offset <= checkpoint->clean_offset);
    uint32_t count = 0;
    while (count < checkpoint->horizon_count && checkpoint->horizons[count].offset <= offset) {
        count++;
    }
    remove_horizons(checkpoint, 0, count);
    checkpoint->purged_offset = offset;
}

void cleaner_checkpoint_encode(const struct cleaner_checkpoint *checkpoint, struct buffer *out)
{
    size_t start = out->length;
    buffer_append_be16(out, VERSION);
    buffer_append_be32(out, 0);
    buffer_append_be64(out, (uint64_t)checkpoint->clean_offset);
    buffer_append_be64(out, checkpoint->clean_position);
    buffer_append_be64(out, (uint64_t)checkpoint->purged_offset);
    for (uint32_t i = 0; i < checkpoint->horizon_count; i++) {
        buffer_append_be64(out, (uint64_t)checkpoint->horizons[i].offset);
        buffer_append_be64(out, (uint64_t)checkpoint->horizons[i].time_ms);
    }
    struct view checked = {out->data + start + PREFIX_BYTES, out->length - start - PREFIX_BYTES};
    store_be32(out->data + start + 2, crc32c(checked));
}

static bool is_consistent(const struct cleaner_checkpoint *checkpoint)
{
    int64_t offset = checkpoint->purged_offset;
    for (uint32_t i = 0; i < checkpoint->horizon_count; i++) {
        if (checkpoint->horizons[i].offset <= offset || checkpoint->horizons[i].time_ms < 0) {
            return false;
        }
        offset = checkpoint->horizons[i].offset;
    }
    return checkpoint->purged_offset >= 0 && offset <= checkpoint->clean_offset;
}

enum status cleaner_checkpoint_decode(struct view bytes, struct cleaner_checkpoint *checkpoint)
{
    *checkpoint = (struct cleaner_checkpoint){0};
    if (bytes.length >= PREFIX_BYTES && load_be16(bytes.data) > VERSION) {
        return STATUS_UNSUPPORTED;
    }
    if (bytes.length < HEADER_BYTES || load_be16(bytes.data) != VERSION ||
        (bytes.length - HEADER_BYTES) % HORIZON_BYTES != 0 ||
        bytes.length > HEADER_BYTES + CLEANER_HORIZONS_MAX * HORIZON_BYTES ||
        load_be32(bytes.data + 2) !=
            crc32c(view_slice(bytes, PREFIX_BYTES, bytes.length - PREFIX_BYTES))) {
        return STATUS_CORRUPT;
    }
    struct cleaner_checkpoint read = {.clean_offset = (int64_t)load_be64(bytes.data + 6),
                                      .clean_position = load_be64(bytes.data + 14),
                                      .purged_offset = (int64_t)load_be64(bytes.data + 22)};
    for (size_t at = HEADER_BYTES; at < bytes.length; at += HORIZON_BYTES) {
        read.horizons[read.horizon_count++] = (struct cleaner_horizon){
            (int64_t)load_be64(bytes.data + at), (int64_t)load_be64(bytes.data + at + 8)};
    }
    if (!is_consistent(&read)) {
        return STATUS_CORRUPT;
    }
    *checkpoint = read;
    return STATUS_OK;
}
