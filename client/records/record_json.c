/* Any record survives the way to JSON and back. A line is read as text, because a parser's tree
 * would round its numbers. */
#include "client/records/record_json.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/json_escape.h"
#include "base/utf8.h"
#include "client/util/json_span.h"
#include "protocol/search/json_scan.h"

/* False, with a part appended, if the bytes are not UTF-8. */
static bool append_string(struct buffer *out, struct view bytes)
{
    size_t length = 1;
    buffer_append_text(out, "\"");
    while (bytes.length > 0 && length > 0) {
        size_t room = bytes.length + bytes.length / 4 + JSON_ESCAPE_MIN_ROOM;
        length = json_escape(&bytes, buffer_extend(out, room), room);
        out->length -= room - length;
    }
    buffer_append_text(out, "\"");
    return bytes.length == 0;
}

/* `name` has its opening quote and what comes before that. */
static void append_bytes(struct buffer *out, const char *name, struct view bytes)
{
    buffer_append_text(out, name);
    size_t name_end = out->length;
    buffer_append_text(out, bytes.data != NULL ? "\":" : "\":null");
    if (bytes.data != NULL && !append_string(out, bytes)) {
        out->length = name_end;
        buffer_append_text(out, "_base64\":\"");
        base64_encode(bytes, out);
        buffer_append_text(out, "\"");
    }
}

void record_json_append_headers(const struct record *record, struct buffer *out)
{
    struct view rest = record->headers;
    struct record_header header;
    buffer_append_text(out, "[");
    for (int32_t i = 0; i < record->header_count && record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        append_bytes(out, i > 0 ? ",{\"key" : "{\"key", header.key);
        append_bytes(out, ",\"value", header.value);
        buffer_append_text(out, "}");
    }
    buffer_append_text(out, "]");
}

void record_json_append(const struct consumed *consumed, struct buffer *out)
{
    const struct record *record = &consumed->record;
    char numbers[128];
    snprintf(numbers, sizeof numbers,
             ",\"partition\":%d,\"offset\":%" PRId64 ",\"timestamp\":%" PRId64,
             (int)consumed->partition, record->offset, record->timestamp);
    append_bytes(out, "{\"topic", view_text(consumed->topic));
    buffer_append_text(out, numbers);
    append_bytes(out, ",\"key", record->key);
    append_bytes(out, ",\"value", record->value);
    buffer_append_text(out, ",\"headers\":");
    record_json_append_headers(record, out);
    buffer_append_text(out, "}");
}

/* The members of a record or a header. Each has the text of its value, or the null view. */
enum { KEY, KEY_BASE64, VALUE, VALUE_BASE64, PAIR_MEMBERS };
enum { PARTITION = PAIR_MEMBERS, TIMESTAMP, HEADERS };

static const char *const member_names[] = {
    "key",     "key_base64", "value",  "value_base64", "partition",     "timestamp",
    "headers", "topic",      "offset", "key_decoded",  "value_decoded", "origin"};

enum { RECORD_MEMBERS = sizeof member_names / sizeof *member_names };

/* The bytes of a valid JSON string. The null view if it has half of a surrogate pair. */
static struct view unquote(struct arena *arena, struct view quoted)
{
    struct view rest = view_slice(quoted, 1, quoted.length - 2);
    if (memchr(rest.data, '\\', rest.length) == NULL) {
        return rest;
    }
    uint8_t *bytes = arena_take(arena, rest.length + 4, 1);
    size_t length = json_scan_unescape(&rest, bytes, rest.length + 4);
    return utf8_is_valid(bytes, length) ? (struct view){bytes, length} : VIEW_NULL;
}

/* A valid JSON value without the white space between its tokens. */
static struct view compact(struct arena *arena, struct view text)
{
    uint8_t *bytes = arena_take(arena, text.length, 1);
    size_t length = 0;
    bool is_in_string = false;
    for (size_t i = 0; i < text.length; i++) {
        is_in_string ^= text.data[i] == '"';
        if (text.data[i] == '\\') {
            bytes[length++] = text.data[i++];
        } else if (!is_in_string && isspace(text.data[i])) {
            continue;
        }
        bytes[length++] = text.data[i];
    }
    return (struct view){bytes, length};
}

