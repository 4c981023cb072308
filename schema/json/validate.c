/* Checks a value against a JSON Schema of draft 4 to 2020-12, by walking the schema's document.
 * Like the registry, it skips a keyword whose value has the wrong type. "format" is only an
 * annotation. */
#include "schema/json/json_schema.h"

#include <stdlib.h>
#include <string.h>

#include "schema/json/locator.h"
#include "schema/json/pattern.h"

struct check {
    struct task *task;
    struct locator locator;
    bool has_ref_siblings;
    const char *keyword; /* of the last failure */
    const char *detail;  /* may be null */
    const char *path;
    int probes; /* above 0: a failure may be no error, so it is not described */
};

/* One value against one schema object. */
struct visit {
    struct check *check;
    const struct doc *schema;
    const struct doc *value;
    const struct place *place;
    bool *evaluated; /* for each item or member; null if no keyword asks for that */
};

static bool is_valid(struct visit visit);

static const struct doc *keyword_of(const struct visit *visit, const char *name)
{
    return doc_get(visit->check->task, visit->schema, name);
}

static bool fail(const struct visit *visit, const char *keyword, const char *detail)
{
    struct check *check = visit->check;
    if (check->probes == 0 && check->keyword == NULL) {
        check->keyword = keyword;
        check->detail = detail;
        check->path = place_text(check->task, visit->place);
    }
    return false;
}

/* Against another schema. The value's items count as evaluated only if it passes. */
static bool passes(const struct visit *visit, const struct doc *schema)
{
    struct visit inner = {visit->check, schema, visit->value, visit->place};
    int count = visit->evaluated != NULL ? visit->value->items.count : 0;
    if (count > 0) {
        inner.evaluated = task_take(visit->check->task, (size_t)count, sizeof(bool));
    }
    bool has_passed = is_valid(inner);
    for (int i = 0; has_passed && i < count; i++) {
        visit->evaluated[i] |= inner.evaluated[i];
    }
    return has_passed;
}

static bool probe(const struct visit *visit, const struct doc *schema)
{
    visit->check->probes++;
    bool has_passed = passes(visit, schema);
    visit->check->probes--;
    return has_passed;
}

/* The item or member at that index. */
static bool part_passes(const struct visit *visit, int index, const struct doc *schema)
{
    const struct doc_member *member = visit->value->items.items[index];
    bool has_passed =
        visit->value->kind == DOC_OBJECT
            ? is_valid((struct visit){visit->check, schema, member->value,
                                      PLACE(visit->place, member->name)})
            : is_valid((struct visit){visit->check, schema, visit->value->items.items[index],
                                      PLACE_AT(visit->place, index)});
    if (has_passed && visit->evaluated != NULL) {
        visit->evaluated[index] = true;
    }
    return has_passed;
}

/* Scalars ------------------------------------------------------------------------------------- */

static long double number_of(const struct doc *doc)
{
    return strtold(doc->text, NULL);
}

/* From 2^63 on, a long double has no fraction. An infinity is not whole. */
static bool is_whole(long double number, long double tolerance)
{
    number = number < 0 ? -number : number;
    if (number >= 0x1p63L) {
        return number != number / 2;
    }
    long double rest = number - (long double)(uint64_t)(number + 0.5L);
    return (rest < 0 ? -rest : rest) <= number * tolerance;
}

static bool has_type(const struct doc *value, const char *type)
{
    static const char *const names[] = {"null", "boolean", "number", "string", "array", "object"};
    return same_text(type, names[value->kind]) ||
           (value->kind == DOC_NUMBER && same_text(type, "integer") &&
            is_whole(number_of(value), 0));
}

/* Equal values get equal texts. */
static void put_identity(struct sink *out, const struct doc *value)
{
    struct task *task = out->task;
    if (value->kind == DOC_NUMBER) {
        sink_text(out, task_format(task, "%La", number_of(value) + 0));
    } else if (value->text != NULL) {
        sink_text(out, value->text);
    }
    EACH_IN(const struct doc, item, doc_items(value, DOC_ARRAY)) {
        sink_byte(out, 0xfe);
        put_identity(out, item);
    }
    EACH_IN(const struct doc_member, member,
            vector_sorted(task, doc_items(value, DOC_OBJECT), order_by_name)) {
        sink_byte(out, 0xfe);
        sink_text(out, member->name);
        sink_byte(out, 0xfe);
        put_identity(out, member->value);
    }
    sink_byte(out, 0xf8 + value->kind); /* no UTF-8 has these bytes */
}

