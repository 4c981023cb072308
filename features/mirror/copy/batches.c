/* Producer ids move up by a constant. That needs no state, and keeps them distinct in a mirror of a
 * mirror, whose source has both copied ids and its own. */
#include "features/mirror/copy/batches.h"

#include <assert.h>

#include "protocol/legacy/stored_messages.h"
#include "protocol/record_delay.h"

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
    /* Unlike a batch, a compressed message loses its first offsets to the cleaner. */
    bool is_cleaned = tip->is_converted && header.base_offset > tip->last.base_offset;
    if (header.base_offset >= tip->next_offset) {
        taken->data = taken->length == 0 ? batch : taken->data;
        assert(taken->data + taken->length == batch);
        taken->length += length;
        *tip = (struct log_tip){end, header, true};
    } else if (end > tip->next_offset || (end == tip->next_offset && tip->last.record_count > 0 &&
                                          !is_cleaned && !is_same_batch(&tip->last, &header))) {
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
        if (status == STATUS_NOT_FOUND || status == STATUS_TRUNCATED ||
            (status == STATUS_UNSUPPORTED && rest.length < length && is_message_set(rest))) {
            break;
        }
        if (status == STATUS_OK) {
            fault = take_batch(records + (batch.data - records), batch.length, tip, taken);
        } else {
            fault = BATCHES_CORRUPT;
        }
    }
    return taken->length > 0 ? BATCHES_VALID : fault;
}

enum batches_fault batches_convert(struct view records, struct buffer *batches)
{
    struct batch_header header;
    enum status status = STATUS_OK;
    size_t max_bytes = records.length; /* the rest is fetched again */
    while (status == STATUS_OK && is_message_set(records) && batches->length < max_bytes) {
        status = stored_messages_convert(&records, 0, batches, &header);
    }
    return batches->length > 0 || status == STATUS_TRUNCATED ? BATCHES_VALID : BATCHES_CORRUPT;
}

/* The max timestamp is the arrival time, so this inverts record_delay_due_ms. */
bool batches_add_delayed(const struct read_delayed_response_record *waiting, int64_t now_ms,
                         struct buffer *batches)
{
    struct batch_builder builder;
    struct record record;
    if (waiting->due_ms < 0 || waiting->due_ms > now_ms + 2 * RECORD_DELAY_MAX_MS ||
        waiting->compression < 0 || waiting->compression >= COMPRESSION_COUNT ||
        waiting->body.length == 0) {
        return false;
    }
    batch_builder_start(&builder);
    batch_builder_add_body(&builder, 0, 0, waiting->body);
    struct record_iterator records =
        record_iterator_start(&builder.header, buffer_view(&builder.records));
    struct record_delay delay = {0};
    if (record_next(&records, &record) == STATUS_OK) {
        delay = record_delay_of(&record);
    }
    if (!delay.is_delayed || delay.is_malformed || delay.at_ms > waiting->due_ms ||
        delay.delay_ms >= waiting->due_ms) {
        buffer_free(&builder.records);
        return false;
    }
    int64_t arrival_ms = waiting->due_ms - (delay.is_relative ? delay.delay_ms + 1 : 0);
    builder.header.max_timestamp =
        delay.at_ms == waiting->due_ms && now_ms < arrival_ms ? now_ms : arrival_ms;
    builder.header.attributes = (uint8_t)waiting->compression;
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, batches);
    return true;
}
