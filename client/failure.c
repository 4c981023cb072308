/* Lookup of exception classes and messages by error code. */
#include "client/failure.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "client/failure_table.h"
#include "client/util/text.h"

/* Unknown codes are reported as UNKNOWN_SERVER_ERROR, the first row. */
static const struct failure_row *row_of(int code)
{
    assert(failure_rows[0].code == KAFKA_UNKNOWN_SERVER_ERROR);
    for (const struct failure_row *row = failure_rows; row->exception != NULL; row++) {
        if (row->code == code) {
            return row;
        }
    }
    return &failure_rows[0];
}

const char *failure_exception(int code)
{
    return row_of(code)->exception;
}

const char *failure_default_message(int code)
{
    return row_of(code)->message;
}

struct failure failure_of(struct arena *arena, int code, struct view message)
{
    if (code == KAFKA_NONE) {
        return (struct failure){0};
    }
    return (struct failure){code, message.length > 0 ? text_of(arena, message)
                                                     : failure_default_message(code)};
}

const char *failure_text(struct arena *arena, struct failure failure)
{
    assert(failure.code != KAFKA_NONE && failure.message != NULL);
    return text_format(arena, "%s: %s", failure_exception(failure.code), failure.message);
}

bool failure_set(struct last_failure *last, int code, const char *format, ...)
{
    assert(code != KAFKA_NONE);
    char message[FAILURE_MESSAGE_BYTES];
    va_list list;
    va_start(list, format);
    vsnprintf(message, sizeof message, format, list);
    va_end(list);
    last->code = code;
    memcpy(last->message, message, strlen(message) + 1);
    return false;
}
