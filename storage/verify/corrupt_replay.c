/* The replay across a corrupt range. The producer state stays exact if the range is one batch that
 * has no producer, or only one flipped bit. */
#include "storage/verify/corrupt_replay.h"

#include <stdlib.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "protocol/crc32c.h"
#include "storage/verify/batch_check.h"

#define CRC32C_POLYNOMIAL 0x82f63b78U

/* The search for a flipped bit takes one step for each bit. */
enum { MAX_CORRECTED_BYTES = 16 * 1024 * 1024 };
enum { CRC_FROM = offsetof(struct batch_layout, attributes) };

/* No corruption turns a producer id and epoch into ten bytes of -1. */
static enum status check_one_batch_without_producer(struct file *file,
                                                    const struct log_corruption *range)
{
    struct batch_check check = {
        .file = file, .position = range->position, .end = range->position + range->length_bytes};
    uint8_t bytes[sizeof(int64_t) + sizeof(int16_t)];
    size_t got = 0;
    enum status status =
        file_read(file, range->position + offsetof(struct batch_layout, producer_id), bytes,
                  sizeof bytes, &got);
    if (status != STATUS_OK) {
        return status;
    }
    bool has_none = got == sizeof bytes;
    for (size_t i = 0; i < got; i++) {
        has_none = has_none && bytes[i] == UINT8_MAX;
    }
    return has_none ? batch_check_last(&check) : STATUS_CORRUPT;
}

/* Whether at most one bit is wrong in the CRC and the bytes that it covers. A CRC is linear, so the
 * change that a flipped bit causes depends only on its distance from the end. */
static bool correct_one_bit(uint8_t *batch, size_t length)
{
    struct view covered = {batch + CRC_FROM, length - CRC_FROM};
    uint32_t difference = crc32c(covered) ^ load_be32(batch + offsetof(struct batch_layout, crc));
    if ((difference & (difference - 1)) == 0) {
        return true;
    }
    uint32_t change = 1;
    for (size_t bit = covered.length * 8; bit-- > 0;) {
        change = (change >> 1) ^ ((change & 1) * CRC32C_POLYNOMIAL);
        if (change == difference) {
            batch[CRC_FROM + bit / 8] ^= (uint8_t)(1U << bit % 8);
            return true;
        }
    }
    return false;
}

/* The range supplies the fields that the CRC does not cover. */
static bool correct_batch(uint8_t *batch, const struct log_corruption *range,
                          struct batch_header *header)
{
    size_t length = (size_t)range->length_bytes;
    store_be64(batch, (uint64_t)range->offset);
    store_be32(batch + offsetof(struct batch_layout, batch_length),
               (uint32_t)(length - BATCH_PREFIX_BYTES));
    batch[offsetof(struct batch_layout, magic)] = BATCH_MAGIC;
    return correct_one_bit(batch, length) &&
           batch_read_header((struct view){batch, length}, header) == STATUS_OK &&
           batch_last_offset(header) == range->next_offset - 1;
}

static enum status replay_corrected(struct partition_log *log, struct log_segment *segment,
                                    struct file *file, const struct log_corruption *range)
{
    if (range->length_bytes < BATCH_HEADER_BYTES || range->length_bytes > MAX_CORRECTED_BYTES) {
        return STATUS_CORRUPT;
    }
    size_t length = (size_t)range->length_bytes;
    uint8_t *batch = memory_new(length);
    struct batch_header header;
    size_t got = 0;
    enum status status = file_read(file, range->position, batch, length, &got);
    if (status == STATUS_OK && (got < length || !correct_batch(batch, range, &header))) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK) {
        log_note_producer(log, segment, &header, (struct view){batch, length});
    }
    free(batch);
    return status;
}

/* The range may have the marker of an open transaction. Or it may have the first batch of an
 * aborted one, whose entry the replay would then drop from the .txnindex. */
static bool may_hide_an_outcome(const struct partition_log *log, const struct log_segment *segment)
{
    const struct log_content *content = log->content;
    size_t first = log_segment_at(content, segment->base_offset);
    for (size_t i = first; i < content->segment_count; i++) {
        if (content->segments[i]->has_aborted_file) {
            return true;
        }
    }
    return log->producers != NULL && producer_state_open_count(log->producers) > 0;
}

enum status corrupt_replay(struct log_recover *recover, struct log_segment *segment,
                           struct file *file, const struct log_corruption *range)
{
    enum status status = check_one_batch_without_producer(file, range);
    if (status == STATUS_CORRUPT) {
        status = replay_corrected(recover->log, segment, file, range);
    }
    /* No repair will bring these records back, so their sequences may be lost with them. */
    if (status == STATUS_CORRUPT && recover->given->is_sole_replica &&
        !may_hide_an_outcome(recover->log, segment)) {
        return STATUS_OK;
    }
    return status;
}
