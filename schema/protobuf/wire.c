/* Tags, packed fields, and the ranges of the scalar types. */
#include "schema/protobuf/wire.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "schema/protobuf/literal.h"
#include "schema/protobuf/model.h"

static const struct encoding {
    enum proto_wire wire;
    bool is_zigzag;
    int64_t min;
    uint64_t max;
} encodings[] = {
    [PROTO_UNRESOLVED] = {WIRE_LENGTH},
    [PROTO_DOUBLE] = {WIRE_FIXED64},
    [PROTO_FLOAT] = {WIRE_FIXED32},
    [PROTO_INT64] = {WIRE_VARINT, false, INT64_MIN, INT64_MAX},
    [PROTO_UINT64] = {WIRE_VARINT, false, 0, UINT64_MAX},
    [PROTO_INT32] = {WIRE_VARINT, false, INT32_MIN, INT32_MAX},
    [PROTO_FIXED64] = {WIRE_FIXED64, false, 0, UINT64_MAX},
    [PROTO_FIXED32] = {WIRE_FIXED32, false, 0, UINT32_MAX},
    [PROTO_BOOL] = {WIRE_VARINT, false, 0, 1},
    [PROTO_STRING] = {WIRE_LENGTH},
    [PROTO_GROUP] = {WIRE_GROUP},
    [PROTO_MESSAGE] = {WIRE_LENGTH},
    [PROTO_BYTES] = {WIRE_LENGTH},
    [PROTO_UINT32] = {WIRE_VARINT, false, 0, UINT32_MAX},
    [PROTO_ENUM] = {WIRE_VARINT, false, INT32_MIN, INT32_MAX},
    [PROTO_SFIXED32] = {WIRE_FIXED32, false, INT32_MIN, INT32_MAX},
    [PROTO_SFIXED64] = {WIRE_FIXED64, false, INT64_MIN, INT64_MAX},
    [PROTO_SINT32] = {WIRE_VARINT, true, INT32_MIN, INT32_MAX},
    [PROTO_SINT64] = {WIRE_VARINT, true, INT64_MIN, INT64_MAX},
};

static uint64_t read_bits(struct task *task, struct view *in, enum proto_wire wire)
{
    assert(wire == WIRE_VARINT || wire == WIRE_FIXED32 || wire == WIRE_FIXED64);
    return wire == WIRE_VARINT ? binary_varint(task, in)
                               : binary_fixed(task, in, wire == WIRE_FIXED32 ? 4 : 8);
}

/* `group` is the number of the enclosing group, or 0. */
static struct proto_item read_item(struct task *task, struct view *in, int64_t group)
{
    uint64_t tag = binary_varint(task, in);
    struct proto_item item = {(int64_t)(tag >> 3), tag & 7, 0, {in->data, 0}};
    if (item.number == 0 || item.number > PROTO_MAX_NUMBER || item.wire > WIRE_FIXED32 ||
        (item.wire == WIRE_GROUP_END && item.number != group)) {
        task_reject(task, "The binary data has an invalid Protobuf tag");
    } else if (item.wire == WIRE_LENGTH) {
        item.bytes = binary_take(task, in, binary_varint(task, in));
    } else if (item.wire == WIRE_GROUP) {
        task_enter(task);
        while (read_item(task, in, item.number).wire != WIRE_GROUP_END) {
            item.bytes.length = (size_t)(in->data - item.bytes.data);
        }
        task_leave(task);
    } else if (item.wire != WIRE_GROUP_END) {
        item.bits = read_bits(task, in, item.wire);
    }
    return item;
}

bool proto_next(struct task *task, struct view *in, struct proto_item *item)
{
    if (in->length == 0) {
        return false;
    }
    *item = read_item(task, in, 0);
    return true;
}

void proto_collect(struct task *task, const struct proto_decl *field, struct proto_item item,
                   struct vector *values)
{
    struct proto_item element = proto_item_of(field);
    if (item.wire == element.wire || (item.wire == WIRE_GROUP && field->type == PROTO_MESSAGE)) {
        *VECTOR_NEW(task, values, struct proto_item) = item;
    } else if (item.wire == WIRE_LENGTH && field->label == PROTO_REPEATED &&
               proto_is_numeric(field)) {
        while (item.bytes.length > 0) {
            element.bits = read_bits(task, &item.bytes, element.wire);
            *VECTOR_NEW(task, values, struct proto_item) = element;
        }
    }
}

