/* Properties of the record parsers on any bytes; shared by the unit test and the fuzzer. */
#ifndef OTTLA_TESTS_UNIT_CLI_RECORD_PROPERTIES_H
#define OTTLA_TESTS_UNIT_CLI_RECORD_PROPERTIES_H

#include <assert.h>

#include "cli/shortcuts/position.h"
#include "client/records/record_json.h"
#include "cli/records/internal_record.h"
#include "cli/records/line_parser.h"
#include "cli/records/line_splitter.h"
#include "cli/records/record_format.h"
#include "client/util/units.h"
#include "base/base64.h"

static inline void write_nothing(FILE *out, struct view bytes)
{
    assert(out != NULL && bytes.data == NULL);
}

static inline void check_format_and_size(const char *text)
{
    int64_t size = 0;
    assert(!units_parse_bytes(text, &size) || size >= 0);
    if (record_format_check(text) == NULL) {
        char sink[64];
        FILE *out = fmemopen(sink, sizeof sink, "w");
        record_format_write(out, text, &(struct consumed){.topic = "t"}, write_nothing);
        fclose(out);
    }
}

/* All results of splitting the bytes, when they arrive in pieces of this size. */
static inline struct buffer split_lines(struct view bytes, size_t piece)
{
    struct line_splitter splitter = {.max_bytes = 20};
    struct buffer all = {0};
    for (size_t at = 0; at < bytes.length + piece; at += piece) {
        size_t length = bytes.length - at < piece ? bytes.length - at : piece;
        struct view input = at < bytes.length ? view_slice(bytes, at, length) : VIEW_NULL;
        struct view line;
        enum line_result result;
        while ((result = line_splitter_next(&splitter, &input, &line)) != LINE_NEEDS_INPUT) {
            buffer_append_be16(&all, (uint16_t)result);
            buffer_append(&all, line.data, result == LINE_COMPLETE ? line.length : 0);
        }
    }
    buffer_free(&splitter.partial);
    return all;
}

static inline void check_record_parsers(struct view bytes)
{
    struct arena arena;
    array_arena_init(&arena);
    struct buffer whole = split_lines(bytes, bytes.length + 1);
    struct buffer pieces = split_lines(bytes, 3);
    assert(view_equal(buffer_view(&whole), buffer_view(&pieces)));
    whole.length = 0;
    base64_encode(bytes, &whole);
    struct view decoded;
    assert(base64_decode(&arena, buffer_view(&whole), &decoded) && view_equal(decoded, bytes));
    buffer_free(&whole);
    buffer_free(&pieces);
    check_format_and_size(text_of(&arena, bytes));
    struct position position;
    assert(position_parse(&arena, text_of(&arena, bytes), 1000, &position) != NULL ||
           position.kind != POSITION_TIME || position.value >= 0);
    struct props props = {0};
    struct line_parser parser;
    struct producer_record record = {0};
    props_set(&arena, &props, "parse.headers", "true");
    props_set(&arena, &props, "parse.key", "true");
    assert(line_parser_configure(&arena, &props, &parser) == NULL);
    assert(line_parser_parse(&parser, &arena, bytes, &record) != NULL ||
           record.key.length + record.value.length + 2 <= bytes.length);
    record = (struct producer_record){0};
    assert(record_json_parse(&arena, bytes, &record) != NULL || record.timestamp_ms >= -1);
    for (int topic = INTERNAL_OFFSETS; topic <= INTERNAL_REMOTE_LOG; topic++) {
        struct internal_record internal;
        if (internal_record_decode(topic, bytes, bytes, &internal)) {
            assert(json_is_object(internal.value));
            json_decref(internal.key);
            json_decref(internal.value);
        }
    }
    arena_free(&arena);
}

#endif
