/* Each step writes a piece of the current message, or reads a record.
 * The head of a wrapper is reserved with its first inner message and filled in at the end. */
#include "protocol/legacy/down_conversion.h"

#include <assert.h>

#include "base/bytes.h"
#include "base/min_max.h"

enum { PIECE_COUNT = 4, STEP_COST = 16, CODEC_START_COST = 32 * 1024 };

static bool is_compressed(const struct down_conversion *down)
{
    return batch_compression(&down->header) != COMPRESSION_NONE;
}

static bool has_records(const struct down_conversion *down)
{
    return down->cursor.iterator.left_count > 0 && !batch_has(&down->header, BATCH_CONTROL);
}

static void consume(struct view *from, size_t bytes)
{
    *from = view_slice(*from, bytes, from->length - bytes);
}

enum status down_conversion_start(struct down_conversion *conversion, struct view batch,
                                  const struct batch_header *header,
                                  const struct down_conversion_options *options,
                                  struct buffer *output)
{
    struct down_conversion *down = conversion;
    assert(batch.length == batch_size_bytes(header));
    assert(options->magic == 0 || options->magic == 1);
    down->is_cut = false;
    down->options = *options;
    down->header = *header;
    down->output = output;
    down->start_bytes = output->length;
    down->next_piece = PIECE_COUNT;
    down->first_offset = -1;
    staged_compressor_free(&down->compressor);
    down->cursor.max_record_bytes = options->max_record_bytes;
    record_cursor_start(&down->cursor, batch, header);
    return has_records(down) && batch_compression(header) == COMPRESSION_ZSTD ? STATUS_UNSUPPORTED
                                                                              : STATUS_OK;
}

static uint8_t timestamp_attribute(const struct down_conversion *down)
{
    return down->options.magic == 0 ? 0 : down->header.attributes & BATCH_LOG_APPEND_TIME;
}

static size_t wrapper_head_bytes(const struct down_conversion *down)
{
    return message_head_bytes(down->options.magic) + MESSAGE_LENGTH_BYTES;
}

static void open_wrapper(struct down_conversion *down)
{
    enum compression compression = batch_compression(&down->header);
    assert(down->output->length == down->start_bytes && compression != COMPRESSION_ZSTD);
    down->outer = (struct message_head){
        .magic = down->options.magic,
        .attributes = (uint8_t)(compression | timestamp_attribute(down)),
        .timestamp = -1,
        .key_length = -1,
    };
    (void)buffer_extend(down->output, wrapper_head_bytes(down));
    compressor_start(&down->compressor.compressor, compression, COMPRESS_LEVEL_DEFAULT,
                     COMPRESS_SIZE_UNKNOWN, down->output);
}

static void close_wrapper(struct down_conversion *down)
{
    staged_compressor_finish(&down->compressor, down->output);
    uint8_t *start = down->output->data + down->start_bytes;
    size_t length = down->output->length - down->start_bytes;
    size_t head_bytes = wrapper_head_bytes(down);
    assert(length > head_bytes && length <= INT32_MAX);
    if (batch_compression(&down->header) == COMPRESSION_LZ4 && down->options.magic == 0) {
        struct view frame = {start + head_bytes, length - head_bytes};
        lz4_header_set_checksum(start + head_bytes, lz4_header_bytes(frame), true);
    }
    down->outer.size = (int32_t)(length - MESSAGE_CRC_AT);
    message_head_write(start, &down->outer);
    store_be32(start + head_bytes - MESSAGE_LENGTH_BYTES, (uint32_t)(length - head_bytes));
    store_be32(start + MESSAGE_CRC_AT,
               message_crc(0, (struct view){start + MESSAGE_MAGIC_AT, length - MESSAGE_MAGIC_AT}));
}

static int32_t length_of(struct view bytes)
{
    return bytes.data == NULL ? -1 : (int32_t)bytes.length;
}

