/* All separators are literal text. */
#include "cli/records/line_parser.h"

#include <assert.h>
#include <string.h>

static struct view take_text(struct props *props, const char *key, const char *otherwise)
{
    const char *value = props_take(props, key);
    return view_text(value != NULL ? value : otherwise);
}

const char *line_parser_configure(struct arena *arena, struct props *props,
                                  struct line_parser *parser)
{
    *parser = (struct line_parser){
        .key_separator = take_text(props, "key.separator", "\t"),
        .headers_delimiter = take_text(props, "headers.delimiter", "\t"),
        .headers_separator = take_text(props, "headers.separator", ","),
        .headers_key_separator = take_text(props, "headers.key.separator", ":"),
        .null_marker = take_text(props, "null.marker", NULL),
    };
    const char *error = props_take_bool(arena, props, "parse.key", &parser->parses_key);
    error = error ? error : props_take_bool(arena, props, "parse.headers", &parser->parses_headers);
    error = error ? error : props_take_bool(arena, props, "ignore.error", &parser->ignores_errors);
    const struct {
        const char *name;
        struct view text;
    } marks[] = {{"null.marker", parser->null_marker},
                 {"headers.delimiter", parser->headers_delimiter},
                 {"headers.separator", parser->headers_separator},
                 {"headers.key.separator", parser->headers_key_separator},
                 {"key.separator", parser->key_separator}};
    enum { KEY_SEPARATOR = 4 }; /* it may equal the separators of the headers */
    for (int b = 1; b <= KEY_SEPARATOR && error == NULL; b++) {
        if (marks[b].text.length == 0) {
            error = text_format(arena, "%s may not be empty", marks[b].name);
        }
        for (int a = 0; a < (b == KEY_SEPARATOR ? 1 : b) && error == NULL; a++) {
            if (view_equal(marks[a].text, marks[b].text)) {
                error =
                    text_format(arena, "%s and %s may not be equal", marks[a].name, marks[b].name);
            }
        }
    }
    return error;
}

/* Takes the part before the separator off the front of `rest`. */
static bool cut(struct view *rest, struct view separator, struct view *part)
{
    assert(rest->data != NULL && separator.length > 0);
    const uint8_t *found = memmem(rest->data, rest->length, separator.data, separator.length);
    if (found == NULL) {
        return false;
    }
    *part = view_slice(*rest, 0, (size_t)(found - rest->data));
    size_t taken = part->length + separator.length;
    *rest = view_slice(*rest, taken, rest->length - taken);
    return true;
}

static struct view or_null(const struct line_parser *parser, struct view text)
{
    return view_equal(text, parser->null_marker) ? VIEW_NULL : text;
}

static const char *parse_headers(const struct line_parser *parser, struct arena *arena,
                                 struct view rest, struct producer_record *record)
{
    struct record_header *headers = NULL;
    int32_t count = 0;
    bool has_more = true;
    while (has_more && (rest.length > 0 || count == 0)) {
        struct view pair = rest;
        has_more = cut(&rest, parser->headers_separator, &pair);
        struct record_header header = {pair, VIEW_NULL};
        if (cut(&pair, parser->headers_key_separator, &header.key)) {
            header.value = or_null(parser, pair);
        } else if (!parser->ignores_errors) {
            return text_format(arena, "No header key separator found in pair '%.*s'",
                               VIEW_PRINT(pair));
        }
        if (view_equal(header.key, parser->null_marker)) {
            return "A header key equals the null marker";
        }
        *ARRAY_PUSH_TO(arena, headers, count) = header;
    }
    record->headers = headers;
    record->header_count = count;
    return NULL;
}

const char *line_parser_parse(const struct line_parser *parser, struct arena *arena,
                              struct view line, struct producer_record *record)
{
    struct view headers = VIEW_NULL;
    struct view key = VIEW_NULL;
    if (parser->parses_headers && !cut(&line, parser->headers_delimiter, &headers) &&
        !parser->ignores_errors) {
        return "No headers delimiter found";
    }
    if (parser->parses_key && !cut(&line, parser->key_separator, &key) && !parser->ignores_errors) {
        return "No key separator found";
    }
    record->key = parser->parses_key ? or_null(parser, key) : record->key;
    record->value = or_null(parser, line);
    headers = or_null(parser, headers);
    return headers.data != NULL ? parse_headers(parser, arena, headers, record) : NULL;
}
