/* The format strings of `ottla consume`, with kcat's letters. */
#ifndef OTTLA_CLI_RECORDS_RECORD_FORMAT_H
#define OTTLA_CLI_RECORDS_RECORD_FORMAT_H

#include <stdio.h>

#include "client/records/fetcher.h"

#define RECORD_FORMAT_HELP                                                                     \
    "%s or %v value, %k key, %h headers, %t topic, %p partition, %o offset, %T timestamp, %d " \
    "time in UTC, %S and %K sizes, %%, \\n, \\r, \\t, \\0, \\\\"

/* Writes the bytes of a key, a value or a header. They may be null. */
typedef void record_bytes_writer(FILE *out, struct view bytes);

/* Null if the format is valid; else its first wrong sequence. */
const char *record_format_check(const char *format);

/* Writes a record in a valid format. */
void record_format_write(FILE *out, const char *format, const struct consumed *consumed,
                         record_bytes_writer *write_bytes);

#endif
