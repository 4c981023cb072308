/* One parser reads messages from a window. The window is either an uncompressed message of the set,
 * or the next bytes of a wrapper's value. The size of a message gives the length of its record, so
 * the record is written before the message has been read to its end. */
#include "protocol/legacy/up_conversion.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "protocol/varint.h"

enum { STEP_COST = 16, CODEC_START_COST = 4096 };

enum field { FIELD_HEAD, FIELD_KEY, FIELD_VALUE_LENGTH, FIELD_VALUE };

struct up_conversion {
    struct up_conversion_options options;
    struct view set; /* the messages that are not begun */
    int8_t magic;
    enum compression source;

    struct message_head outer; /* the current message of the set */
    int32_t count_before;      /* the records before it */
    bool is_in_wrapper;
    struct decompressor decompressor;
    struct view window;

    enum field field;
    size_t left_bytes;                        /* of the field */
    uint8_t gathered[MESSAGE_HEAD_MAX_BYTES]; /* the head, or the value length */
    struct message_head head;
    uint32_t crc;

    struct batch_header header;
    struct staged_compressor compressor;
    struct buffer output;
    uint8_t plain[]; /* CONVERSION_STEP_BYTES for the window, if the set is compressed */
};

static void expect(struct up_conversion *up, enum field field, size_t bytes)
{
    up->field = field;
    up->left_bytes = bytes;
}

static struct view take(struct view *from, size_t max_bytes)
{
    struct view taken = view_slice(*from, 0, max_bytes < from->length ? max_bytes : from->length);
    *from = view_slice(*from, taken.length, from->length - taken.length);
    return taken;
}

struct up_conversion *up_conversion_new(struct view set,
                                        const struct up_conversion_options *options)
{
    assert(is_message_set(set) && options->compression <= COMPRESSION_COUNT);
    int source = set.length > MESSAGE_ATTRIBUTES_AT
                     ? set.data[MESSAGE_ATTRIBUTES_AT] & BATCH_COMPRESSION_MASK
                     : COMPRESSION_NONE;
    /* With zstd or an unknown codec, the first message then fails the check of its codec. */
    source = source <= COMPRESSION_LZ4 ? source : COMPRESSION_NONE;
    size_t plain_bytes = source == COMPRESSION_NONE ? 0 : CONVERSION_STEP_BYTES;
    struct up_conversion *up = memory_new(sizeof *up + plain_bytes);
    enum compression target =
        options->compression == COMPRESSION_COUNT ? (enum compression)source : options->compression;
    *up = (struct up_conversion){
        .options = *options,
        .set = set,
        .magic = (int8_t)set.data[MESSAGE_MAGIC_AT],
        .source = (enum compression)source,
        .window = VIEW_EMPTY,
        .header = {.leader_epoch = -1,
                   .magic = BATCH_MAGIC,
                   .attributes = (int16_t)target,
                   .max_timestamp = -1,
                   .producer_id = -1,
                   .producer_epoch = -1,
                   .base_sequence = -1},
    };
    expect(up, FIELD_HEAD, message_head_bytes(up->magic));
    size_t head_bytes = options->prefix_bytes + BATCH_HEADER_BYTES;
    memset(buffer_extend(&up->output, head_bytes), 0, head_bytes);
    compressor_start(&up->compressor.compressor, target, options->level, COMPRESS_SIZE_UNKNOWN,
                     &up->output);
    return up;
}

/* As in Kafka, the header checksum of a frame of magic 0 is ignored: the decompressor gets a
 * corrected copy of the header, and then the rest of the frame. */
static enum status start_lz4_of_magic_0(struct up_conversion *up, struct view frame)
{
    uint8_t header[LZ4_HEADER_MAX_BYTES];
    size_t length = lz4_header_bytes(frame);
    size_t made = 0;
    if (length == 0) {
        return STATUS_INVALID;
    }
    memcpy(header, take(&frame, length).data, length);
    lz4_header_set_checksum(header, length, false);
    enum status status =
        decompressor_start(&up->decompressor, COMPRESSION_LZ4, (struct view){header, length});
    if (status == STATUS_OK) {
        status = decompressor_read(&up->decompressor, up->plain, CONVERSION_STEP_BYTES, &made);
    }
    bool is_consumed = status == STATUS_OK && made == 0 && up->decompressor.input.length == 0;
    up->decompressor.input = frame;
    return is_consumed ? STATUS_OK : STATUS_INVALID;
}

static enum status open_wrapper(struct up_conversion *up, struct view message)
{
    size_t value_bytes = message_value_bytes(&up->outer);
    struct view value = view_slice(message, message.length - value_bytes, value_bytes);
    assert(!up->is_in_wrapper && message.length == (size_t)up->outer.size + MESSAGE_CRC_AT);
    int32_t length = (int32_t)load_be32(value.data - MESSAGE_LENGTH_BYTES);
    if (!message_has_value_length(&up->outer, length)) {
        return STATUS_INVALID;
    }
    up->is_in_wrapper = true;
    up->count_before = up->header.record_count;
    if (up->source == COMPRESSION_LZ4 && up->magic == 0) {
        return start_lz4_of_magic_0(up, value);
    }
    return decompressor_start(&up->decompressor, up->source, value) == STATUS_OK ? STATUS_OK
                                                                                 : STATUS_INVALID;
}

