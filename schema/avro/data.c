/* Counts in the data allocate nothing in advance; the task's limits end a false one. */
#include "schema/avro/data.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "schema/avro/logical.h"
#include "schema/util/binary.h"

static const struct doc *decode(struct task *task, const struct avro_type *type, struct view *in,
                                bool is_avro_json);

static struct view take_sized(struct task *task, struct view *in)
{
    return binary_take(task, in, (uint64_t)binary_zigzag(task, in));
}

static const void *take_member(struct task *task, const struct avro_type *type, struct view *in)
{
    int64_t index = binary_zigzag(task, in);
    if (index < 0 || index >= type->members.count) {
        task_reject(task, "The data has an invalid index for %.200s", type->name.full);
    }
    return type->members.items[index];
}

static const struct doc *decode_integer(struct task *task, const struct avro_type *type,
                                        int64_t number, bool is_avro_json)
{
    const struct doc *logical = is_avro_json ? NULL : avro_time_of(task, type, number);
    return logical != NULL ? logical : doc_integer(task, number);
}

static const struct doc *decode_bytes(struct task *task, const struct avro_type *type,
                                      struct view bytes, bool is_avro_json)
{
    const struct doc *logical = is_avro_json ? NULL : avro_decimal_of(task, type, bytes);
    if (logical != NULL) {
        return logical;
    }
    struct sink text = {task};
    for (size_t i = 0; i < bytes.length; i++) {
        sink_code_point(&text, bytes.data[i]);
    }
    return doc_of_bytes(task, sink_view(&text));
}

static const struct doc *decode_branch(struct task *task, const struct avro_type *branch,
                                       struct view *in, bool is_avro_json)
{
    assert(branch->kind != AVRO_UNION);
    const struct doc *value = decode(task, branch, in, is_avro_json);
    if (!is_avro_json || branch->kind == AVRO_NULL) {
        return value;
    }
    struct doc *wrapper = doc_object(task);
    doc_set(task, wrapper, branch->name.full, value);
    return wrapper;
}

static const struct doc *decode_container(struct task *task, const struct avro_type *type,
                                          struct view *in, bool is_avro_json)
{
    struct doc *doc = type->kind == AVRO_ARRAY ? doc_array(task) : doc_object(task);
    assert((type->kind == AVRO_RECORD) == (type->element == NULL));
    task_enter(task);
    EACH_IN(const struct avro_field, field, type->members) {
        doc_set(task, doc, field->name, decode(task, field->type, in, is_avro_json));
    }
    for (int64_t count; type->element != NULL && (count = binary_zigzag(task, in)) != 0;) {
        if (count < 0) {
            binary_zigzag(task, in); /* the block's size */
        }
        for (; count != 0; count += count < 0 ? 1 : -1) {
            if (type->kind == AVRO_MAP) {
                const char *key = doc_of_bytes(task, take_sized(task, in))->text;
                doc_set(task, doc, key, decode(task, type->element, in, is_avro_json));
            } else {
                doc_push(task, doc, decode(task, type->element, in, is_avro_json));
            }
        }
    }
    task_leave(task);
    return doc;
}

static const struct doc *decode(struct task *task, const struct avro_type *type, struct view *in,
                                bool is_avro_json)
{
    bool is_float = type->kind == AVRO_FLOAT;
    switch (type->kind) {
    case AVRO_NULL:
        return doc_new(task, DOC_NULL, "null");
    case AVRO_BOOLEAN:
        return doc_boolean(task, binary_fixed(task, in, 1) == 1);
    case AVRO_INT:
    case AVRO_LONG:
        return decode_integer(task, type, binary_zigzag(task, in), is_avro_json);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return doc_real(task, binary_to_real(binary_fixed(task, in, is_float ? 4 : 8), is_float),
                        is_float);
    case AVRO_BYTES:
        return decode_bytes(task, type, take_sized(task, in), is_avro_json);
    case AVRO_FIXED:
        return decode_bytes(task, type, binary_take(task, in, (uint64_t)type->size), is_avro_json);
    case AVRO_STRING:
        return doc_of_bytes(task, take_sized(task, in));
    case AVRO_ENUM:
        return doc_string(task, take_member(task, type, in));
    case AVRO_UNION:
        return decode_branch(task, take_member(task, type, in), in, is_avro_json);
    default:
        return decode_container(task, type, in, is_avro_json);
    }
}

