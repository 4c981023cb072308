/* The rules that a new schema must meet beyond its grammar. */
#include "schema/protobuf/model.h"

#include <assert.h>

#include "schema/protobuf/options.h"

static void require(struct task *task, bool holds, const struct proto_decl *decl,
                    const char *problem)
{
    if (!holds) {
        task_reject(task, "'%.200s' %s", decl->full, problem);
    }
}

static void validate_field(struct task *task, const struct proto_decl *field)
{
    bool is_proto3 = same_text(field->file->syntax, "proto3");
    bool is_proto2 = !is_proto3 && field->file->edition == NULL;
    assert(field->type != PROTO_UNRESOLVED);
    require(task, field->number >= 1 && field->number <= PROTO_MAX_NUMBER, field,
            "needs a number from 1 to 536870911");
    require(task,
            field->input.name != NULL || proto_by_number(field->parent, field->number) == field,
            field, "has the number of another field");
    require(task, is_proto2 || field->label != PROTO_REQUIRED, field,
            "can be required only in proto2");
    require(task, field->oneof == NULL || field->label == PROTO_NO_LABEL, field,
            "is in a oneof, so it cannot have a label");
    require(task,
            !is_proto2 || field->label != PROTO_NO_LABEL || field->oneof != NULL ||
                field->parent->is_map_entry,
            field, "needs a label in proto2, which is the default syntax");
    if (field->parent->is_map_entry && field->number == 1) {
        require(task,
                field->value.target == NULL && field->type > PROTO_FLOAT &&
                    field->type != PROTO_BYTES,
                field, "must be an integer, a bool or a string");
    }
    if (field->default_value != NULL) {
        proto_default_text(task, field);
    }
}

static void validate_ranges(struct task *task, const struct proto_decl *scope, struct vector ranges)
{
    EACH_IN(const struct proto_range, range, ranges) {
        require(task,
                range->first <= range->last &&
                    (scope->kind == DECL_ENUM || range->last < INT32_MAX),
                scope, "has an invalid range of numbers");
    }
}

void proto_validate(struct task *task, const struct proto_decl *decl)
{
    if (decl->kind == DECL_FIELD) {
        validate_field(task, decl);
    } else if (decl->kind == DECL_ENUM || decl->kind == DECL_ONEOF) {
        require(task, decl->members.count > 0, decl, "is empty");
    }
    validate_ranges(task, decl, decl->reserved);
    validate_ranges(task, decl, decl->extension_ranges);
    proto_encode_options(task, decl);
}