/* Takes the first `count` of the names. Returns what is wrong, or null. */
static const char *split_members(struct arena *arena, struct view object, struct view *members,
                                 int count)
{
    if (!json_take(&object, '{')) {
        return "A JSON object is expected";
    }
    for (bool has_more = !json_take(&object, '}'); has_more; has_more = json_take(&object, ',')) {
        struct view name = unquote(arena, json_take_value(&object));
        int index = 0;
        while (index < count && !view_is(name, member_names[index])) {
            index++;
        }
        if (index == count) {
            return text_format(arena,
                               "Unknown member \"%s\" (the record's data goes under \"value\")",
                               text_printable(arena, name));
        }
        if (members[index].data != NULL) {
            return text_format(arena, "The member \"%s\" is given twice", member_names[index]);
        }
        json_take(&object, ':');
        members[index] = json_take_value(&object);
    }
    return NULL;
}

/* Reads a member, or the base64 form that follows it. Returns what is wrong, or null. */
static const char *read_bytes(struct arena *arena, const struct view *member, struct view *bytes)
{
    const struct view plain = member[0];
    const struct view encoded = member[1];
    if (encoded.data != NULL) {
        struct view text = encoded.data[0] == '"' ? unquote(arena, encoded) : VIEW_NULL;
        return plain.data == NULL && text.data != NULL && base64_decode(arena, text, bytes)
                   ? NULL
                   : "A base64 member is invalid, or stands beside its plain form";
    }
    if (plain.data != NULL && plain.data[0] == '"') {
        *bytes = unquote(arena, plain);
        return bytes->data != NULL ? NULL : "A string has half of a surrogate pair";
    }
    if (plain.data != NULL) {
        *bytes = view_is(plain, "null") ? VIEW_NULL : compact(arena, plain);
    }
    return NULL;
}

static const char *read_headers(struct arena *arena, struct view list,
                                struct producer_record *record)
{
    struct record_header *headers = NULL;
    int32_t count = 0;
    if (!json_take(&list, '[')) {
        return "\"headers\" is not an array";
    }
    EACH_OF(given, record->headers, record->header_count) {
        *ARRAY_PUSH_TO(arena, headers, count) = *given;
    }
    for (bool has_more = !json_take(&list, ']'); has_more; has_more = json_take(&list, ',')) {
        struct view members[PAIR_MEMBERS] = {0};
        struct record_header *header = ARRAY_PUSH_TO(arena, headers, count);
        if (split_members(arena, json_take_value(&list), members, PAIR_MEMBERS) != NULL ||
            read_bytes(arena, &members[KEY], &header->key) != NULL || header->key.data == NULL ||
            read_bytes(arena, &members[VALUE], &header->value) != NULL) {
            return "A header is not an object with a key and a value";
        }
    }
    record->headers = headers;
    record->header_count = count;
    return NULL;
}

static const char *explain_invalid(struct arena *arena, struct view text)
{
    json_error_t error = {.text = "it is nested too deeply"};
    json_decref(json_loadb((const char *)text.data, text.length,
                           JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &error));
    return text_format(arena, "Invalid JSON (%s)", error.text);
}

const char *record_json_parse(struct arena *arena, struct view text, struct producer_record *record)
{
    struct view members[RECORD_MEMBERS] = {0};
    int64_t partition = record->partition;
    if (!json_scan_each(text, &(struct json_step){.index = JSON_STEP_ANY}, 1, NULL, NULL)) {
        return explain_invalid(arena, text);
    }
    const char *error = split_members(arena, text, members, RECORD_MEMBERS);
    if (error != NULL) {
        return error;
    }
    if (members[TIMESTAMP].data != NULL &&
        !text_to_int64(text_of(arena, members[TIMESTAMP]), -1, INT64_MAX, &record->timestamp_ms)) {
        return "\"timestamp\" is not a number of milliseconds";
    }
    if (members[PARTITION].data != NULL && !view_is(members[PARTITION], "null") &&
        !text_to_int64(text_of(arena, members[PARTITION]), 0, INT32_MAX, &partition)) {
        return "\"partition\" must be a number from 0 to 2147483647";
    }
    record->partition = (int32_t)partition;
    error = read_bytes(arena, &members[KEY], &record->key);
    error = error != NULL ? error : read_bytes(arena, &members[VALUE], &record->value);
    return error != NULL || members[HEADERS].data == NULL
               ? error
               : read_headers(arena, members[HEADERS], record);
}
