/* JSON Schema compatibility by Confluent's rules: the reader may only widen the writer's schema.
 * The error types are named as if the writer's schema had been changed into the reader's. */
#include "schema/json/json_schema.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "schema/json/pattern.h"

enum { LONG_LIST_PARTS = 16 };

/* The two schemas at one place. */
struct sides {
    struct comparison *check;
    const struct json_schema *reader;
    const struct json_schema *writer;
    const struct place *place;
};

static void compare(struct comparison *check, const void *reader, const void *writer,
                    const struct place *place);

static const struct bound {
    const char *key;
    enum json_shape shape;
    bool is_upper;
    const char *added;
    const char *tightened;
} bounds[] = {
    {"maxLength", SHAPE_STRING, true, "MAX_LENGTH_ADDED", "MAX_LENGTH_DECREASED"},
    {"minLength", SHAPE_STRING, false, "MIN_LENGTH_ADDED", "MIN_LENGTH_INCREASED"},
    {"maximum", SHAPE_NUMBER, true, "MAXIMUM_ADDED", "MAXIMUM_DECREASED"},
    {"minimum", SHAPE_NUMBER, false, "MINIMUM_ADDED", "MINIMUM_INCREASED"},
    {"exclusiveMaximum", SHAPE_NUMBER, true, "EXCLUSIVE_MAXIMUM_ADDED",
     "EXCLUSIVE_MAXIMUM_DECREASED"},
    {"exclusiveMinimum", SHAPE_NUMBER, false, "EXCLUSIVE_MINIMUM_ADDED",
     "EXCLUSIVE_MINIMUM_INCREASED"},
    {"maxItems", SHAPE_ARRAY, true, "MAX_ITEMS_ADDED", "MAX_ITEMS_DECREASED"},
    {"minItems", SHAPE_ARRAY, false, "MIN_ITEMS_ADDED", "MIN_ITEMS_INCREASED"},
    {"uniqueItems", SHAPE_ARRAY, false, "UNIQUE_ITEMS_ADDED", "UNIQUE_ITEMS_ADDED"},
    {"maxProperties", SHAPE_OBJECT, true, "MAX_PROPERTIES_ADDED", "MAX_PROPERTIES_DECREASED"},
    {"minProperties", SHAPE_OBJECT, false, "MIN_PROPERTIES_ADDED", "MIN_PROPERTIES_INCREASED"},
};

/* Properties and tuple items follow the same rules under different names. */
static const struct content_terms {
    const char *rest_key, *rest_removed, *rest_narrowed;
    const char *added_to_open, *added_uncovered, *removed_from_closed, *removed_uncovered;
} of_object = {
    "additionalProperties",
    "ADDITIONAL_PROPERTIES_REMOVED",
    "ADDITIONAL_PROPERTIES_NARROWED",
    "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
    "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
    "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
};

static const struct content_terms of_array = {
    "additionalItems",
    "ADDITIONAL_ITEMS_REMOVED",
    "ADDITIONAL_ITEMS_NARROWED",
    "ITEM_ADDED_TO_OPEN_CONTENT_MODEL",
    "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
    "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL",
    "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
};

static void report(const struct sides *at, const char *type, const struct place *place,
                   const char *predicate)
{
    comparison_fail(at->check, type, place, "The %s schema %s", at->check->reader, predicate);
}

/* A cycle of references constrains nothing. */
static const struct json_schema *target_of(struct task *task, const struct json_schema *schema)
{
    static const struct json_schema anything = {SHAPE_ANYTHING};
    for (int hops = 0; schema->shape == SHAPE_REFERENCE; hops++) {
        assert(schema->inner != NULL);
        task_step(task, 1);
        schema = hops < TASK_MAX_DEPTH ? schema->inner : &anything;
    }
    return schema;
}

static enum json_shape family_of(const struct json_schema *schema)
{
    return schema->shape == SHAPE_INTEGER  ? SHAPE_NUMBER
           : schema->shape >= SHAPE_ALL_OF ? SHAPE_ALL_OF
                                           : schema->shape;
}

/* The literal of a number or of `true`; otherwise null. */
static const char *bound_of(struct task *task, const struct json_schema *schema, const char *key)
{
    const struct doc *value = doc_get(task, schema->doc, key);
    return doc_is(value, DOC_NUMBER) || doc_is_true(value) ? value->text : NULL;
}

