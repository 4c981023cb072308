/* Producer ids move up by a constant. That needs no state, and keeps them distinct in a mirror of a
 * mirror, whose source has both copied ids and its own. */
#include "services/mirror/batches.h"

#include <assert.h>

static void map_producer(uint8_t *batch, struct batch_header *header)
{
    if (header->producer_id >= 0) {
        header->producer_id =
            MIRROR_PRODUCER_ID_BASE + header->producer_id % (INT64_MAX - MIRROR_PRODUCER_ID_BASE);
        batch_seal(batch, batch_size_bytes(header), header);
    }
}

/* Either side's cleaner may have removed records or changed the attributes. */
static bool is_same_batch(const struct batch_header *a, const struct batch_header *b)
{
    assert(a->record_count > 0);
    if (a->base_offset != b->base_offset || a->last_offset_delta != b->last_offset_delta ||
        a->producer_id != b->producer_id || a->base_sequence != b->base_sequence) {
        return false;
    }
    if (a->record_count <= a->last_offset_delta || b->record_count <= b->last_offset_delta) {
        return true;
    }
    bool is_intact = a->attributes == b->attributes && !batch_has(a, BATCH_DELETE_HORIZON);
    return is_intact ? a->crc == b->crc : a->max_timestamp == b->max_timestamp;
}

static enum batches_fault take_batch(uint8_t *batch, size_t length, struct log_tip *tip,
                                     struct view *taken)
{
    struct batch_header header;
    if (batch_validate((struct view){batch, length}, &header) != STATUS_OK ||
        header.base_offset < 0 || header.base_offset > MIRROR_MAX_OFFSET ||
        header.last_offset_delta == INT32_MAX ||
        (taken->length > 0 && header.base_offset < tip->next_offset)) {
        return BATCHES_CORRUPT;
    }
    map_producer(batch, &header);
    int64_t end = batch_last_offset(&header) + 1;
    if (header.base_offset >= tip->next_offset) {
        taken->data = taken->length == 0 ? batch : taken->data;
        assert(taken->data + taken->length == batch);
        taken->length += length;
        *tip = (struct log_tip){end, header, true};
    } else if (end > tip->next_offset || (end == tip->next_offset && tip->last.record_count > 0 &&
                                          !is_same_batch(&tip->last, &header))) {
        return BATCHES_DIVERGED;
    } else if (end == tip->next_offset) {
        tip->is_verified = true;
    }
    return BATCHES_VALID;
}

enum batches_fault batches_take(uint8_t *records, size_t length, struct log_tip *tip,
                                struct view *taken)
{
    assert(tip->next_offset >= 0);
    struct view rest = {records, length};
    enum batches_fault fault = BATCHES_VALID;
    *taken = VIEW_EMPTY;
    while (fault == BATCHES_VALID) {
        struct view batch;
        struct batch_header header;
        enum status status = batch_next(&rest, &batch, &header);
        if (status == STATUS_NOT_FOUND || status == STATUS_TRUNCATED) {
            break;
        }
        if (status == STATUS_OK) {
            fault = take_batch(records + (batch.data - records), batch.length, tip, taken);
        } else {
            fault = status == STATUS_UNSUPPORTED ? BATCHES_OLD_FORMAT : BATCHES_CORRUPT;
        }
    }
    return taken->length > 0 ? BATCHES_VALID : fault;
}