static enum status next_outer_message(struct up_conversion *up, int64_t *credit)
{
    size_t head_bytes = message_head_bytes(up->magic);
    if (up->set.length < head_bytes) {
        return STATUS_INVALID;
    }
    size_t length = (size_t)load_be32(up->set.data + MESSAGE_SIZE_AT) + MESSAGE_CRC_AT;
    if (length < head_bytes || length > up->set.length) {
        return STATUS_INVALID;
    }
    if (length > up->options.max_bytes) {
        return STATUS_LIMIT;
    }
    struct view message = take(&up->set, length);
    if (message_crc(0, view_slice(message, MESSAGE_MAGIC_AT, length - MESSAGE_MAGIC_AT)) !=
        load_be32(message.data + MESSAGE_CRC_AT)) {
        return STATUS_CORRUPT;
    }
    if (!message_head_read(message.data, up->magic, &up->outer) ||
        (up->outer.attributes & BATCH_COMPRESSION_MASK) != up->source) {
        return STATUS_INVALID;
    }
    if (up->source == COMPRESSION_NONE) {
        up->window = message;
        return STATUS_OK;
    }
    *credit -= CODEC_START_COST + (int64_t)message.length;
    return open_wrapper(up, message);
}

/* Fills the empty window, or makes a step towards that. STATUS_NOT_FOUND at the end of the set. */
static enum status refill(struct up_conversion *up, int64_t *credit)
{
    bool is_between = up->field == FIELD_HEAD && up->left_bytes == message_head_bytes(up->magic);
    assert(up->window.length == 0);
    if (!up->is_in_wrapper) {
        assert(is_between); /* an uncompressed message is in the window as a whole */
        return up->set.length == 0 ? STATUS_NOT_FOUND : next_outer_message(up, credit);
    }
    size_t made = 0;
    enum status status =
        decompressor_read(&up->decompressor, up->plain, CONVERSION_STEP_BYTES, &made);
    if (status == STATUS_NOT_FOUND) {
        up->is_in_wrapper = false;
        return is_between && up->header.record_count > up->count_before ? STATUS_OK
                                                                        : STATUS_INVALID;
    }
    up->window = (struct view){up->plain, made};
    *credit -= (int64_t)made;
    return status == STATUS_OK || status == STATUS_LIMIT ? status : STATUS_INVALID;
}

static void emit(struct up_conversion *up, struct view bytes, int64_t *credit)
{
    *credit -= staged_compressor_write(&up->compressor, bytes, &up->output);
}

static int64_t timestamp_of(const struct up_conversion *up)
{
    bool is_stamped = up->is_in_wrapper && (up->outer.attributes & BATCH_LOG_APPEND_TIME) != 0;
    return is_stamped ? up->outer.timestamp : up->head.timestamp;
}

/* Stored offsets have gaps after a compaction. False unless they ascend and fit one batch. */
static bool advance_offset(struct up_conversion *up)
{
    struct batch_header *header = &up->header;
    int64_t offset = up->options.is_stored ? up->head.offset : header->record_count;
    if (header->record_count == 0) {
        header->base_offset = offset;
        return offset >= 0;
    }
    if (offset <= batch_last_offset(header) || offset - header->base_offset >= INT32_MAX) {
        return false;
    }
    header->last_offset_delta = (int32_t)(offset - header->base_offset);
    return true;
}

/* Only a wrapper of magic 1 has relative offsets. */
static bool finish_stored(struct up_conversion *up)
{
    struct batch_header *header = &up->header;
    if (up->magic == 0) {
        return true;
    }
    if (up->outer.offset < header->last_offset_delta) {
        return false;
    }
    header->base_offset = up->outer.offset - header->last_offset_delta;
    header->attributes =
        (int16_t)(header->attributes | (up->outer.attributes & BATCH_LOG_APPEND_TIME));
    return true;
}