static void compare_bound(const struct sides *at, const struct bound *bound)
{
    const char *read = bound_of(at->check->task, at->reader, bound->key);
    const char *written = bound_of(at->check->task, at->writer, bound->key);
    if (read != NULL &&
        (written == NULL || (bound->is_upper ? strtold(read, NULL) < strtold(written, NULL)
                                             : strtold(read, NULL) > strtold(written, NULL)))) {
        comparison_fail(at->check, written == NULL ? bound->added : bound->tightened,
                        PLACE(at->place, bound->key),
                        "%s is %s in the %s schema and %s in the %s one", bound->key, read,
                        at->check->reader, written != NULL ? written : "not set",
                        at->check->writer);
    }
}

static bool is_multiple(const char *number, const char *factor)
{
    long double ratio = fabsl(strtold(number, NULL) / strtold(factor, NULL));
    return same_text(number, factor) ||
           (ratio < 1e15L && fabsl(ratio - (long double)(int64_t)(ratio + 0.5L)) <= ratio * 1e-17L);
}

static void compare_numbers(const struct sides *at)
{
    const char *read = bound_of(at->check->task, at->reader, "multipleOf");
    const char *written = bound_of(at->check->task, at->writer, "multipleOf");
    if (read != NULL && (written == NULL || !is_multiple(written, read))) {
        report(at,
               written == NULL              ? "MULTIPLE_OF_ADDED"
               : is_multiple(read, written) ? "MULTIPLE_OF_EXPANDED"
                                            : "MULTIPLE_OF_CHANGED",
               PLACE(at->place, "multipleOf"), "allows fewer multiples");
    }
    if (at->reader->shape == SHAPE_INTEGER && at->writer->shape == SHAPE_NUMBER) {
        report(at, "TYPE_NARROWED", at->place, "allows only integers");
    }
}

static void compare_strings(const struct sides *at)
{
    const char *read = doc_get_text(at->check->task, at->reader->doc, "pattern");
    const char *written = doc_get_text(at->check->task, at->writer->doc, "pattern");
    task_step(at->check->task, read != NULL ? strlen(read) / 256 : 0);
    if (read != NULL && !same_text(read, written)) {
        report(at, written == NULL ? "PATTERN_ADDED" : "PATTERN_CHANGED",
               PLACE(at->place, "pattern"), "requires another pattern");
    }
}

static void compare_values(const struct sides *at)
{
    const char *missing = NULL;
    int shared = 0;
    EACH_IN(const char, value, at->writer->parts) {
        bool is_known = dict_get(at->check->task, &at->reader->names, value) != NULL;
        shared += is_known;
        missing = is_known || missing != NULL ? missing : value;
    }
    if (missing != NULL) {
        comparison_fail(at->check,
                        shared == at->reader->parts.count ? "ENUM_ARRAY_NARROWED"
                                                          : "ENUM_ARRAY_CHANGED",
                        PLACE(at->place, "enum"), "The %s schema lacks the value %s",
                        at->check->reader, missing);
    }
}

/* Objects and arrays -------------------------------------------------------------------------- */

static bool is_open(const struct json_schema *schema)
{
    return schema->rest == NULL && schema->patterns.list.count == 0;
}

static bool is_closed(const struct json_schema *schema)
{
    return schema->rest != NULL && schema->rest->shape == SHAPE_NOTHING;
}

/* The schema for a member that the container does not list, or null. */
static const struct json_schema *cover_of(struct task *task, const struct json_schema *container,
                                          const char *name)
{
    EACH_IN(const struct json_property, pattern, container->patterns.list) {
        assert(name != NULL);
        if (pattern_search(task, pattern->name, name) == PATTERN_FOUND) {
            return pattern->schema;
        }
    }
    return is_closed(container) ? NULL : container->rest;
}