const struct doc *avro_decode(struct task *task, const struct avro_type *type, struct view data,
                              bool is_avro_json)
{
    if (type->kind == AVRO_BYTES) { /* Confluent's serializers write no length here */
        return decode_bytes(task, type, data, is_avro_json);
    }
    const struct doc *doc = decode(task, type, &data, is_avro_json);
    if (data.length > 0) {
        task_reject(task, "%zu bytes follow the Avro value", data.length);
    }
    return doc;
}

/* Encoding ------------------------------------------------------------------------------------ */

struct encoding {
    struct sink *out;
    const struct avro_type *type;
    const struct doc *value;
    const char *field; /* for messages; null at the top */
    bool is_avro_json;
};

static void encode(struct task *task, void *context);

static void encode_part(const struct encoding *whole, const struct avro_type *type,
                        const struct doc *value, const char *field)
{
    encode(whole->out->task, &(struct encoding){whole->out, type, value,
                                                field != NULL          ? field
                                                : whole->field != NULL ? whole->field
                                                                       : "value",
                                                whole->is_avro_json});
}

static void require(const struct encoding *at, bool holds)
{
    if (!holds) {
        const char *logical = doc_get_text(at->out->task, at->type->doc, "logicalType");
        task_step(at->out->task, 16);
        task_reject(at->out->task, "'%.200s' is not a valid %.200s",
                    at->field != NULL ? at->field : "value",
                    logical != NULL ? logical : at->type->name.full);
    }
}

static void put_sized(struct sink *out, struct view bytes)
{
    binary_put_zigzag(out, (int64_t)bytes.length);
    sink_bytes(out, bytes.data, bytes.length);
}

static void put_bytes(const struct encoding *at, struct view bytes)
{
    require(at, bytes.data != NULL &&
                    (at->type->kind == AVRO_BYTES || (int64_t)bytes.length == at->type->size));
    if (at->type->kind == AVRO_BYTES && at->field != NULL) {
        binary_put_zigzag(at->out, (int64_t)bytes.length);
    }
    sink_bytes(at->out, bytes.data, bytes.length);
}

static void encode_text(struct task *task, const struct encoding *at)
{
    const struct avro_type *type = at->type;
    struct sink bytes = {task};
    require(at, at->value->kind == DOC_STRING);
    if (type->kind == AVRO_STRING) {
        put_sized(at->out, doc_text_bytes(task, at->value->text));
        return;
    }
    if (type->kind == AVRO_ENUM) {
        task_step(task, (size_t)type->members.count);
        require(at, dict_get(task, &type->by_name, at->value->text) != NULL);
        binary_put_zigzag(at->out,
                          word_index((const char *const *)type->members.items, at->value->text));
        return;
    }
    if (!at->is_avro_json && avro_is_logical_text(task, type, at->value->text)) {
        put_bytes(at, avro_decimal_bytes(task, type, at->value->text));
        return;
    }
    for (const uint8_t *in = (const uint8_t *)at->value->text; *in != 0; in += *in < 0x80 ? 1 : 2) {
        require(at, *in < 0x80 || (*in <= 0xc3 && in[1] != 0));
        sink_byte(&bytes, *in < 0x80 ? *in : (unsigned)(in[0] << 6 | (in[1] & 0x3f)));
    }
    put_bytes(at, sink_view(&bytes));
}

static void encode_record(struct task *task, const struct encoding *at)
{
    require(at, at->value->kind == DOC_OBJECT);
    EACH_IN(const struct doc_member, member, at->value->items) {
        if (dict_get(task, &at->type->by_name, member->name) == NULL) {
            task_reject(task, "%.200s has no field '%.200s'", at->type->name.full, member->name);
        }
    }
    EACH_IN(const struct avro_field, field, at->type->members) {
        const struct doc *value = doc_get(task, at->value, field->name);
        if (value == NULL && field->default_value == NULL) {
            task_reject(task, "The field '%.200s' is missing, and has no default", field->name);
        }
        struct encoding record = *at;
        record.is_avro_json |= value == NULL;
        encode_part(&record, field->type, value != NULL ? value : field->default_value,
                    field->name);
    }
}

