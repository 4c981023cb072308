/* Protobuf compatibility by Confluent's rules. Messages are matched by name, fields by number. */
#include "schema/protobuf/model.h"

#include <assert.h>
#include <string.h>

#include "schema/protobuf/wire.h"

static void compare_messages(struct comparison *check, const void *reader, const void *writer,
                             const struct place *place);

/* Types of one class can be read as each other. */
static enum proto_type class_of(const struct proto_decl *field)
{
    switch (field->type) {
    case PROTO_INT64:
    case PROTO_UINT64:
    case PROTO_UINT32:
    case PROTO_BOOL:
    case PROTO_ENUM:
        return PROTO_INT32;
    case PROTO_SINT64:
        return PROTO_SINT32;
    case PROTO_BYTES:
        return PROTO_STRING;
    case PROTO_SFIXED32:
        return PROTO_FIXED32;
    case PROTO_SFIXED64:
        return PROTO_FIXED64;
    case PROTO_UNRESOLVED:
    case PROTO_GROUP:
        return PROTO_MESSAGE;
    default:
        return field->type;
    }
}

static const char *type_of(const struct proto_decl *field)
{
    const char *name = field->value.name;
    return proto_is_map(field)           ? "map"
           : field->value.target != NULL ? field->value.target->full
                                         : name + (*name == '.');
}

static const char *name_in_package(const struct proto_decl *type)
{
    size_t length = strlen(type->file->root->name);
    return type->full + length + (length > 0);
}

/* A message may move to another package; its fields are compared afterwards. */
static bool has_same_message(const struct proto_decl *read, const struct proto_decl *written)
{
    return same_text(type_of(read), type_of(written)) ||
           (read->value.target != NULL && written->value.target != NULL &&
            same_text(name_in_package(read->value.target), name_in_package(written->value.target)));
}

static const char *field_change(const struct proto_decl *read, const struct proto_decl *written)
{
    bool is_message = class_of(read) == PROTO_MESSAGE;
    if (is_message != (class_of(written) == PROTO_MESSAGE) ||
        proto_is_map(read) != proto_is_map(written) ||
        (read->type == PROTO_GROUP) != (written->type == PROTO_GROUP)) {
        return "FIELD_KIND_CHANGED";
    }
    if (is_message) {
        return has_same_message(read, written) ? NULL : "FIELD_NAMED_TYPE_CHANGED";
    }
    return class_of(read) != class_of(written) ? "FIELD_SCALAR_KIND_CHANGED" : NULL;
}

static void compare_fields(struct comparison *check, const struct proto_decl *read,
                           const struct proto_decl *written, const struct place *place)
{
    const char *change = field_change(read, written);
    const struct proto_decl *target = read->value.target;
    assert(read->number == written->number);
    if (change != NULL) {
        comparison_fail(check, change, place,
                        "The field '%s' is %s in the %s schema and %s in the %s one", read->full,
                        type_of(read), check->reader, type_of(written), check->writer);
    } else if (proto_is_numeric(read) && read->label != written->label &&
               read->label != PROTO_NO_LABEL && written->label != PROTO_NO_LABEL) {
        comparison_fail(check, "FIELD_NUMERIC_LABEL_CHANGED", place,
                        "The field '%s' is %s in the %s schema and %s in the %s one", read->full,
                        proto_label_names[read->label], check->reader,
                        proto_label_names[written->label], check->writer);
    } else if (class_of(read) == PROTO_MESSAGE && target != NULL && written->value.target != NULL) {
        comparison_visit(check, compare_messages, target, written->value.target,
                         PLACE(NULL, target->name));
    }
}

static const struct proto_decl *namesake_in(struct task *task, const struct proto_decl *scope,
                                            const struct proto_decl *decl)
{
    const struct proto_decl *found = dict_get(
        task, &scope->file->symbols,
        task_format(task, "%s%s%s", scope->full, *scope->full != 0 ? "." : "", decl->name));
    return found != NULL && found->kind == decl->kind ? found : NULL;
}