/* One property or tuple item, which one side may lack. */
static void compare_member(const struct sides *at, const struct json_schema *read,
                           const struct json_schema *written, const struct place *place)
{
    struct comparison *check = at->check;
    const struct content_terms *terms = at->reader->shape == SHAPE_OBJECT ? &of_object : &of_array;
    bool is_lenient = check->is_lenient && terms == &of_object;
    assert(read != NULL || written != NULL);
    if (read != NULL && written != NULL) {
        compare(check, read, written, place);
        return;
    }
    const struct json_schema *cover =
        cover_of(check->task, read == NULL ? at->reader : at->writer, place->name);
    if (cover != NULL) {
        if (!comparison_try(check, compare, read != NULL ? read : cover,
                            read != NULL ? cover : written)) {
            report(at, read != NULL ? terms->added_uncovered : terms->removed_uncovered, place,
                   "allows fewer values for a member that only one of the schemas lists");
        }
    } else if (read == NULL) {
        if (!is_lenient && !is_open(at->reader) && written->shape != SHAPE_NOTHING) {
            report(at, terms->removed_from_closed, place,
                   "has a closed content model and lacks the member");
        }
    } else if (!is_lenient && is_open(at->writer) &&
               target_of(check->task, read)->shape != SHAPE_ANYTHING) {
        report(at, terms->added_to_open, place,
               "constrains a member that can have any value in the other's open content model");
    }
}

static void compare_rest(const struct sides *at, const struct content_terms *terms)
{
    const struct place *place = PLACE(at->place, terms->rest_key);
    if (at->reader->rest == NULL || is_closed(at->writer)) {
        return;
    }
    if (is_closed(at->reader)) {
        report(at, terms->rest_removed, place, "forbids additional members");
    } else if (at->writer->rest != NULL) {
        compare(at->check, at->reader->rest, at->writer->rest, place);
    } else if (at->reader->rest->shape != SHAPE_ANYTHING) {
        report(at, terms->rest_narrowed, place, "constrains additional members");
    }
}

static bool includes_all(struct task *task, const struct doc *list, const struct doc *wanted)
{
    struct dict names = {0};
    bool has_all = true;
    assert(list->kind == DOC_ARRAY && wanted->kind == DOC_ARRAY);
    EACH_IN(const struct doc, name, list->items) {
        dict_add(task, &names, doc_print(task, name, 0), name);
    }
    EACH_IN(const struct doc, name, wanted->items) {
        has_all &= dict_get(task, &names, doc_print(task, name, 0)) != NULL;
    }
    return has_all;
}

static void compare_dependencies(const struct sides *at)
{
    struct task *task = at->check->task;
    EACH_IN(const struct json_property, read, at->reader->dependencies.list) {
        const struct json_property *written =
            dict_get(task, &at->writer->dependencies.by_name, read->name);
        const struct place *place = PLACE(PLACE(at->place, "dependencies"), read->name);
        if (written == NULL || (written->schema == NULL) != (read->schema == NULL)) {
            report(at, read->schema != NULL ? "DEPENDENCY_SCHEMA_ADDED" : "DEPENDENCY_ARRAY_ADDED",
                   place, "has a further dependency");
        } else if (read->schema != NULL) {
            compare(at->check, read->schema, written->schema, place);
        } else if (!includes_all(task, written->doc, read->doc)) {
            report(at,
                   includes_all(task, read->doc, written->doc) ? "DEPENDENCY_ARRAY_EXTENDED"
                                                               : "DEPENDENCY_ARRAY_CHANGED",
                   place, "requires further properties");
        }
    }
}

static void compare_objects(const struct sides *at)
{
    struct task *task = at->check->task;
    const struct place *place = PLACE(at->place, "properties");
    EACH_IN(const struct json_property, read, at->reader->properties.list) {
        const struct json_property *written =
            dict_get(task, &at->writer->properties.by_name, read->name);
        compare_member(at, read->schema, written != NULL ? written->schema : NULL,
                       PLACE(place, read->name));
        if (dict_get(task, &at->reader->names, read->name) != NULL &&
            dict_get(task, &at->writer->names, read->name) == NULL &&
            doc_get(task, read->doc, "default") == NULL &&
            doc_get(task, target_of(task, read->schema)->doc, "default") == NULL) {
            report(at,
                   written != NULL || is_open(at->writer)
                       ? "REQUIRED_ATTRIBUTE_ADDED"
                       : "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL",
                   PLACE(place, read->name), "requires a further property that has no default");
        }
    }
    EACH_IN(const struct json_property, written, at->writer->properties.list) {
        if (dict_get(task, &at->reader->properties.by_name, written->name) == NULL) {
            compare_member(at, NULL, written->schema, PLACE(place, written->name));
        }
    }
    compare_dependencies(at);
    compare_rest(at, &of_object);
}