/* Lays out the message of a record as pieces, unless it does not fit. */
static void begin_message(struct down_conversion *down, const struct record *record,
                          int64_t *credit)
{
    size_t head_bytes = message_head_bytes(down->options.magic);
    size_t bytes = head_bytes + record->key.length + MESSAGE_LENGTH_BYTES + record->value.length;
    assert(down->next_piece == PIECE_COUNT && record->offset >= down->options.from_offset);
    size_t used = down->output->length + down->compressor.staged.length;
    if (down->output->length > 0 && used + bytes > down->options.max_bytes) {
        down->is_cut = true;
        return;
    }
    if (down->first_offset < 0) {
        down->first_offset = record->offset;
        if (is_compressed(down)) {
            open_wrapper(down);
            *credit -= CODEC_START_COST;
        }
    }
    bool is_relative = is_compressed(down) && down->options.magic == 1;
    const struct message_head head = {
        .offset = is_relative ? record->offset - down->first_offset : record->offset,
        .size = (int32_t)(bytes - MESSAGE_CRC_AT),
        .magic = down->options.magic,
        .attributes = timestamp_attribute(down),
        .timestamp = record->timestamp,
        .key_length = length_of(record->key),
    };
    down->outer.offset = record->offset;
    if (record->timestamp > down->outer.timestamp) {
        down->outer.timestamp = record->timestamp;
    }
    message_head_write(down->head, &head);
    store_be32(down->value_length, (uint32_t)length_of(record->value));
    down->pieces[0] = (struct view){down->head, head_bytes};
    down->pieces[1] = record->key;
    down->pieces[2] = (struct view){down->value_length, MESSAGE_LENGTH_BYTES};
    down->pieces[3] = record->value;
    down->next_piece = 0;
    uint32_t crc = message_crc(
        0, view_slice(down->pieces[0], MESSAGE_MAGIC_AT, head_bytes - MESSAGE_MAGIC_AT));
    for (size_t i = 1; i < PIECE_COUNT; i++) {
        crc = message_crc(crc, down->pieces[i]);
    }
    store_be32(down->head + MESSAGE_CRC_AT, crc);
}

static void write_piece(struct down_conversion *down, int64_t *credit)
{
    assert(down->next_piece < PIECE_COUNT && down->first_offset >= 0);
    struct view *piece = &down->pieces[down->next_piece];
    if (piece->length > 0) {
        struct view bytes = view_slice(*piece, 0, min_u64(piece->length, CONVERSION_STEP_BYTES));
        *credit -= staged_compressor_write(&down->compressor, bytes, down->output);
        consume(piece, bytes.length);
    }
    down->next_piece += piece->length == 0 ? 1 : 0;
}

static enum status next_record(struct down_conversion *down, int64_t *credit)
{
    struct record record;
    enum status status = record_cursor_next(&down->cursor, credit, &record);
    if (status != STATUS_OK && status != STATUS_LIMIT) {
        return status == STATUS_UNSUPPORTED ? STATUS_LIMIT : status;
    }
    *credit -= (int64_t)record.headers.length;
    if (record.offset < down->options.from_offset) {
        return STATUS_OK;
    }
    if (status == STATUS_LIMIT) {
        down->is_cut = true;
        return down->first_offset < 0 ? STATUS_LIMIT : STATUS_OK;
    }
    begin_message(down, &record, credit);
    return STATUS_OK;
}

enum status down_conversion_run(struct down_conversion *conversion, int64_t *credit)
{
    struct down_conversion *down = conversion;
    enum status status = STATUS_OK;
    assert(down->output != NULL && down->options.from_offset >= 0);
    while (status == STATUS_OK || status == STATUS_BUSY) {
        if (*credit <= 0) {
            return STATUS_BUSY;
        }
        if (down->next_piece < PIECE_COUNT) {
            write_piece(down, credit);
        } else if (!has_records(down) || down->is_cut) {
            break;
        } else {
            status = next_record(down, credit);
        }
        *credit -= STEP_COST;
    }
    if (status != STATUS_OK) {
        down->output->length = down->start_bytes;
    } else if (down->first_offset >= 0 && is_compressed(down)) {
        close_wrapper(down);
    }
    return status;
}

void down_conversion_free(struct down_conversion *conversion)
{
    record_cursor_free(&conversion->cursor);
    staged_compressor_free(&conversion->compressor);
    *conversion = (struct down_conversion){0};
}