static const char *identity_of(struct task *task, const struct doc *value)
{
    struct sink out = {task};
    put_identity(&out, value);
    return sink_string(&out);
}

static bool is_equal(struct task *task, const struct doc *a, const struct doc *b)
{
    task_step(task, 1);
    if (a->kind != b->kind || a->items.count != b->items.count) {
        return false;
    }
    if (a->text != NULL) {
        return a->kind == DOC_NUMBER ? number_of(a) == number_of(b) : same_text(a->text, b->text);
    }
    return same_text(identity_of(task, a), identity_of(task, b));
}

static bool check_type(const struct visit *visit, const struct doc *type)
{
    bool is_allowed =
        type->kind != DOC_ARRAY && (type->kind != DOC_STRING || has_type(visit->value, type->text));
    EACH_IN(const struct doc, item, doc_items(type, DOC_ARRAY)) {
        is_allowed = is_allowed || has_type(visit->value, item->text);
    }
    return is_allowed || fail(visit, "type", type->text);
}

static bool check_values(const struct visit *visit)
{
    const struct doc *type = keyword_of(visit, "type");
    const struct doc *only = keyword_of(visit, "const");
    const struct doc *values = keyword_of(visit, "enum");
    bool is_listed = !doc_is(values, DOC_ARRAY);
    EACH_IN(const struct doc, item, doc_items(values, DOC_ARRAY)) {
        is_listed = is_listed || is_equal(visit->check->task, item, visit->value);
    }
    return (type == NULL || check_type(visit, type)) && (is_listed || fail(visit, "enum", NULL)) &&
           (only == NULL || is_equal(visit->check->task, only, visit->value) ||
            fail(visit, "const", NULL));
}

/* `sign` is 1 for a max, and -1 for a min. */
static bool is_within(const struct visit *visit, const char *keyword, int sign, long double number,
                      bool is_exclusive)
{
    const struct doc *bound = keyword_of(visit, keyword);
    if (!doc_is(bound, DOC_NUMBER)) {
        return true;
    }
    long double limit = number_of(bound);
    return sign * number < sign * limit || (number == limit && !is_exclusive) ||
           fail(visit, keyword, bound->text);
}

static bool has_size(const struct visit *visit, const char *min, const char *max, size_t size)
{
    return is_within(visit, min, -1, size, false) && is_within(visit, max, 1, size, false);
}

static bool check_number(const struct visit *visit)
{
    long double number = number_of(visit->value);
    const struct doc *factor = keyword_of(visit, "multipleOf");
    if (doc_is(factor, DOC_NUMBER) && number_of(factor) > 0) {
        /* Decimal fractions have a rounding error. */
        bool is_exact = is_whole(number, 0) && is_whole(number_of(factor), 0);
        if (!is_whole(number / number_of(factor), is_exact ? 0 : 0x1p-61L)) {
            return fail(visit, "multipleOf", factor->text);
        }
    }
    return is_within(visit, "minimum", -1, number,
                     doc_is_true(keyword_of(visit, "exclusiveMinimum"))) &&
           is_within(visit, "maximum", 1, number,
                     doc_is_true(keyword_of(visit, "exclusiveMaximum"))) &&
           is_within(visit, "exclusiveMinimum", -1, number, true) &&
           is_within(visit, "exclusiveMaximum", 1, number, true);
}

static bool matches(struct task *task, const char *pattern, const char *text)
{
    enum pattern_result result = pattern_search(task, pattern, text);
    if (result == PATTERN_INVALID) {
        task_reject(task, "The schema's pattern '%.200s' is invalid", pattern);
    }
    return result == PATTERN_FOUND;
}

static bool check_string(const struct visit *visit)
{
    const char *pattern = doc_get_text(visit->check->task, visit->schema, "pattern");
    const char *text = visit->value->text;
    size_t length = 0;
    for (const char *at = text; *at != 0; at++) {
        length += (*at & 0xc0) != 0x80;
    }
    task_step(visit->check->task, length / 64);
    return has_size(visit, "minLength", "maxLength", length) &&
           (pattern == NULL || matches(visit->check->task, pattern, text) ||
            fail(visit, "pattern", pattern));
}

