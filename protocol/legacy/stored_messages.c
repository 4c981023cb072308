/* Chooses the stored messages that form one batch. */
#include "protocol/legacy/stored_messages.h"

#include "base/bytes.h"
#include "protocol/legacy/up_conversion.h"

size_t stored_message_bytes(struct view messages)
{
    assert(is_message_set(messages));
    return MESSAGE_CRC_AT + (size_t)load_be32(messages.data + MESSAGE_SIZE_AT);
}

/* The bytes of the leading whole messages of one magic that have no attribute. */
static size_t plain_bytes(struct view messages, size_t max_bytes)
{
    size_t end = max_bytes < messages.length ? max_bytes : messages.length;
    struct view rest = view_slice(messages, 0, end);
    while (rest.length > MESSAGE_ATTRIBUTES_AT && rest.data[MESSAGE_ATTRIBUTES_AT] == 0 &&
           rest.data[MESSAGE_MAGIC_AT] == messages.data[MESSAGE_MAGIC_AT] &&
           stored_message_bytes(rest) <= rest.length) {
        size_t length = stored_message_bytes(rest);
        rest = view_slice(rest, length, rest.length - length);
    }
    return end - rest.length;
}

static enum status convert(struct view *messages, size_t length, struct buffer *batches,
                           struct batch_header *header)
{
    static const struct up_conversion_options options = {
        COMPRESSION_COUNT, COMPRESS_LEVEL_DEFAULT, STORED_MESSAGE_MAX_BYTES, .is_stored = true};
    struct up_conversion *up = up_conversion_new(view_slice(*messages, 0, length), &options);
    int64_t credit = INT64_MAX;
    struct view batch;
    enum status status = up_conversion_run(up, &credit, &batch, header);
    if (status == STATUS_OK) {
        buffer_append(batches, batch.data, batch.length);
        *messages = view_slice(*messages, length, messages->length - length);
    }
    up_conversion_free(up);
    return status;
}

/* If a later message is invalid, the first is converted alone. */
enum status stored_messages_convert(struct view *messages, size_t merge_bytes,
                                    struct buffer *batches, struct batch_header *header)
{
    size_t first = stored_message_bytes(*messages);
    if (first > messages->length || first < message_head_bytes(0)) {
        return first > messages->length ? STATUS_TRUNCATED : STATUS_INVALID;
    }
    size_t merged = plain_bytes(*messages, merge_bytes);
    return merged > first && convert(messages, merged, batches, header) == STATUS_OK
               ? STATUS_OK
               : convert(messages, first, batches, header);
}
