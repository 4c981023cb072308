/* Walks the generated field tables of a message. */
#include "client/util/json.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/utf8.h"
#include "base/base64.h"
#include "client/util/text.h"
#include "protocol/codec_fields.h"

json_t *json_of_text(struct view text)
{
    if (text.data == NULL) {
        return json_null();
    }
    json_t *string =
        json_stringn((const char *)text.data, text.length); /* null unless it is UTF-8 */
    if (string != NULL) {
        return string;
    }
    struct buffer valid = {0};
    for (size_t at = 0; at < text.length;) {
        size_t length = utf8_character_length(text.data + at, text.length - at);
        struct view part =
            length > 0 ? view_slice(text, at, length) : VIEW_LITERAL(UTF8_REPLACEMENT);
        buffer_append(&valid, part.data, part.length);
        at += length > 0 ? length : 1;
    }
    string = json_stringn_nocheck((const char *)buffer_view(&valid).data, valid.length);
    buffer_free(&valid);
    return string;
}

json_t *json_of_bytes(struct view bytes)
{
    if (bytes.data == NULL) {
        return json_null();
    }
    struct buffer text = {0};
    base64_encode(bytes, &text);
    json_t *string = json_of_text(buffer_view(&text));
    buffer_free(&text);
    return string;
}

static json_t *of_struct(const struct message_struct *shape, int16_t version, const uint8_t *from);

static json_t *of_value(const struct message_field *field, int16_t version, const void *from)
{
    _Static_assert(offsetof(struct message_records, bytes) == 0, "the view comes first");
    char id[UUID_TEXT_LENGTH + 1];
    switch ((enum field_kind)field->kind) {
    case FIELD_BOOL:
        return json_boolean(*(const bool *)from);
    case FIELD_INT8:
        return json_integer(*(const int8_t *)from);
    case FIELD_INT16:
        return json_integer(*(const int16_t *)from);
    case FIELD_UINT16:
        return json_integer(*(const uint16_t *)from);
    case FIELD_INT32:
        return json_integer(*(const int32_t *)from);
    case FIELD_UINT32:
        return json_integer(*(const uint32_t *)from);
    case FIELD_INT64:
        return json_integer(*(const int64_t *)from);
    case FIELD_FLOAT64:
        return isfinite(*(const double *)from) ? json_real(*(const double *)from) : json_null();
    case FIELD_UUID:
        uuid_text(*(const struct uuid *)from, id);
        return json_string(id);
    case FIELD_STRING:
        return json_of_text(*(const struct view *)from);
    case FIELD_BYTES:
    case FIELD_RECORDS:
        return json_of_bytes(*(const struct view *)from);
    default:
        assert(field->kind == FIELD_STRUCT);
        return of_struct(field->structure, version, from);
    }
}

static json_t *of_field(const struct message_field *field, int16_t version, const uint8_t *from)
{
    if ((field->flags & FIELD_ARRAY) == 0) {
        from = (field->flags & FIELD_POINTER) != 0 ? field_pointer(from) : from;
        return from != NULL ? of_value(field, version, from) : json_null();
    }
    struct field_array array = field_array(from);
    json_t *list = array.count < 0 ? json_null() : json_array();
    for (int32_t i = 0; i < array.count; i++) {
        const uint8_t *element = array.elements + (size_t)i * field_value_size(field);
        json_array_append_new(list, of_value(field, version, element));
    }
    return list;
}

/* The field behind `previous` (null: the first) in the order of the schema, which is that of the
 * struct's members. The table has the order of the wire, where tagged fields come last. */
static const struct message_field *next_declared(const struct message_struct *shape,
                                                 const struct message_field *previous)
{
    const struct message_field *next = NULL;
    for (int i = 0; i < shape->field_count; i++) {
        const struct message_field *field = &shape->fields[i];
        if ((previous == NULL || field->offset > previous->offset) &&
            (next == NULL || field->offset < next->offset)) {
            next = field;
        }
    }
    return next;
}

static json_t *of_struct(const struct message_struct *shape, int16_t version, const uint8_t *from)
{
    assert(from != NULL);
    json_t *object = json_object();
    for (const struct message_field *field = next_declared(shape, NULL); field != NULL;
         field = next_declared(shape, field)) {
        const uint8_t *initial = (const uint8_t *)shape->defaults + field->offset;
        if (field_exists(field, version) && field->tag < FIRST_PRIVATE_TAG &&
            (field->tag < 0 || !field_equal(field, version, from + field->offset, initial))) {
            json_object_set_new(object, field->name,
                                of_field(field, version, from + field->offset));
        }
    }
    return object;
}

json_t *json_of_message(const struct message_type *type, int16_t version, const void *message)
{
    assert(version >= type->first_version && version <= type->last_version);
    return of_struct(type->body, version, message);
}

void json_print_and_free(json_t *value, size_t flags)
{
    assert(value != NULL);
    json_dumpf(value, stdout, flags | JSON_ENCODE_ANY);
    json_decref(value);
}

json_t *json_of_string(const char *text)
{
    return json_of_text(view_text(text));
}

json_t *json_of_number(int64_t number)
{
    return number >= 0 ? json_integer(number) : json_null();
}

json_t *json_of_ints(struct ints numbers)
{
    json_t *list = json_array();
    EACH(number, numbers) {
        json_array_append_new(list, json_integer(*number));
    }
    return list;
}

const char *json_text_of(struct arena *arena, const json_t *value)
{
    if (value == NULL || json_is_null(value) || json_is_string(value)) {
        return text_or_null(arena, view_text(json_string_value(value)));
    }
    char *dumped = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    const char *text = text_of(arena, view_text(dumped));
    free(dumped);
    return text;
}

json_t *json_of_texts(const struct view *texts, int32_t count)
{
    json_t *array = json_array();
    EACH_OF(text, texts, count) {
        json_array_append_new(array, json_of_text(*text));
    }
    return array;
}