struct view proto_merge(struct task *task, struct vector values)
{
    struct sink out = {task};
    EACH_IN(const struct proto_item, item, values) {
        if (values.count == 1) {
            return item->bytes;
        }
        sink_bytes(&out, item->bytes.data, item->bytes.length);
    }
    return sink_view(&out);
}

/* Appends the item without its tag. */
static void proto_put_value(struct sink *out, struct proto_item item)
{
    assert(item.wire != WIRE_GROUP_END);
    if (item.wire == WIRE_VARINT) {
        binary_put_varint(out, item.bits);
    } else if (item.wire == WIRE_LENGTH) {
        binary_put_varint(out, item.bytes.length);
        sink_bytes(out, item.bytes.data, item.bytes.length);
    } else if (item.wire == WIRE_GROUP) {
        sink_bytes(out, item.bytes.data, item.bytes.length);
        binary_put_varint(out, (uint64_t)item.number << 3 | WIRE_GROUP_END);
    } else {
        binary_put_fixed(out, item.bits, item.wire == WIRE_FIXED32 ? 4 : 8);
    }
}

void proto_put(struct sink *out, struct proto_item item)
{
    binary_put_varint(out, (uint64_t)item.number << 3 | item.wire);
    proto_put_value(out, item);
}

void proto_put_number(struct sink *out, int64_t number, int64_t value)
{
    proto_put(out, (struct proto_item){number, WIRE_VARINT, (uint64_t)value});
}

void proto_put_bytes(struct sink *out, int64_t number, struct view bytes)
{
    if (bytes.data != NULL) {
        proto_put(out, (struct proto_item){number, WIRE_LENGTH, 0, bytes});
    }
}

struct proto_item proto_item_of(const struct proto_decl *field)
{
    assert(field->kind == DECL_FIELD && field->type <= PROTO_SINT64);
    return (struct proto_item){field->number, encodings[field->type].wire, 0, VIEW_EMPTY};
}

bool proto_is_numeric(const struct proto_decl *field)
{
    enum proto_wire wire = proto_item_of(field).wire;
    return wire != WIRE_LENGTH && wire != WIRE_GROUP;
}

const char *proto_numeric_text(struct task *task, const struct proto_decl *field, uint64_t bits)
{
    const struct encoding *encoding = &encodings[field->type];
    bool is_narrow = encoding->max <= UINT32_MAX;
    assert(proto_is_numeric(field));
    if (field->type <= PROTO_FLOAT) {
        bool is_float = field->type == PROTO_FLOAT;
        return doc_real(task, binary_to_real(bits, is_float), is_float)->text;
    }
    if (field->type == PROTO_BOOL) {
        return bits != 0 ? "true" : "false";
    }
    bits = is_narrow ? (uint32_t)bits : bits;
    bits = encoding->is_zigzag ? bits >> 1 ^ (0 - (bits & 1)) : bits;
    int64_t value = is_narrow ? (int32_t)bits : (int64_t)bits;
    const struct proto_decl *constant =
        field->type == PROTO_ENUM ? proto_by_number(field->value.target, value) : NULL;
    return constant != NULL    ? constant->name
           : encoding->min < 0 ? task_format(task, "%" PRId64, value)
                               : task_format(task, "%" PRIu64, bits);
}

uint64_t proto_numeric_bits(struct task *task, const struct proto_decl *field, const char *text,
                            int base)
{
    static const char *const booleans[] = {"false", "true", "False", "True", NULL};
    const struct encoding *encoding = &encodings[field->type];
    const struct proto_decl *constant =
        field->type == PROTO_ENUM ? proto_by_name(task, field->value.target, text) : NULL;
    uint64_t bits;
    assert(proto_is_numeric(field));
    if (field->type <= PROTO_FLOAT) {
        char *end;
        double number = strtod(text, &end);
        if (end != text && end[*end == 'f'] == 0) {
            return binary_of_real(number, field->type == PROTO_FLOAT);
        }
    } else if (constant != NULL) {
        return (uint64_t)constant->number;
    } else if (field->type == PROTO_BOOL && word_index(booleans, text) >= 0) {
        return (uint64_t)word_index(booleans, text) % 2;
    } else if (proto_parse_integer(text, base, encoding->min, encoding->max, &bits)) {
        return encoding->is_zigzag ? bits << 1 ^ (0 - (bits >> 63)) : bits;
    }
    task_reject(task, "'%.100s' is not a valid %.200s for '%.200s'", text, field->value.name,
                field->full);
}
