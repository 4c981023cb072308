/* Small text files that identify a node, and that no other node can supply. Their last line is a
 * comment with a checksum, which is enough to correct one flipped bit. Any other difference counts
 * as an edit by the operator. All functions block. */
#ifndef OTTLA_STORAGE_VERIFY_SEALED_TEXT_H
#define OTTLA_STORAGE_VERIFY_SEALED_TEXT_H

#include <stddef.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"

/* Replaces the file durably with these lines and their checksum. */
MUST_USE enum status sealed_text_write(const char *path, struct view lines);

/* file_read_whole into an empty buffer, without the checksum line. A flipped bit is corrected, also
 * in the file. */
MUST_USE enum status sealed_text_read(const char *path, size_t limit_bytes, struct buffer *lines);

/* The same, but STATUS_CORRUPT if the file has a checksum that does not match. */
MUST_USE enum status sealed_text_read_checked(const char *path, size_t limit_bytes,
                                              struct buffer *lines);

#endif