static void compare_arrays(const struct sides *at)
{
    const struct place *place = PLACE(at->place, "items");
    struct vector read = at->reader->parts;
    struct vector written = at->writer->parts;
    if (at->reader->inner != NULL && at->writer->inner != NULL) {
        compare(at->check, at->reader->inner, at->writer->inner, place);
    } else if (at->reader->inner != NULL && at->reader->inner->shape != SHAPE_ANYTHING) {
        report(at, "SCHEMA_ADDED", place, "constrains all items");
    }
    task_step(at->check->task, (size_t)read.count + (size_t)written.count);
    for (int i = 0; i < read.count || i < written.count; i++) {
        compare_member(at, i < read.count ? read.items[i] : NULL,
                       i < written.count ? written.items[i] : NULL, PLACE_AT(place, i));
    }
    compare_rest(at, &of_array);
}

/* Combinations -------------------------------------------------------------------------------- */

/* For each part of the reader. Both count the writer's parts from 1. */
struct match {
    int partner;
    int visited_in;
};

/* An augmenting path of a bipartite matching. The search starts at the same position, where an
 * unchanged part is. */
static bool find_partner(const struct sides *at, struct match *matches, int written, int round)
{
    int count = at->reader->parts.count;
    bool is_found = false;
    assert(written >= 1 && written <= at->writer->parts.count);
    task_enter(at->check->task);
    for (int i = 0; i < count && !is_found; i++) {
        int read = (written - 1 + i) % count;
        struct match *match = &matches[read];
        task_step(at->check->task, 1);
        if (match->visited_in != round &&
            comparison_try(at->check, compare, at->reader->parts.items[read],
                           at->writer->parts.items[written - 1])) {
            match->visited_in = round;
            is_found = match->partner == 0 || find_partner(at, matches, match->partner, round);
            match->partner = is_found ? written : match->partner;
        }
    }
    task_leave(at->check->task);
    return is_found;
}

/* The text of a part; the parts of an implicit combination share theirs, and differ in shape. */
static const char *key_of(struct task *task, const struct json_schema *part)
{
    const char *text =
        task_format(task, "%d %s", part->shape, doc_print(task, part->doc, DOC_SORTED));
    task_step(task, 1 + strlen(text) / 16);
    return text;
}

/* Without this, one moved part of a long list makes every search pass all others. Equal text may
 * refer to a changed definition, so the parts are still compared. */
static void pair_equal_parts(const struct sides *at, struct match *matches, bool *is_paired)
{
    struct task *task = at->check->task;
    struct vector read = at->reader->parts;
    struct vector written = at->writer->parts;
    struct dict by_key = {0};
    for (int i = 0; i < read.count; i++) {
        dict_add(task, &by_key, key_of(task, read.items[i]), &matches[i]);
    }
    for (int i = 0; i < written.count; i++) {
        struct match *match = dict_get(task, &by_key, key_of(task, written.items[i]));
        if (match != NULL && match->partner == 0 &&
            comparison_try(at->check, compare, read.items[match - matches], written.items[i])) {
            match->partner = i + 1;
            is_paired[i] = true;
        }
    }
}

static void match_parts(const struct sides *at)
{
    struct vector read = at->reader->parts;
    struct vector written = at->writer->parts;
    struct match *matches = task_take(at->check->task, (size_t)read.count, sizeof *matches);
    bool *is_paired = task_take(at->check->task, (size_t)written.count, sizeof *is_paired);
    int matched = 0;
    int unmatched = 0;
    if (written.count >= LONG_LIST_PARTS) {
        pair_equal_parts(at, matches, is_paired);
    }
    for (int i = 1; i <= written.count; i++) {
        bool is_found = is_paired[i - 1] || find_partner(at, matches, i, i);
        matched += is_found;
        unmatched = is_found ? unmatched : i - 1;
    }
    if (matched == read.count || matched == written.count) {
        return;
    }
    report(at, "COMBINED_TYPE_SUBSCHEMAS_CHANGED", at->place, "has an incompatible subschema");
    if (unmatched < read.count && at->check->trials == 0) { /* names the cause inside it */
        compare(at->check, read.items[unmatched], written.items[unmatched],
                at->reader->is_implicit
                    ? at->place
                    : PLACE_AT(PLACE(at->place, json_shape_names[at->reader->shape]), unmatched));
    }
}

/* Whether each constraint of the reader follows from one of the writer's, as a repeated one
 * does. */
