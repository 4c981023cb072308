/* Any record survives the way to JSON and back. */
#include "client/records/record_json.h"

#include <assert.h>
#include <float.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"

static void set_bytes(json_t *object, const char *key, const char *base64_key, struct view bytes)
{
    json_t *text =
        bytes.data != NULL ? json_stringn((const char *)bytes.data, bytes.length) : json_null();
    json_object_set_new(object, text != NULL ? key : base64_key,
                        text != NULL ? text : json_of_bytes(bytes));
}

static void set_pair(json_t *object, struct view key, struct view value)
{
    assert(json_is_object(object));
    set_bytes(object, "key", "key_base64", key);
    set_bytes(object, "value", "value_base64", value);
}

json_t *record_json_of(const struct consumed *consumed)
{
    const struct record *record = &consumed->record;
    json_t *object =
        json_pack("{sosisIsI}", "topic", json_of_text(view_text(consumed->topic)), "partition",
                  consumed->partition, "offset", (json_int_t)record->offset, "timestamp",
                  (json_int_t)record->timestamp);
    set_pair(object, record->key, record->value);
    json_t *headers = json_array();
    struct view rest = record->headers;
    struct record_header header;
    for (int32_t i = 0; i < record->header_count && record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        json_t *pair = json_object();
        set_pair(pair, header.key, header.value);
        json_array_append_new(headers, pair);
    }
    json_object_set_new(object, "headers", headers);
    return object;
}

static struct view view_of(const json_t *string)
{
    return (struct view){(const uint8_t *)json_string_value(string), json_string_length(string)};
}

/* With all 17 digits, 19.99 would become 19.989999999999998. */
static char *shortest_text(const json_t *value)
{
    for (size_t digits = DBL_DIG;; digits++) {
        char *text =
            json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(digits));
        assert(text != NULL);
        json_t *parsed = json_loads(text, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
        bool is_exact = digits == DBL_DECIMAL_DIG || json_equal(parsed, value);
        json_decref(parsed);
        if (is_exact) {
            return text;
        }
        free(text);
    }
}

/* Reads the member, or its base64 form, and removes it. False if the base64 is invalid. */
static bool take_bytes(struct arena *arena, json_t *object, const char *key, struct view *bytes)
{
    const char *base64_key = text_format(arena, "%s_base64", key);
    const json_t *encoded = json_object_get(object, base64_key);
    const json_t *plain = json_object_get(object, key);
    bool is_valid = encoded == NULL || (plain == NULL && json_is_string(encoded) &&
                                        base64_decode(arena, view_of(encoded), bytes));
    if (json_is_string(plain) || json_is_null(plain)) {
        *bytes = arena_copy(arena, view_of(plain));
    } else if (plain != NULL) {
        char *text = shortest_text(plain);
        *bytes = arena_copy(arena, view_text(text));
        free(text);
    }
    json_object_del(object, key);
    json_object_del(object, base64_key);
    return is_valid;
}

static const char *take_headers(struct arena *arena, json_t *list, struct producer_record *record)
{
    struct record_header *headers = NULL;
    int32_t count = 0;
    EACH_OF(given, record->headers, record->header_count) {
        *ARRAY_PUSH_TO(arena, headers, count) = *given;
    }
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *pair = json_array_get(list, i);
        struct record_header *header = ARRAY_PUSH_TO(arena, headers, count);
        if (!json_is_object(pair) || !take_bytes(arena, pair, "key", &header->key) ||
            !take_bytes(arena, pair, "value", &header->value) || header->key.data == NULL ||
            json_object_size(pair) > 0) {
            return "A header is not an object with a key and a value";
        }
    }
    record->headers = headers;
    record->header_count = count;
    return list == NULL || json_is_array(list) ? NULL : "\"headers\" is not an array";
}

const char *record_json_take(struct arena *arena, json_t *object, struct producer_record *record)
{
    static const char *const others[] = {"topic",   "partition",   "offset",        "timestamp",
                                         "headers", "key_decoded", "value_decoded", "origin"};
    if (!json_is_object(object)) {
        return "A JSON object is expected";
    }
    const json_t *timestamp = json_object_get(object, "timestamp");
    if (timestamp != NULL && (!json_is_integer(timestamp) || json_integer_value(timestamp) < -1)) {
        return "\"timestamp\" is not a number of milliseconds";
    }
    record->timestamp_ms = timestamp != NULL ? json_integer_value(timestamp) : record->timestamp_ms;
    if (!take_bytes(arena, object, "key", &record->key) ||
        !take_bytes(arena, object, "value", &record->value)) {
        return "A base64 member is invalid, or stands beside its plain form";
    }
    const char *error = take_headers(arena, json_object_get(object, "headers"), record);
    EACH_OF(key, others, (int)(sizeof others / sizeof others[0])) {
        json_object_del(object, *key);
    }
    if (error == NULL && json_object_size(object) > 0) {
        error = text_format(arena, "Unknown member \"%s\" (the record's data goes under \"value\")",
                            json_object_iter_key(json_object_iter(object)));
    }
    return error;
}

const char *record_json_parse(struct arena *arena, struct view line, struct producer_record *record)
{
    json_error_t error;
    json_t *object = json_loadb((const char *)line.data, line.length,
                                JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &error);
    if (object == NULL) {
        return text_format(arena, "Invalid JSON (%s)", error.text);
    }
    const char *problem = record_json_take(arena, object, record);
    json_decref(object);
    return problem;
}