static void compare_oneof(struct comparison *check, const struct proto_decl *oneof,
                          const struct proto_decl *writer, const struct place *place)
{
    const struct proto_decl *before = namesake_in(check->task, writer, oneof);
    const struct proto_decl *moved = NULL;
    int moved_count = 0;
    int kept_count = 0;
    assert(oneof->kind == DECL_ONEOF);
    EACH_IN(const struct proto_decl, field, oneof->members) {
        const struct proto_decl *written = proto_by_number(writer, field->number);
        written = proto_by_number(oneof->parent, field->number) == field ? written : NULL;
        kept_count += written != NULL && written->oneof != NULL;
        if (written != NULL && written->oneof == NULL) {
            moved = field;
            moved_count++;
        }
    }
    if (moved != NULL && moved_count + kept_count > 1) {
        comparison_fail(check,
                        moved_count > 1 ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
                                        : "FIELD_MOVED_TO_EXISTING_ONEOF",
                        place,
                        "In the %s schema, the field '%s' shares a oneof with a field that the %s "
                        "one can set beside it",
                        check->reader, moved->full, check->writer);
    }
    EACH_IN(const struct proto_decl, field, before != NULL ? before->members : (struct vector){0}) {
        if (proto_by_number(oneof, field->number) == NULL) {
            comparison_fail(check, "ONEOF_FIELD_REMOVED", PLACE_AT(place, (int)field->number),
                            "The oneof lacks the field '%s' in the %s schema", field->full,
                            check->reader);
        }
    }
}

static void find_required(struct comparison *check, const char *change,
                          const struct proto_decl *message, const struct proto_decl *other,
                          const struct place *place)
{
    task_step(check->task, (size_t)message->members.count);
    EACH_IN(const struct proto_decl, field, message->members) {
        if (field->label == PROTO_REQUIRED && proto_by_number(other, field->number) == NULL) {
            comparison_fail(check, change, PLACE_AT(place, (int)field->number),
                            "Only one of the schemas has the required field '%s'", field->full);
        }
    }
}

static void compare_messages(struct comparison *check, const void *of_reader, const void *of_writer,
                             const struct place *place)
{
    const struct proto_decl *reader = of_reader;
    const struct proto_decl *writer = of_writer;
    assert(reader->kind == writer->kind && reader->kind <= DECL_MESSAGE);
    EACH_IN(const struct proto_decl, written, writer->messages) {
        const struct proto_decl *read = namesake_in(check->task, reader, written);
        if (written->is_map_entry || written->is_inline) {
            continue; /* compared with its field */
        }
        if (read != NULL) {
            comparison_visit(check, compare_messages, read, written, PLACE(place, read->name));
        } else {
            comparison_fail(check, "MESSAGE_REMOVED", PLACE(place, written->name),
                            "The %s schema lacks the message '%s'", check->reader, written->full);
        }
    }
    find_required(check, "REQUIRED_FIELD_ADDED", reader, writer, place);
    find_required(check, "REQUIRED_FIELD_REMOVED", writer, reader, place);
    EACH_IN(const struct proto_decl, read, reader->members) {
        const struct proto_decl *written = proto_by_number(writer, read->number);
        if (written != NULL && proto_by_number(reader, read->number) == read) {
            compare_fields(check, read, written, PLACE_AT(place, (int)read->number));
        }
    }
    EACH_IN(const struct proto_decl, oneof, reader->oneofs) {
        compare_oneof(check, oneof, writer, PLACE(place, oneof->name));
    }
}

void proto_compare(struct comparison *check, const struct proto_file *reader,
                   const struct proto_file *writer)
{
    if (!same_text(reader->root->name, writer->root->name)) {
        comparison_fail(check, "PACKAGE_CHANGED", NULL,
                        "The package is '%s' in the %s schema and '%s' in the %s one",
                        reader->root->name, check->reader, writer->root->name, check->writer);
    }
    compare_messages(check, reader->root, writer->root, NULL);
}