/* Arrays and objects -------------------------------------------------------------------------- */

static bool check_contains(const struct visit *visit, const struct doc *schema)
{
    size_t count = 0;
    visit->check->probes++;
    for (int i = 0; i < visit->value->items.count; i++) {
        count += part_passes(visit, i, schema);
    }
    visit->check->probes--;
    return has_size(visit, "minContains", "maxContains", count) &&
           (count > 0 || keyword_of(visit, "minContains") != NULL || fail(visit, "contains", NULL));
}

static bool check_array(const struct visit *visit)
{
    struct task *task = visit->check->task;
    const struct doc *tuple = keyword_of(visit, "prefixItems");
    const struct doc *rest = keyword_of(visit, "items");
    const struct doc *contained = keyword_of(visit, "contains");
    bool is_set = doc_is_true(keyword_of(visit, "uniqueItems"));
    struct dict seen = {0};
    if (doc_is(rest, DOC_ARRAY)) {
        tuple = rest;
        rest = keyword_of(visit, "additionalItems");
    }
    for (int i = 0; i < visit->value->items.count; i++) {
        const struct doc *item = visit->value->items.items[i];
        const struct doc *schema =
            i < doc_items(tuple, DOC_ARRAY).count ? tuple->items.items[i] : rest;
        if (schema != NULL && !part_passes(visit, i, schema)) {
            return false;
        }
        if (is_set && !dict_add(task, &seen, identity_of(task, item), item)) {
            return fail(visit, "uniqueItems", NULL);
        }
    }
    return has_size(visit, "minItems", "maxItems", (size_t)visit->value->items.count) &&
           (contained == NULL || check_contains(visit, contained));
}

/* Up to draft 7, Confluent fills in the default of a missing property before it validates. */
static bool has_default(const struct visit *visit, const char *name)
{
    struct task *task = visit->check->task;
    const struct doc *property = doc_get(task, keyword_of(visit, "properties"), name);
    return !visit->check->has_ref_siblings && doc_get(task, property, "default") != NULL;
}

static bool check_required(const struct visit *visit, const char *keyword, const struct doc *names)
{
    EACH_IN(const struct doc, name, doc_items(names, DOC_ARRAY)) {
        if (name->kind == DOC_STRING &&
            doc_get(visit->check->task, visit->value, name->text) == NULL &&
            !has_default(visit, name->text)) {
            return fail(visit, keyword, name->text);
        }
    }
    return true;
}

static bool check_dependencies(const struct visit *visit, const char *keyword)
{
    EACH_IN(const struct doc_member, rule, doc_items(keyword_of(visit, keyword), DOC_OBJECT)) {
        if (doc_get(visit->check->task, visit->value, rule->name) != NULL &&
            !(check_required(visit, keyword, rule->value) && passes(visit, rule->value))) {
            return false;
        }
    }
    return true;
}

static bool check_object(const struct visit *visit)
{
    struct task *task = visit->check->task;
    const struct doc *properties = keyword_of(visit, "properties");
    const struct doc *patterns = keyword_of(visit, "patternProperties");
    const struct doc *rest = keyword_of(visit, "additionalProperties");
    const struct doc *names = keyword_of(visit, "propertyNames");
    for (int i = 0; i < visit->value->items.count; i++) {
        const char *name = ((const struct doc_member *)visit->value->items.items[i])->name;
        const struct doc *listed = doc_get(task, properties, name);
        bool is_covered = listed != NULL;
        bool is_fine = listed == NULL || part_passes(visit, i, listed);
        EACH_IN(const struct doc_member, pattern, doc_items(patterns, DOC_OBJECT)) {
            bool applies = is_fine && matches(task, pattern->name, name);
            is_fine = is_fine && (!applies || part_passes(visit, i, pattern->value));
            is_covered |= applies;
        }
        if (!is_fine || (!is_covered && rest != NULL && !part_passes(visit, i, rest)) ||
            (names != NULL && !is_valid((struct visit){visit->check, names, doc_string(task, name),
                                                       PLACE(visit->place, name)}))) {
            return false;
        }
    }
    return check_required(visit, "required", keyword_of(visit, "required")) &&
           has_size(visit, "minProperties", "maxProperties", (size_t)visit->value->items.count) &&
           check_dependencies(visit, "dependencies") &&
           check_dependencies(visit, "dependentRequired") &&
           check_dependencies(visit, "dependentSchemas");
}

