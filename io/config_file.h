/* Reads configuration files into UTF-8. They may be in UTF-16 or UTF-32, if a byte order mark says
 * so. */
#ifndef OTTLA_IO_CONFIG_FILE_H
#define OTTLA_IO_CONFIG_FILE_H

#include "base/arena.h"
#include "base/status.h"
#include "base/view.h"

enum { CONFIG_FILE_MAX_BYTES = 1 << 20 };

/* What STATUS_INVALID says of a file. */
#define CONFIG_FILE_NOT_TEXT \
    "is not text in one encoding, or is UTF-16 without a byte order mark; save it as UTF-8"

/* The file's text in the arena. On failure *why is a message that names the file: STATUS_IO when it
 * cannot be read, STATUS_LIMIT when it is too large, STATUS_INVALID when it is not text. */
MUST_USE enum status config_file_read(const char *path, struct arena *arena, struct view *text,
                                      struct view *why);

/* The bytes as text in the arena, without a byte order mark. Single-byte text is copied unchanged.
 * STATUS_INVALID for malformed UTF-16 or UTF-32 and for a NUL character, which is what mixed
 * encodings and binary files come to; STATUS_LIMIT when the arena is full. */
MUST_USE enum status config_file_decode(struct view bytes, struct arena *arena, struct view *text);

/* The text itself when it is valid UTF-8, else converted from ISO 8859-1, which is how Kafka reads
 * server.properties. The null view when the arena is full. */
struct view config_file_utf8(struct view text, struct arena *arena);

/* Whether to go on without an optional file: it is missing or, as for Java and the shell, in a
 * directory that this user may not enter. After any other error the caller reads the file, and so
 * gets either its content or the error. */
bool config_file_is_absent(const char *path);

#endif
