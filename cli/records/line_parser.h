/* Turns a line of text into a record, with the properties of Kafka's LineMessageReader. Pure. */
#ifndef OTTLA_CLI_RECORDS_LINE_PARSER_H
#define OTTLA_CLI_RECORDS_LINE_PARSER_H

#include "client/records/producer.h"

/* A line is [headers HEADERS_DELIMITER] [key KEY_SEPARATOR] value. */
struct line_parser {
    bool parses_key;
    bool parses_headers;
    bool ignores_errors; /* a missing separator leaves the key or the headers out */
    struct view key_separator;
    struct view headers_delimiter;
    struct view headers_separator;
    struct view headers_key_separator;
    struct view null_marker; /* null: none */
};

/* Takes the reader properties. Returns an error message, or null. */
MUST_USE const char *line_parser_configure(struct arena *arena, struct props *props,
                                           struct line_parser *parser);

/* Sets the key, value and headers, which point into the line and the arena. Returns what is wrong
 * with the line, or null. */
MUST_USE const char *line_parser_parse(const struct line_parser *parser, struct arena *arena,
                                       struct view line, struct producer_record *record);

#endif