static bool repeats_constraints(const struct sides *at)
{
    struct task *task = at->check->task;
    struct dict by_key = {0};
    bool repeats = at->writer->shape == SHAPE_ALL_OF && !at->reader->is_implicit;
    for (int i = 0; repeats && i < at->writer->parts.count; i++) {
        dict_add(task, &by_key, key_of(task, at->writer->parts.items[i]),
                 at->writer->parts.items[i]);
    }
    for (int i = 0; repeats && i < at->reader->parts.count; i++) {
        const struct json_schema *read = at->reader->parts.items[i];
        const struct json_schema *written = dict_get(task, &by_key, key_of(task, read));
        repeats = written != NULL && comparison_try(at->check, compare, read, written);
    }
    return repeats;
}

static void compare_combinations(const struct sides *at)
{
    enum json_shape read = at->reader->shape;
    enum json_shape written = at->writer->shape;
    int read_count = at->reader->parts.count;
    int written_count = at->writer->parts.count;
    if (read != written && read != SHAPE_ANY_OF && written_count != 1 && read_count != 1) {
        report(at, "COMBINED_TYPE_CHANGED", at->place, "combines its subschemas in another way");
    } else if (read_count > written_count && read == SHAPE_ALL_OF) {
        if (!repeats_constraints(at)) {
            report(at, "PRODUCT_TYPE_EXTENDED", at->place, "has more constraints");
        }
    } else if (read_count < written_count && written != SHAPE_ALL_OF) {
        report(at, "SUM_TYPE_NARROWED", at->place, "has fewer alternatives");
    } else {
        match_parts(at);
    }
}

/* Whether one alternative of the reader reads the writer, or the reader reads one of the writer's
 * constraints. */
static bool passes_by_one_part(const struct sides *at)
{
    const struct json_schema *reader = at->reader;
    const struct json_schema *writer = at->writer;
    bool passes = false;
    if (reader->shape == writer->shape) {
        return false;
    }
    if (reader->shape > SHAPE_ALL_OF ||
        (reader->shape == SHAPE_ALL_OF && reader->parts.count == 1)) {
        for (int i = 0; i < reader->parts.count && !passes; i++) {
            passes = comparison_try(at->check, compare, reader->parts.items[i], writer);
        }
    }
    if (writer->shape == SHAPE_ALL_OF ||
        (writer->shape > SHAPE_ALL_OF && writer->parts.count == 1)) {
        for (int i = 0; i < writer->parts.count && !passes; i++) {
            passes = comparison_try(at->check, compare, reader, writer->parts.items[i]);
        }
    }
    return passes;
}

static void compare_negations(const struct sides *at)
{
    if (!comparison_try(at->check, compare, at->writer->inner, at->reader->inner)) {
        report(at, "NOT_TYPE_EXTENDED", PLACE(at->place, "not"), "excludes more values");
    }
}

static void compare_targets(struct comparison *check, const void *reader, const void *writer,
                            const struct place *place)
{
    static void (*const rules[])(const struct sides *) = {
        [SHAPE_NUMBER] = compare_numbers,      [SHAPE_STRING] = compare_strings,
        [SHAPE_ARRAY] = compare_arrays,        [SHAPE_OBJECT] = compare_objects,
        [SHAPE_ENUM] = compare_values,         [SHAPE_NOT] = compare_negations,
        [SHAPE_ALL_OF] = compare_combinations,
    };
    const struct sides at = {check, reader, writer, place};
    enum json_shape family = family_of(reader);
    assert(family != SHAPE_REFERENCE && family <= SHAPE_ALL_OF);
    if (family == SHAPE_ANYTHING || at.writer->shape == SHAPE_NOTHING || passes_by_one_part(&at)) {
        return;
    }
    if (family != family_of(writer)) {
        comparison_fail(check, "TYPE_CHANGED", place,
                        "The type is %s in the %s schema and %s in the %s one",
                        json_shape_names[at.reader->shape], check->reader,
                        json_shape_names[at.writer->shape], check->writer);
        return;
    }
    for (size_t i = 0; i < sizeof bounds / sizeof bounds[0]; i++) {
        if (bounds[i].shape == family) {
            compare_bound(&at, &bounds[i]);
        }
    }
    if (rules[family] != NULL) {
        rules[family](&at);
    }
}

static void compare(struct comparison *check, const void *reader, const void *writer,
                    const struct place *place)
{
    comparison_visit(check, compare_targets, target_of(check->task, reader),
                     target_of(check->task, writer), place);
}

void json_schema_compare(struct comparison *check, const struct json_schema *reader,
                         const struct json_schema *writer)
{
    compare(check, reader, writer, NULL);
}
