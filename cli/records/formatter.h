/* The message formatters of kafka-console-consumer. */
#ifndef OTTLA_CLI_RECORDS_FORMATTER_H
#define OTTLA_CLI_RECORDS_FORMATTER_H

#include "client/records/consumer.h"
#include "cli/records/deserializer.h"
#include "cli/records/internal_record.h"

/* In the order of the output. */
enum formatter_column {
    COLUMN_TIMESTAMP,
    COLUMN_PARTITION,
    COLUMN_OFFSET,
    COLUMN_DELIVERY,
    COLUMN_EPOCH,
    COLUMN_HEADERS,
    COLUMN_KEY,
    COLUMN_VALUE,
    COLUMN_COUNT,
};

/* buffer_free(&line) releases it. */
struct formatter {
    enum internal_topic internal; /* not INTERNAL_NONE: JSON in place of the columns */
    int16_t first_type;           /* of the internal records that are printed */
    int16_t last_type;
    bool prints[COLUMN_COUNT];
    enum deserializer deserializers[COLUMN_COUNT];
    const char *column_separator;
    const char *line_separator;
    const char *headers_separator;
    const char *null_literal;
    bool skips_errors;
    struct buffer line;
};

/* Sets up the formatter of a Java class (null: the default one) and takes its properties. Returns
 * an error message, or null. */
MUST_USE const char *formatter_configure(struct arena *arena, const char *class_name,
                                         struct props *props, struct formatter *formatter);

/* The `print` of struct consume_records; the context is the formatter. */
bool formatter_print(void *context, const struct consumed *consumed);

#endif