/* Writes the record up to its key. A null value and an empty one have lengths of the same size. */
static enum status begin_record(struct up_conversion *up, int64_t *credit)
{
    struct message_head *head = &up->head;
    struct batch_header *header = &up->header;
    if (!message_head_read(up->gathered, up->magic, head) ||
        (head->attributes & BATCH_COMPRESSION_MASK) != COMPRESSION_NONE || !advance_offset(up)) {
        return STATUS_INVALID;
    }
    int64_t timestamp = timestamp_of(up);
    header->base_timestamp = header->record_count == 0 ? timestamp : header->base_timestamp;
    header->max_timestamp = timestamp > header->max_timestamp ? timestamp : header->max_timestamp;
    int64_t delta = (int64_t)((uint64_t)timestamp - (uint64_t)header->base_timestamp);
    size_t key_bytes = head->key_length > 0 ? (size_t)head->key_length : 0;
    size_t value_bytes = message_value_bytes(head);
    size_t size = 1 + varint_size(delta) + varint_size(header->last_offset_delta) +
                  varint_size(head->key_length) + key_bytes + varint_size((int64_t)value_bytes) +
                  value_bytes + 1;
    if (size > INT32_MAX || header->record_count == INT32_MAX) {
        return STATUS_LIMIT;
    }
    uint8_t bytes[1 + 4 * VARINT64_LIMIT_BYTES];
    size_t length = varint_store(bytes, (int64_t)size);
    bytes[length++] = 0; /* attributes */
    length += varint_store(bytes + length, delta);
    length += varint_store(bytes + length, header->last_offset_delta);
    header->record_count++;
    length += varint_store(bytes + length, head->key_length);
    emit(up, (struct view){bytes, length}, credit);
    up->crc = message_crc(0, (struct view){up->gathered + MESSAGE_MAGIC_AT,
                                           message_head_bytes(up->magic) - MESSAGE_MAGIC_AT});
    expect(up, FIELD_KEY, key_bytes);
    return STATUS_OK;
}

static enum status end_field(struct up_conversion *up, int64_t *credit)
{
    uint8_t bytes[VARINT64_LIMIT_BYTES] = {0};
    assert(up->left_bytes == 0);
    switch (up->field) {
    case FIELD_HEAD:
        return begin_record(up, credit);
    case FIELD_KEY:
        expect(up, FIELD_VALUE_LENGTH, MESSAGE_LENGTH_BYTES);
        return STATUS_OK;
    case FIELD_VALUE_LENGTH: {
        int32_t length = (int32_t)load_be32(up->gathered);
        emit(up, (struct view){bytes, varint_store(bytes, length)}, credit);
        expect(up, FIELD_VALUE, message_value_bytes(&up->head));
        return message_has_value_length(&up->head, length) ? STATUS_OK : STATUS_INVALID;
    }
    default:
        emit(up, (struct view){bytes, 1}, credit); /* no headers */
        expect(up, FIELD_HEAD, message_head_bytes(up->magic));
        return up->crc == up->head.crc ? STATUS_OK : STATUS_CORRUPT;
    }
}

static void read_field(struct up_conversion *up, int64_t *credit)
{
    size_t step = up->left_bytes < CONVERSION_STEP_BYTES ? up->left_bytes : CONVERSION_STEP_BYTES;
    assert(step > 0 && up->window.length > 0);
    struct view bytes = take(&up->window, step);
    if (up->field == FIELD_KEY || up->field == FIELD_VALUE) {
        emit(up, bytes, credit);
    } else {
        size_t total =
            up->field == FIELD_HEAD ? message_head_bytes(up->magic) : MESSAGE_LENGTH_BYTES;
        assert(up->left_bytes <= total);
        memcpy(up->gathered + total - up->left_bytes, bytes.data, bytes.length);
    }
    if (up->field != FIELD_HEAD) {
        up->crc = message_crc(up->crc, bytes);
    }
    up->left_bytes -= bytes.length;
}

static bool is_too_large(const struct up_conversion *up)
{
    size_t size = up->output.length - up->options.prefix_bytes;
    return size > up->options.max_bytes || size > INT32_MAX;
}

enum status up_conversion_run(struct up_conversion *conversion, int64_t *credit,
                              struct view *output, struct batch_header *header)
{
    struct up_conversion *up = conversion;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && !is_too_large(up)) {
        if (*credit <= 0) {
            return STATUS_BUSY;
        }
        *credit -= STEP_COST;
        if (up->left_bytes == 0) {
            status = end_field(up, credit);
        } else if (up->window.length == 0) {
            status = refill(up, credit);
        } else {
            read_field(up, credit);
        }
    }
    if (status == STATUS_NOT_FOUND) {
        staged_compressor_finish(&up->compressor, &up->output);
    } else if (status != STATUS_OK) {
        return status;
    }
    if (is_too_large(up)) {
        return STATUS_LIMIT;
    }
    assert(up->header.record_count > 0);
    size_t prefix_bytes = up->options.prefix_bytes;
    if (up->options.is_stored && !finish_stored(up)) {
        return STATUS_INVALID;
    }
    batch_seal(up->output.data + prefix_bytes, up->output.length - prefix_bytes, &up->header);
    *output = buffer_view(&up->output);
    *header = up->header;
    return STATUS_OK;
}

void up_conversion_free(struct up_conversion *conversion)
{
    if (conversion != NULL) {
        decompressor_free(&conversion->decompressor);
        staged_compressor_free(&conversion->compressor);
        buffer_free(&conversion->output);
        free(conversion);
    }
}
