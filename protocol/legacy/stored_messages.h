/* Converts the messages of magic 0 and 1 in another broker's log, for the mirror and the takeover.
 * Records keep their offsets, timestamps and compression. */
#ifndef OTTLA_PROTOCOL_LEGACY_STORED_MESSAGES_H
#define OTTLA_PROTOCOL_LEGACY_STORED_MESSAGES_H

#include "protocol/legacy/message.h"
#include "protocol/records.h"

enum { STORED_MESSAGE_MAX_BYTES = 128 * 1024 * 1024 };

/* The size of the first message of bytes that satisfy is_message_set. It may exceed them. */
size_t stored_message_bytes(struct view messages);

/* Takes the first message off such bytes, and appends one batch. Uncompressed messages that follow
 * within `merge_bytes` may join it. STATUS_TRUNCATED: the message is cut short. Other errors are
 * those of up_conversion_run. */
MUST_USE enum status stored_messages_convert(struct view *messages, size_t merge_bytes,
                                             struct buffer *batches, struct batch_header *header);

#endif