/* Combinations -------------------------------------------------------------------------------- */

static bool check_choice(const struct visit *visit, const char *keyword, int max)
{
    const struct doc *choices = keyword_of(visit, keyword);
    int count = 0;
    EACH_IN(const struct doc, schema, doc_items(choices, DOC_ARRAY)) {
        count += probe(visit, schema);
    }
    return !doc_is(choices, DOC_ARRAY) || (count > 0 && count <= max) || fail(visit, keyword, NULL);
}

static bool check_combinations(const struct visit *visit)
{
    const struct doc *excluded = keyword_of(visit, "not");
    const struct doc *condition = keyword_of(visit, "if");
    const struct doc *branch = NULL;
    if (condition != NULL) {
        branch = keyword_of(visit, probe(visit, condition) ? "then" : "else");
    }
    EACH_IN(const struct doc, schema, doc_items(keyword_of(visit, "allOf"), DOC_ARRAY)) {
        if (!passes(visit, schema)) {
            return false;
        }
    }
    return (excluded == NULL || !probe(visit, excluded) || fail(visit, "not", NULL)) &&
           (branch == NULL || passes(visit, branch)) && check_choice(visit, "anyOf", INT32_MAX) &&
           check_choice(visit, "oneOf", 1);
}

static bool check_reference(const struct visit *visit, const char *uri)
{
    const struct doc *target = locator_find(&visit->check->locator, visit->schema);
    if (target == NULL) {
        task_reject(visit->check->task,
                    "\"$ref\": \"%.200s\" is not in the schema or its references", uri);
    }
    return passes(visit, target);
}

static bool check_keywords(struct visit *visit)
{
    static bool (*const by_kind[DOC_OBJECT + 1])(const struct visit *) = {
        [DOC_NUMBER] = check_number,
        [DOC_STRING] = check_string,
        [DOC_ARRAY] = check_array,
        [DOC_OBJECT] = check_object};
    struct task *task = visit->check->task;
    enum doc_kind kind = visit->value->kind;
    int count = visit->value->items.count;
    const char *uri = doc_get_text(task, visit->schema, "$ref");
    if (uri != NULL && !visit->check->has_ref_siblings) {
        return check_reference(visit, uri);
    }
    if (doc_get_text(task, visit->schema, "$dynamicRef") != NULL ||
        doc_get_text(task, visit->schema, "$recursiveRef") != NULL) {
        task_reject(task, "\"$dynamicRef\" and \"$recursiveRef\" are not supported");
    }
    const struct doc *rest = NULL;
    if (count > 0) {
        rest = keyword_of(visit, kind == DOC_ARRAY ? "unevaluatedItems" : "unevaluatedProperties");
    }
    if (rest != NULL && visit->evaluated == NULL) {
        visit->evaluated = task_take(task, (size_t)count, sizeof(bool));
    }
    bool is_fine = check_values(visit) && (by_kind[kind] == NULL || by_kind[kind](visit)) &&
                   (uri == NULL || check_reference(visit, uri)) && check_combinations(visit);
    for (int i = 0; is_fine && rest != NULL && i < count; i++) {
        is_fine = visit->evaluated[i] || part_passes(visit, i, rest);
    }
    return is_fine;
}

static bool is_valid(struct visit visit)
{
    if (visit.schema->kind != DOC_OBJECT) {
        return !same_text(visit.schema->text, "false") || fail(&visit, "false", NULL);
    }
    task_enter(visit.check->task);
    bool is_fine = check_keywords(&visit);
    task_leave(visit.check->task);
    return is_fine;
}

void json_schema_validate(struct task *task, const struct json_schema *schema,
                          const struct doc *value)
{
    const char *draft = doc_get_text(task, schema->doc, "$schema");
    struct check check = {task, *schema->locator,
                          draft != NULL && strstr(draft, "/draft/20") != NULL};
    check.locator.task = task;
    if (is_valid((struct visit){&check, schema->doc, value})) {
        return;
    }
    if (same_text(check.keyword, "false")) {
        task_reject(task, "The schema allows no value at #%s", check.path);
    }
    task_reject(task, "The value at #%s violates \"%s\"%s%.200s", check.path, check.keyword,
                check.detail != NULL ? ": " : "", check.detail != NULL ? check.detail : "");
}
