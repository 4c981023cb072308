/* A sink doubles its capacity; the task's zeroed memory terminates the text. */
#include "schema/util/sink.h"

#include <assert.h>
#include <string.h>

#include "base/utf8.h"

char *sink_extend(struct sink *sink, size_t length)
{
    assert(sink->length <= sink->capacity);
    if (sink->data == NULL || length >= sink->capacity - sink->length) {
        sink->capacity = 2 * sink->capacity + length + 8;
        sink->data =
            memcpy(task_take(sink->task, sink->capacity, 1), sink_string(sink), sink->length);
    }
    sink->length += length;
    return sink->data + sink->length - length;
}

void sink_bytes(struct sink *sink, const void *bytes, size_t length)
{
    assert(bytes != NULL);
    memcpy(sink_extend(sink, length), bytes, length);
}

void sink_byte(struct sink *sink, unsigned byte)
{
    *sink_extend(sink, 1) = (char)byte;
}

void sink_text(struct sink *sink, const char *text)
{
    sink_bytes(sink, text, strlen(text));
}

void sink_code_point(struct sink *sink, uint32_t code)
{
    uint8_t bytes[4];
    sink_bytes(sink, bytes, utf8_write(code, bytes));
}

void sink_format(struct sink *sink, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const char *text = task_vformat(sink->task, format, arguments);
    va_end(arguments);
    sink_text(sink, text);
}

const char *sink_string(const struct sink *sink)
{
    return sink->data != NULL ? sink->data : "";
}

struct view sink_view(const struct sink *sink)
{
    return (struct view){(const uint8_t *)sink_string(sink), sink->length};
}
