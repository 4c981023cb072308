/* In CSV every text is quoted, and one that a spreadsheet would take for a formula gets an
 * apostrophe in front. JSON Lines keeps all bytes. */
#include "services/http_api/export.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static const char *const columns[] = {"topic", "partition",  "offset",       "timestamp", "key",
                                      "value", "key_base64", "value_base64", "headers"};

enum { COLUMNS = sizeof columns / sizeof *columns };

static int append_bytes(const char *bytes, size_t length, void *buffer)
{
    buffer_append(buffer, bytes, length);
    return 0;
}

void export_json(const json_t *value, struct buffer *out)
{
    int result = json_dump_callback(value, append_bytes, out, JSON_COMPACT | JSON_ENCODE_ANY);
    assert(result == 0);
    (void)result;
}

static bool is_formula(const char *text, size_t length)
{
    size_t first = strspn(text, " ");
    char *end;
    if (first == length || text[first] == 0 || strchr("=+-@\t\r\n", text[first]) == NULL) {
        return false;
    }
    (void)strtod(text, &end);
    return end != text + length || strspn(text, "+-.0123456789eE") != length;
}

static void append_quoted(const char *text, size_t length, struct buffer *out)
{
    buffer_append(out, "\"'", is_formula(text, length) ? 2 : 1);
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
        export_json(value, out);
    } else if (json_array_size(value) > 0) {
        char *text = json_dumps(value, JSON_COMPACT);
        assert(text != NULL);
        append_quoted(text, strlen(text), out);
        free(text);
    }
}

static void end_field(size_t column, struct buffer *out)
{
    buffer_append(out, column + 1 < COLUMNS ? "," : "\r\n", column + 1 < COLUMNS ? 1 : 2);
}

void export_start(enum export_format format, struct buffer *out)
{
    if (format == EXPORT_JSON) {
        buffer_append(out, "{\"items\":[", strlen("{\"items\":["));
    }
    for (size_t c = 0; c < COLUMNS && format == EXPORT_CSV; c++) {
        buffer_append(out, columns[c], strlen(columns[c]));
        end_field(c, out);
    }
}

/* A decoded key or value replaces the stored one. */
static const json_t *cell_of(const json_t *record, const char *column)
{
    bool is_key = strncmp(column, "key", strlen("key")) == 0;
    bool is_data = is_key || strncmp(column, "value", strlen("value")) == 0;
    const json_t *decoded = json_object_get(record, is_key ? "key_decoded" : "value_decoded");
    const json_t *text = is_data ? json_object_get(decoded, "json") : NULL;
    if (text == NULL) {
        return json_object_get(record, column);
    }
    return strchr(column, '_') == NULL ? text : NULL;
}

void export_record(enum export_format format, const json_t *record, bool is_first,
                   struct buffer *out)
{
    if (format != EXPORT_CSV) {
        buffer_append(out, ",", format == EXPORT_JSON && !is_first);
        export_json(record, out);
        buffer_append(out, "\n", format == EXPORT_JSON_LINES);
        return;
    }
    for (size_t c = 0; c < COLUMNS; c++) {
        append_field(cell_of(record, columns[c]), out);
        end_field(c, out);
    }
}
