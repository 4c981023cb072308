/* Splits a stream of bytes into lines that end with LF, CRLF or CR. Pure. */
#ifndef OTTLA_CLI_RECORDS_LINE_SPLITTER_H
#define OTTLA_CLI_RECORDS_LINE_SPLITTER_H

#include <stdbool.h>

#include "base/buffer.h"

/* Starts zeroed, with `max_bytes` set; buffer_free(&partial) releases it. */
struct line_splitter {
    size_t max_bytes;
    int64_t number; /* of the last line, from 1 */
    struct buffer partial;
    bool is_too_long;
    bool follows_cr;
    bool ignores_breaks; /* set by the caller: the whole stream is one line, of any bytes */
};

enum line_result {
    LINE_NEEDS_INPUT,
    LINE_COMPLETE, /* a UTF-8 byte order mark is dropped from the first line */
    LINE_TOO_LONG, /* the line is skipped */
    LINE_UTF16,    /* the first line starts with a UTF-16 byte order mark */
};

/* Takes the next line off `input`. A null input stands for the end of the stream. The line is valid
 * until the next call. */
enum line_result line_splitter_next(struct line_splitter *splitter, struct view *input,
                                    struct view *line);

#endif
