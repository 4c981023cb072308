/* A schema may define these names itself, so nothing here relies on their fields. */
#include "schema/protobuf/well_known.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "schema/protobuf/model.h"
#include "schema/util/calendar.h"

enum special { TIMESTAMP, DURATION, FIELD_MASK, VALUE, FIRST_WITH_SOLE_FIELD };

static int special_of(const struct proto_decl *message)
{
    static const char *const names[] = {"Timestamp",  "Duration",    "FieldMask",   "Value",
                                        "Struct",     "ListValue",   "DoubleValue", "FloatValue",
                                        "Int64Value", "UInt64Value", "Int32Value",  "UInt32Value",
                                        "BoolValue",  "StringValue", "BytesValue",  NULL};
    assert(message->kind == DECL_MESSAGE);
    return same_text(message->parent->full, "google.protobuf") ? word_index(names, message->name)
                                                               : -1;
}

const struct proto_decl *proto_sole_field(const struct proto_decl *message)
{
    return special_of(message) >= FIRST_WITH_SOLE_FIELD && message->members.count == 1
               ? message->members.items[0]
               : NULL;
}

static int64_t integer_in(struct task *task, const struct doc *fields, const char *name)
{
    const struct doc *value = doc_get(task, fields, name);
    return value != NULL && value->text != NULL ? strtoll(value->text, NULL, 10) : 0;
}

static const char *duration_text(struct task *task, struct instant span)
{
    if (span.nanos <= -SECOND_NANOS || span.nanos >= SECOND_NANOS ||
        (span.seconds < 0 && span.nanos > 0) || (span.seconds > 0 && span.nanos < 0)) {
        return NULL;
    }
    return task_format(task, "%s%" PRId64 "%ss", span.seconds == 0 && span.nanos < 0 ? "-" : "",
                       span.seconds, calendar_fraction(task, llabs(span.nanos)));
}

static const char *mask_text(struct task *task, const struct doc *paths)
{
    struct sink out = {task};
    EACH_IN(const struct doc, path, doc_items(paths, DOC_ARRAY)) {
        if (path->kind != DOC_STRING) {
            return NULL;
        }
        sink_format(&out, "%s%s", out.length > 0 ? "," : "",
                    proto_camel_case(task, path->text, false));
    }
    return sink_string(&out);
}

const struct doc *proto_fold(struct task *task, const struct proto_decl *message,
                             const struct doc *fields)
{
    int special = special_of(message);
    const char *text = NULL;
    assert(fields->kind == DOC_OBJECT);
    if (special == VALUE) {
        return fields->items.count > 0 ? ((const struct doc_member *)fields->items.items[0])->value
                                       : doc_new(task, DOC_NULL, "null");
    }
    if (special == FIELD_MASK) {
        text = mask_text(task, doc_get(task, fields, "paths"));
    } else if (special == TIMESTAMP || special == DURATION) {
        const struct instant at = {integer_in(task, fields, "seconds"),
                                   integer_in(task, fields, "nanos")};
        text =
            special == DURATION ? duration_text(task, at) : calendar_print(task, CALENDAR_UTC, at);
    }
    return text != NULL ? doc_string(task, text) : fields;
}

static const struct doc *mask_paths(struct task *task, const char *text)
{
    struct doc *paths = doc_array(task);
    for (; *text != 0; text += *text == ',') {
        struct sink path = {task};
        for (; *text != 0 && *text != ','; text++) {
            sink_text(&path, isupper((uint8_t)*text) ? "_" : "");
            sink_byte(&path, (unsigned)tolower((uint8_t)*text));
        }
        doc_push(task, paths, doc_string(task, sink_string(&path)));
    }
    return paths;
}

const struct doc *proto_unfold(struct task *task, const struct proto_decl *message,
                               const struct doc *value)
{
    static const char *const kinds[] = {"null_value",   "bool_value", "number_value",
                                        "string_value", "list_value", "struct_value"};
    const struct proto_decl *sole = proto_sole_field(message);
    int special = special_of(message);
    struct instant at;
    if (special < 0 || (sole == NULL && special != VALUE && value->kind != DOC_STRING)) {
        return value;
    }
    struct doc *fields = doc_object(task);
    if (sole != NULL || special == VALUE) {
        doc_set(task, fields, sole != NULL ? sole->name : kinds[value->kind], value);
    } else if (special == FIELD_MASK) {
        doc_set(task, fields, "paths", mask_paths(task, value->text));
    } else if (special == DURATION) {
        const char *rest = value->text + strcspn(value->text, ".s");
        doc_set_text(task, fields, "seconds",
                     task_copy(task, value->text, (size_t)(rest - value->text)));
        doc_set_integer(task, fields, "nanos",
                        calendar_take_fraction(&rest) * (*value->text == '-' ? -1 : 1));
        return same_text(rest, "s") ? fields : value;
    } else if (special == TIMESTAMP && calendar_parse(value->text, CALENDAR_UTC, &at)) {
        doc_set_integer(task, fields, "seconds", at.seconds);
        doc_set_integer(task, fields, "nanos", at.nanos);
    }
    return fields->items.count > 0 ? fields : value;
}
