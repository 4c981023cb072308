/* Avro's rules of schema resolution. Paths are JSON pointers into the reader's schema. */
#include "schema/avro/avro.h"

#include <assert.h>
#include <string.h>

static void compare_types(struct comparison *check, const void *reader, const void *writer,
                          const struct place *place);

/* The place of a field's type also carries the field's name, for descriptions. */
struct field_place {
    struct place place;
    const char *field;
};

static const char field_type_step[] = "type";

static const char *subject_at(const struct comparison *check, const struct place *place)
{
    for (; place != NULL && check->trials == 0; place = place->parent) {
        if (place->name == field_type_step) {
            return task_format(check->task, "field '%.200s'",
                               ((const struct field_place *)place)->field);
        }
    }
    return "top-level type";
}

static bool has_name_of(struct task *task, const struct avro_type *reader,
                        const struct avro_type *writer)
{
    bool matches = same_text(reader->name.simple, writer->name.simple);
    task_step(task, (1 + (size_t)reader->aliases.count) * (1 + strlen(writer->name.full) / 256));
    EACH_IN(const struct avro_name, alias, reader->aliases) {
        matches |= same_text(alias->full, writer->name.full);
    }
    return matches;
}

static void compare_fields(struct comparison *check, const struct avro_type *reader,
                           const struct avro_type *writer, const struct place *place)
{
    for (int i = 0; i < reader->members.count; i++) {
        const struct avro_field *field = reader->members.items[i];
        const struct avro_field *written = dict_get(check->task, &writer->by_name, field->name);
        const struct field_place at = {{PLACE_AT(place, i), field_type_step}, field->name};
        EACH_IN(const char, alias, field->aliases) {
            const struct avro_field *other = dict_get(check->task, &writer->by_name, alias);
            if (other != NULL && written != NULL && other != written) {
                comparison_fail(check, "NAME_MISMATCH", at.place.parent,
                                "The field '%s' matches both '%s' and '%s' of the %s schema",
                                field->name, written->name, other->name, check->writer);
            }
            written = written != NULL ? written : other;
        }
        if (written != NULL) {
            compare_types(check, field->type, written->type, &at.place);
        } else if (field->default_value == NULL) {
            comparison_fail(check, "READER_FIELD_MISSING_DEFAULT_VALUE", at.place.parent,
                            "The field '%s' of the %s schema needs a default value, because the %s "
                            "schema lacks it",
                            field->name, check->reader, check->writer);
        }
    }
}

static void compare_named(struct comparison *check, const void *of_reader, const void *of_writer,
                          const struct place *place)
{
    const struct avro_type *reader = of_reader;
    const struct avro_type *writer = of_writer;
    assert(reader->kind == writer->kind);
    if (reader->kind == AVRO_RECORD) {
        compare_fields(check, reader, writer, PLACE(place, "fields"));
    } else if (reader->size != writer->size) {
        comparison_fail(check, "FIXED_SIZE_MISMATCH", PLACE(place, "size"),
                        "The %s has %d bytes in the %s schema and %d in the %s one",
                        subject_at(check, place), (int)reader->size, check->reader,
                        (int)writer->size, check->writer);
    } else if (doc_get_text(check->task, reader->doc, "default") == NULL) {
        EACH_IN(const char, symbol, writer->members) {
            if (dict_get(check->task, &reader->by_name, symbol) == NULL) {
                comparison_fail(
                    check, "MISSING_ENUM_SYMBOLS", PLACE(place, "symbols"),
                    "The %s lacks the symbol '%s' in the %s schema, and its enum has no default",
                    subject_at(check, place), symbol, check->reader);
            }
        }
    }
}

static void find_branch(struct comparison *check, const struct avro_type *reader,
                        const struct avro_type *writer, const struct place *place)
{
    assert(reader->kind == AVRO_UNION && writer->kind != AVRO_UNION);
    EACH_IN(const struct avro_type, branch, reader->members) {
        if (comparison_try(check, compare_types, branch, writer)) {
            return;
        }
    }
    comparison_fail(check, "MISSING_UNION_BRANCH", place,
                    "The %s has no branch in the %s schema that reads %s", subject_at(check, place),
                    check->reader, writer->name.full);
    const struct avro_type *namesake = dict_get(check->task, &reader->by_name, writer->name.full);
    if (namesake != NULL && check->trials == 0) { /* names the cause inside the branch */
        compare_types(check, namesake, writer, place);
    }
}

static bool is_promotion(enum avro_kind from, enum avro_kind to)
{
    return (from >= AVRO_INT && from < to && to <= AVRO_DOUBLE) ||
           (from == AVRO_BYTES && to == AVRO_STRING) || (from == AVRO_STRING && to == AVRO_BYTES);
}

static void compare_types(struct comparison *check, const void *of_reader, const void *of_writer,
                          const struct place *place)
{
    const struct avro_type *reader = of_reader;
    const struct avro_type *writer = of_writer;
    task_enter(check->task);
    if (writer->kind == AVRO_UNION) {
        for (int i = 0; i < writer->members.count; i++) {
            compare_types(check, reader, writer->members.items[i], PLACE_AT(place, i));
        }
    } else if (reader->kind == AVRO_UNION) {
        find_branch(check, reader, writer, place);
    } else if (reader->kind != writer->kind && !is_promotion(writer->kind, reader->kind)) {
        comparison_fail(
            check, "TYPE_MISMATCH", place, "The %s is %s in the %s schema, which cannot read %s",
            subject_at(check, place), reader->name.full, check->reader, writer->name.full);
    } else if (reader->element != NULL) {
        compare_types(check, reader->element, writer->element,
                      PLACE(place, reader->kind == AVRO_MAP ? "values" : "items"));
    } else if (!has_name_of(check->task, reader, writer)) {
        comparison_fail(check, "NAME_MISMATCH", PLACE(place, "name"),
                        "The %s is %s in the %s schema, which has no alias %s",
                        subject_at(check, place), reader->name.full, check->reader,
                        writer->name.full);
    } else if (reader->name.simple != NULL) {
        comparison_visit(check, compare_named, reader, writer, place);
    }
    task_leave(check->task);
}

void avro_compare(struct comparison *check, const struct avro_type *reader,
                  const struct avro_type *writer)
{
    compare_types(check, reader, writer, NULL);
}
