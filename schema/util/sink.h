/* Text or bytes that grow in a task's memory. Start with (struct sink){task}. */
#ifndef OTTLA_SCHEMA_UTIL_SINK_H
#define OTTLA_SCHEMA_UTIL_SINK_H

#include "schema/util/task.h"

struct sink {
    struct task *task;
    char *data;
    size_t length;
    size_t capacity;
};

/* Adds `length` bytes for the caller to fill. */
char *sink_extend(struct sink *sink, size_t length);

/* These append. A code point is written as UTF-8. */
void sink_bytes(struct sink *sink, const void *bytes, size_t length);
void sink_byte(struct sink *sink, unsigned byte);
void sink_text(struct sink *sink, const char *text);
void sink_code_point(struct sink *sink, uint32_t code);
void sink_format(struct sink *sink, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The contents, which a zero byte follows. */
const char *sink_string(const struct sink *sink);
struct view sink_view(const struct sink *sink);

#endif
