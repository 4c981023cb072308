/* In CSV every text is quoted, and one that a spreadsheet would take for a formula gets an
 * apostrophe in front. JSON Lines keeps all bytes. */
#include "features/http_api/export.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/memory.h"
#include "base/utf8.h"
#include "client/records/record_json.h"

#define COLUMNS "topic,partition,offset,timestamp,key,value,key_base64,value_base64,headers\r\n"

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

static bool is_number(struct view text)
{
    char *copy = memory_new_zero(1, text.length + 1);
    char *end;
    (void)strtod(memcpy(copy, text.data, text.length), &end);
    bool is_whole = end == copy + text.length && strspn(copy, "+-.0123456789eE") == text.length;
    free(copy);
    return is_whole;
}

static bool is_formula(struct view text)
{
    size_t first = 0;
    while (first < text.length && text.data[first] == ' ') {
        first++;
    }
    return first < text.length && text.data[first] != 0 &&
           strchr("=+-@\t\r\n", text.data[first]) != NULL && !is_number(text);
}

/* The null view is an empty field. */
static void append_quoted(struct view text, const char *end, struct buffer *out)
{
    if (text.data != NULL) {
        buffer_append_text(out, is_formula(text) ? "\"'" : "\"");
        uint8_t *at = buffer_extend(out, 2 * text.length + 1);
        for (size_t i = 0; i < text.length; i++) {
            at[0] = text.data[i];
            at[1] = '"';
            at += text.data[i] == '"' ? 2 : 1;
        }
        *at = '"';
        out->length = (size_t)(at + 1 - out->data);
    }
    buffer_append_text(out, end);
}

void export_start(enum export_format format, struct buffer *out)
{
    buffer_append_text(out, format == EXPORT_JSON  ? "{\"items\":["
                            : format == EXPORT_CSV ? COLUMNS
                                                   : "");
}

/* A decoded key or value replaces the stored one. */
static struct view cell_of(struct view stored, const json_t *decoded)
{
    const json_t *text = json_object_get(decoded, "json");
    return text != NULL
               ? (struct view){(const uint8_t *)json_string_value(text), json_string_length(text)}
               : stored;
}

static void append_row(const struct consumed *one, const json_t *more, struct buffer *out)
{
    const struct record *record = &one->record;
    const struct view data[] = {cell_of(record->key, json_object_get(more, "key_decoded")),
                                cell_of(record->value, json_object_get(more, "value_decoded"))};
    const bool is_text[] = {utf8_is_valid(data[0].data, data[0].length),
                            utf8_is_valid(data[1].data, data[1].length)};
    struct buffer scratch = {0};
    char numbers[80];
    snprintf(numbers, sizeof numbers, ",%d,%" PRId64 ",%" PRId64 ",", (int)one->partition,
             record->offset, record->timestamp);
    append_quoted(view_text(one->topic), numbers, out);
    for (int i = 0; i < 2; i++) {
        append_quoted(is_text[i] ? data[i] : VIEW_NULL, ",", out);
    }
    for (int i = 0; i < 2; i++) {
        if (!is_text[i]) {
            base64_encode(data[i], &scratch);
        }
        append_quoted(is_text[i] ? VIEW_NULL : buffer_view(&scratch), ",", out);
        scratch.length = 0;
    }
    if (record->header_count > 0) {
        record_json_append_headers(record, &scratch);
    }
    append_quoted(record->header_count > 0 ? buffer_view(&scratch) : VIEW_NULL, "\r\n", out);
    buffer_free(&scratch);
}

void export_record(enum export_format format, const struct consumed *one, const json_t *more,
                   bool is_first, struct buffer *out)
{
    if (format == EXPORT_CSV) {
        append_row(one, more, out);
        return;
    }
    buffer_append(out, ",", format == EXPORT_JSON && !is_first);
    record_json_append(one, out);
    if (json_object_size(more) > 0) { /* a comma replaces the braces between the two objects */
        size_t joint = --out->length;
        export_json(more, out);
        out->data[joint] = ',';
    }
    buffer_append(out, "\n", format == EXPORT_JSON_LINES);
}
