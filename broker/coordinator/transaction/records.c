/* Converts between transaction_value and the generated message structs. */
#include "broker/coordinator/transaction/records.h"

#include <assert.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "protocol/codec.h"

enum { KEY_TYPE = 0, VALUE_VERSION = 1, PREFIX_BYTES = 2 };
enum { DECODE_LIMIT_BYTES = 256 * 1024 * 1024 };

static void write_message(struct buffer *out, int16_t prefix, const struct message_type *type,
                          const void *message)
{
    buffer_append_be16(out, (uint16_t)prefix);
    message_encode_valid(type, prefix, message, out);
}

void transaction_key_write(struct buffer *out, struct view id)
{
    struct transaction_log_key key = {.transactional_id = id};
    write_message(out, KEY_TYPE, &transaction_log_key_type, &key);
}

void transaction_value_write(struct buffer *out, const struct transaction_value *value)
{
    assert(value->producer_id >= 0 && value->epoch >= 0);
    struct transaction_log_value message = transaction_log_value_default;
    message.producer_id = value->producer_id;
    message.previous_producer_id = value->previous_producer_id;
    message.next_producer_id = value->next_producer_id;
    message.producer_epoch = value->epoch;
    message.transaction_timeout_ms = value->timeout_ms;
    message.transaction_status = (int8_t)value->state;
    message.transaction_partitions = value->partitions.topics;
    message.transaction_partitions_count =
        value->state == TRANSACTION_EMPTY ? -1 : value->partitions.topic_count;
    message.transaction_last_update_timestamp_ms = value->update_ms;
    message.transaction_start_timestamp_ms = value->start_ms;
    message.client_transaction_version = value->version;
    message.is_interrupted = value->is_interrupted;
    message.aborted_below = value->aborted_below;
    message.max_group_id = value->max_group_id;
    message.committed_from = value->history.committed_from;
    message.committed_to = value->history.committed_to;
    write_message(out, VALUE_VERSION, &transaction_log_value_type, &message);
}

/* A key's type is also its message version. */
static bool read_message(struct view bytes, const struct message_type *type, struct arena *arena,
                         void *message)
{
    if (bytes.length < PREFIX_BYTES) {
        return false;
    }
    int16_t version = (int16_t)load_be16(bytes.data);
    struct view body = view_slice(bytes, PREFIX_BYTES, bytes.length - PREFIX_BYTES);
    return message_has_version(type, version) &&
           message_decode(type, version, &body, arena, message) == STATUS_OK;
}

bool transaction_key_read(struct view key, struct view *id)
{
    struct arena arena;
    struct transaction_log_key message;
    arena_init(&arena, DECODE_LIMIT_BYTES);
    bool is_read = read_message(key, &transaction_log_key_type, &arena, &message);
    arena_free(&arena);
    *id = is_read ? message.transactional_id : VIEW_NULL;
    return is_read;
}

static bool is_valid(const struct transaction_log_value *message)
{
    return message->producer_id >= 0 && message->producer_epoch >= 0 &&
           message->transaction_timeout_ms > 0 && message->transaction_status >= 0 &&
           message->transaction_status <= TRANSACTION_COMPLETE_ABORT;
}

bool transaction_value_read(struct view bytes, struct transaction_value *value)
{
    struct arena arena;
    struct transaction_log_value message;
    arena_init(&arena, DECODE_LIMIT_BYTES);
    bool is_read =
        read_message(bytes, &transaction_log_value_type, &arena, &message) && is_valid(&message);
    if (is_read) {
        *value = (struct transaction_value){
            .producer_id = message.producer_id,
            .previous_producer_id = message.previous_producer_id,
            .next_producer_id = message.next_producer_id,
            .epoch = message.producer_epoch,
            .version = message.client_transaction_version,
            .timeout_ms = message.transaction_timeout_ms,
            .state = (enum transaction_state)message.transaction_status,
            .is_interrupted = message.is_interrupted,
            .start_ms = message.transaction_start_timestamp_ms,
            .update_ms = message.transaction_last_update_timestamp_ms,
            .max_group_id = message.max_group_id,
            .history = {true, message.committed_from, message.committed_to},
            .aborted_below =
                message.aborted_below < 0 ? message.producer_epoch + 1 : message.aborted_below,
        };
        partition_set_add(&value->partitions, message.transaction_partitions,
                          message.transaction_partitions_count);
    }
    arena_free(&arena);
    return is_read;
}