static void encode_collection(struct task *task, const struct encoding *at)
{
    require(at, at->value->kind == (at->type->kind == AVRO_MAP ? DOC_OBJECT : DOC_ARRAY));
    if (at->value->items.count > 0) {
        binary_put_zigzag(at->out, at->value->items.count);
    }
    EACH_IN(const struct doc, item, doc_items(at->value, DOC_ARRAY)) {
        encode_part(at, at->type->element, item, NULL);
    }
    EACH_IN(const struct doc_member, member, doc_items(at->value, DOC_OBJECT)) {
        put_sized(at->out, doc_text_bytes(task, member->name));
        encode_part(at, at->type->element, member->value, NULL);
    }
    binary_put_zigzag(at->out, 0);
}

/* The first round looks for a wrapped value. The error is that of the last branch but null. */
static void encode_union(struct task *task, const struct encoding *at)
{
    int count = at->type->members.count;
    bool has_failed = false;
    for (int i = at->value->items.count == 1 ? 0 : count; i < 2 * count; i++) {
        const struct avro_type *branch = at->type->members.items[i % count];
        const struct doc *value =
            i < count ? doc_get(task, at->value, branch->name.full) : at->value;
        struct sink out = {task};
        task_step(task, 1);
        if (value == NULL || (branch->kind == AVRO_NULL) != (value->kind == DOC_NULL)) {
            continue;
        }
        if (task_try(task, encode,
                     &(struct encoding){&out, branch, value,
                                        at->field != NULL ? at->field : "value",
                                        at->is_avro_json})) {
            binary_put_zigzag(at->out, i % count);
            sink_bytes(at->out, sink_string(&out), out.length);
            return;
        }
        has_failed = true;
        if (task->code == TASK_LIMIT) {
            break;
        }
    }
    require(at, has_failed);
    task_fail(task, task->code, "%s", task_format(task, "%s", task->message));
}

static void encode_primitive(struct task *task, const struct encoding *at)
{
    enum avro_kind kind = at->type->kind;
    require(at, avro_is_default_of(task, at->type, at->value));
    assert(at->value->text != NULL);
    if (kind == AVRO_BOOLEAN) {
        sink_byte(at->out, doc_is_true(at->value));
    } else if (kind == AVRO_INT || kind == AVRO_LONG) {
        binary_put_zigzag(at->out, strtoll(at->value->text, NULL, 10));
    } else if (kind != AVRO_NULL) {
        require(at,
                at->is_avro_json || !binary_real_overflows(at->value->text, kind == AVRO_FLOAT));
        binary_put_fixed(at->out, binary_of_real(strtod(at->value->text, NULL), kind == AVRO_FLOAT),
                         kind == AVRO_FLOAT ? 4 : 8);
    }
}

static void encode(struct task *task, void *context)
{
    const struct encoding *at = context;
    task_enter(task);
    if (at->type->kind <= AVRO_DOUBLE) {
        encode_primitive(task, &(struct encoding){at->out, at->type,
                                                  avro_time_number(task, at->type, at->value),
                                                  at->field});
    } else if (at->type->kind == AVRO_RECORD) {
        encode_record(task, at);
    } else if (at->type->kind == AVRO_UNION) {
        encode_union(task, at);
    } else if (at->type->element != NULL) {
        encode_collection(task, at);
    } else if (at->value->kind == DOC_NUMBER) {
        put_bytes(at, avro_decimal_bytes(task, at->type, at->value->text));
    } else {
        encode_text(task, at);
    }
    task_leave(task);
}

void avro_encode(struct sink *out, const struct avro_type *type, const struct doc *value,
                 bool is_avro_json)
{
    encode(out->task, &(struct encoding){out, type, value, NULL, is_avro_json});
}
