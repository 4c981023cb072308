/* The format strings of rpk topic consume and produce. Pure. */
#ifndef OTTLA_CLI_REDPANDA_RPK_FORMAT_H
#define OTTLA_CLI_REDPANDA_RPK_FORMAT_H

#include <stdio.h>

#include "client/records/fetcher.h"
#include "client/records/producer.h"

struct rpk_format {
    struct rpk_field *items;
    int32_t count;
};

struct rpk_field {
    char letter; /* 0: the text */
    struct view text;
    enum { RPK_PLAIN, RPK_HEX, RPK_BASE64, RPK_JSON } encoding;
    struct rpk_format header; /* of %h */
};

/* `letters` are the fields that are allowed. Returns an error message, or null. */
MUST_USE const char *rpk_format_parse(struct arena *arena, const char *text, const char *letters,
                                      struct rpk_format *format);

/* `number` is the value of %i. */
void rpk_format_write(FILE *out, struct rpk_format format, const struct consumed *consumed,
                      int64_t number);

/* Fills %k, %v and %p. Each field ends at the text that follows it. Returns what is wrong with the
 * line, or null. */
MUST_USE const char *rpk_format_read(struct rpk_format format, struct view line,
                                     struct producer_record *record);

#endif
