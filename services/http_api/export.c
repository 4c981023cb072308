/* In CSV every text is quoted, and one that a spreadsheet would take for a formula gets an
 * apostrophe in front. JSON Lines keeps all bytes. */
#include "services/http_api/export.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void append_json(const json_t *value, struct buffer *out)
{
    char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    assert(text != NULL);
    buffer_append(out, text, strlen(text));
    free(text);
}

void export_json_lines(const json_t *records, struct buffer *out)
{
    for (size_t i = 0; i < json_array_size(records); i++) {
        append_json(json_array_get(records, i), out);
        buffer_append(out, "\n", 1);
    }
}

static void append_quoted(const char *text, size_t length, struct buffer *out)
{
    size_t first = strspn(text, " ");
    bool is_formula = first < length && strchr("=+-@\t\r\n", text[first]) != NULL;
    buffer_append(out, "\"'", is_formula ? 2 : 1);
    for (size_t i = 0; i < length; i++) {
        buffer_append(out, text[i] == '"' ? "\"\"" : &text[i], text[i] == '"' ? 2 : 1);
    }
    buffer_append(out, "\"", 1);
}

static void append_field(const json_t *value, struct buffer *out)
{
    if (json_is_string(value)) {
        append_quoted(json_string_value(value), json_string_length(value), out);
    } else if (json_is_integer(value)) {
        append_json(value, out);
    } else if (json_array_size(value) > 0) {
        char *text = json_dumps(value, JSON_COMPACT);
        assert(text != NULL);
        append_quoted(text, strlen(text), out);
        free(text);
    }
}

void export_csv(const json_t *records, struct buffer *out)
{
    static const char *const columns[] = {"topic", "partition",  "offset",       "timestamp", "key",
                                          "value", "key_base64", "value_base64", "headers"};
    enum { COLUMNS = sizeof columns / sizeof *columns };
    for (size_t row = 0; row <= json_array_size(records); row++) {
        for (size_t c = 0; c < COLUMNS; c++) {
            if (row == 0) {
                buffer_append(out, columns[c], strlen(columns[c]));
            } else {
                append_field(json_object_get(json_array_get(records, row - 1), columns[c]), out);
            }
            buffer_append(out, c + 1 < COLUMNS ? "," : "\r\n", c + 1 < COLUMNS ? 1 : 2);
        }
    }
}
