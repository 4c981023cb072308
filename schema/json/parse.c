/* Builds the graph of a JSON Schema, and checks the types of its keywords. */
#include "schema/json/json_schema.h"

#include <assert.h>
#include <string.h>

#include "schema/json/locator.h"

const char *const json_shape_names[] = {"null",   "boolean", "integer", "number", "string", "array",
                                        "object", "true",    "false",   "enum",   "not",    "if",
                                        "$ref",   "allOf",   "anyOf",   "oneOf",  NULL};

enum {
    FLAG = 1 << DOC_BOOLEAN,
    NUMBER = 1 << DOC_NUMBER,
    TEXT = 1 << DOC_STRING,
    LIST = 1 << DOC_ARRAY,
    MAP = 1 << DOC_OBJECT,
    SCHEMA = FLAG | MAP,
};

static const struct keyword {
    const char *name;
    int kinds;
    enum json_shape shape; /* the type that it constrains, or SHAPE_ANYTHING */
} keywords[] = {
    {"type", TEXT | LIST, SHAPE_ANYTHING},
    {"enum", LIST, SHAPE_ANYTHING},
    {"$ref", TEXT, SHAPE_ANYTHING},
    {"allOf", LIST, SHAPE_ANYTHING},
    {"anyOf", LIST, SHAPE_ANYTHING},
    {"oneOf", LIST, SHAPE_ANYTHING},
    {"title", TEXT, SHAPE_ANYTHING},
    {"description", TEXT, SHAPE_ANYTHING},
    {"minimum", NUMBER, SHAPE_NUMBER},
    {"maximum", NUMBER, SHAPE_NUMBER},
    {"multipleOf", NUMBER, SHAPE_NUMBER},
    {"exclusiveMinimum", NUMBER | FLAG, SHAPE_NUMBER},
    {"exclusiveMaximum", NUMBER | FLAG, SHAPE_NUMBER},
    {"minLength", NUMBER, SHAPE_STRING},
    {"maxLength", NUMBER, SHAPE_STRING},
    {"pattern", TEXT, SHAPE_STRING},
    {"format", TEXT, SHAPE_STRING},
    {"items", SCHEMA | LIST, SHAPE_ARRAY},
    {"prefixItems", LIST, SHAPE_ARRAY},
    {"additionalItems", SCHEMA, SHAPE_ARRAY},
    {"minItems", NUMBER, SHAPE_ARRAY},
    {"maxItems", NUMBER, SHAPE_ARRAY},
    {"uniqueItems", FLAG, SHAPE_ARRAY},
    {"contains", SCHEMA, SHAPE_ARRAY},
    {"properties", MAP, SHAPE_OBJECT},
    {"patternProperties", MAP, SHAPE_OBJECT},
    {"additionalProperties", SCHEMA, SHAPE_OBJECT},
    {"required", LIST, SHAPE_OBJECT},
    {"minProperties", NUMBER, SHAPE_OBJECT},
    {"maxProperties", NUMBER, SHAPE_OBJECT},
    {"dependencies", MAP, SHAPE_OBJECT},
    {"dependentRequired", MAP, SHAPE_OBJECT},
    {"dependentSchemas", MAP, SHAPE_OBJECT},
    {"propertyNames", SCHEMA, SHAPE_OBJECT},
};

struct loader {
    struct task *task;
    struct locator locator;
    struct dict loaded;
    struct vector references; /* resolved last, so that long chains need no recursion */
    bool is_strict;
    bool has_ref_siblings; /* since 2019-09, keywords beside "$ref" count */
};

static struct json_schema *load(struct loader *loader, const struct doc *doc,
                                const struct place *place);

static const struct json_schema *load_member(struct loader *loader, const struct doc *doc,
                                             const char *key, const struct place *place)
{
    const struct doc *value = doc_get(loader->task, doc, key);
    return value != NULL ? load(loader, value, PLACE(place, key)) : NULL;
}

static void load_parts(struct loader *loader, struct json_schema *schema, const char *key,
                       const struct place *place)
{
    assert(schema->parts.count == 0);
    EACH_IN(const struct doc, item, doc_items(doc_get(loader->task, schema->doc, key), DOC_ARRAY)) {
        vector_add(loader->task, &schema->parts,
                   load(loader, item, PLACE_AT(PLACE(place, key), schema->parts.count)));
    }
}

/* The last step of the place is the keyword. */
static void load_properties(struct loader *loader, struct json_schema *schema,
                            struct json_properties *into, const struct place *place)
{
    struct task *task = loader->task;
    assert(schema->shape == SHAPE_OBJECT);
    EACH_IN(const struct doc_member, member,
            doc_items(doc_get(task, schema->doc, place->name), DOC_OBJECT)) {
        struct json_property *property = TASK_NEW(task, struct json_property);
        bool lists_names = into == &schema->dependencies && member->value->kind == DOC_ARRAY;
        *property = (struct json_property){
            member->name,
            lists_names ? NULL : load(loader, member->value, PLACE(place, member->name)),
            member->value};
        if (dict_add(task, &into->by_name, member->name, property)) {
            vector_add(task, &into->list, property);
        }
    }
}

/* Returns the shapes that the keywords imply, as bits, and checks those of one shape. */
static unsigned scan_keywords(const struct loader *loader, const struct doc *doc,
                              enum json_shape checked, const struct place *place)
{
    unsigned shapes = 0;
    for (size_t i = 0; i < sizeof keywords / sizeof keywords[0]; i++) {
        bool is_wanted = checked == SHAPE_ANYTHING || checked == keywords[i].shape;
        const struct doc *value = is_wanted ? doc_get(loader->task, doc, keywords[i].name) : NULL;
        if (value != NULL && (keywords[i].kinds & 1 << value->kind) != 0) {
            shapes |= 1U << keywords[i].shape;
        } else if (value != NULL && loader->is_strict && keywords[i].shape == checked) {
            task_reject(loader->task, "\"%s\" at #%s cannot be %.100s", keywords[i].name,
                        place_text(loader->task, place), doc_print(loader->task, value, 0));
        }
    }
    return shapes;
}

static struct json_schema *add_node(struct task *task, struct vector *nodes, enum json_shape shape,
                                    const struct doc *doc)
{
    struct json_schema *schema = VECTOR_NEW(task, nodes, struct json_schema);
    schema->shape = shape;
    schema->doc = doc;
    return schema;
}

static void load_typed(struct loader *loader, struct json_schema *schema, const struct place *place)
{
    struct task *task = loader->task;
    const struct doc *doc = schema->doc;
    assert(schema->shape <= SHAPE_OBJECT);
    scan_keywords(loader, doc, schema->shape == SHAPE_INTEGER ? SHAPE_NUMBER : schema->shape,
                  place);
    if (schema->shape == SHAPE_OBJECT) {
        load_properties(loader, schema, &schema->properties, PLACE(place, "properties"));
        load_properties(loader, schema, &schema->patterns, PLACE(place, "patternProperties"));
        load_properties(loader, schema, &schema->dependencies, PLACE(place, "dependencies"));
        load_properties(loader, schema, &schema->dependencies, PLACE(place, "dependentRequired"));
        load_properties(loader, schema, &schema->dependencies, PLACE(place, "dependentSchemas"));
        schema->rest = load_member(loader, doc, "additionalProperties", place);
        EACH_IN(const struct doc, name, doc_items(doc_get(task, doc, "required"), DOC_ARRAY)) {
            if (name->kind != DOC_STRING) {
                task_reject(task, "\"required\" at #%s must list strings", place_text(task, place));
            }
            dict_add(task, &schema->names, name->text, name);
        }
    } else if (schema->shape == SHAPE_ARRAY && doc_get(task, doc, "prefixItems") != NULL) {
        load_parts(loader, schema, "prefixItems", place);
        schema->rest = load_member(loader, doc, "items", place);
    } else if (schema->shape == SHAPE_ARRAY) {
        load_parts(loader, schema, "items", place);
        schema->inner = doc_is(doc_get(task, doc, "items"), DOC_ARRAY)
                            ? NULL
                            : load_member(loader, doc, "items", place);
        schema->rest = load_member(loader, doc, "additionalItems", place);
    }
    if (schema->rest != NULL && doc_is_true(schema->rest->doc)) {
        schema->rest = NULL;
    }
}

static void add_type(struct loader *loader, struct vector *nodes, const struct doc *doc,
                     const struct doc *type, const struct place *place)
{
    int shape = type->kind == DOC_STRING ? word_index(json_shape_names, type->text) : -1;
    if (shape >= 0 && shape <= SHAPE_OBJECT) {
        load_typed(loader, add_node(loader->task, nodes, shape, doc), place);
    } else if (loader->is_strict) {
        task_reject(loader->task, "Unknown type %.100s at #%s", doc_print(loader->task, type, 0),
                    place_text(loader->task, place));
    }
}

static void add_value(struct task *task, struct json_schema *schema, const struct doc *value)
{
    const char *text = doc_print(task, value, DOC_SORTED | DOC_JAVA_NUMBERS);
    size_t length = strlen(text);
    assert(schema->shape == SHAPE_ENUM);
    if (length > 2 && same_text(text + length - 2, ".0")) { /* 1.0 equals 1 */
        text = task_copy(task, text, length - 2);
    }
    if (dict_add(task, &schema->names, text, text)) {
        vector_add(task, &schema->parts, text);
    }
}

static void add_constraints(struct loader *loader, struct vector *nodes, const struct doc *doc,
                            const struct place *place)
{
    struct task *task = loader->task;
    const struct doc *type = doc_get(task, doc, "type");
    unsigned implied = scan_keywords(loader, doc, SHAPE_ANYTHING, place);
    if (doc_get(task, doc, "const") != NULL) {
        add_value(task, add_node(task, nodes, SHAPE_ENUM, doc), doc_get(task, doc, "const"));
    } else if (doc_get(task, doc, "enum") != NULL) {
        struct json_schema *values = add_node(task, nodes, SHAPE_ENUM, doc);
        EACH_IN(const struct doc, value, doc_items(doc_get(task, doc, "enum"), DOC_ARRAY)) {
            add_value(task, values, value);
        }
    }
    for (int shape = SHAPE_NOT; shape <= SHAPE_ONE_OF; shape++) {
        const char *key = json_shape_names[shape];
        if (shape >= SHAPE_ALL_OF && doc_get(task, doc, key) != NULL) {
            load_parts(loader, add_node(task, nodes, shape, doc), key, place);
        } else if (shape < SHAPE_REFERENCE && doc_get(task, doc, key) != NULL) {
            add_node(task, nodes, shape, doc)->inner = load_member(loader, doc, key, place);
        }
    }
    if (doc_is(type, DOC_ARRAY)) {
        struct json_schema *choice = add_node(task, nodes, SHAPE_ANY_OF, doc);
        choice->is_implicit = true;
        EACH_IN(const struct doc, item, type->items) {
            add_type(loader, &choice->parts, doc, item, place);
        }
    } else if (type != NULL) {
        add_type(loader, nodes, doc, type, place);
    }
    for (int shape = SHAPE_NUMBER; type == NULL && shape <= SHAPE_OBJECT; shape++) {
        if ((implied & 1U << shape) != 0) {
            load_typed(loader, add_node(task, nodes, shape, doc), place);
        }
    }
}

static struct json_schema *load(struct loader *loader, const struct doc *doc,
                                const struct place *place)
{
    struct task *task = loader->task;
    struct vector *nodes = dict_of_pair(task, &loader->loaded, doc, NULL, sizeof *nodes);
    if (nodes->count > 0) {
        return nodes->items[0];
    }
    if (doc->kind != DOC_OBJECT && doc->kind != DOC_BOOLEAN) {
        task_reject(task, "The schema at #%s must be an object or a boolean",
                    place_text(task, place));
    }
    if (doc_get_text(task, doc, "$ref") != NULL) {
        vector_add(task, &loader->references, add_node(task, nodes, SHAPE_REFERENCE, doc));
    }
    if (nodes->count == 0 || loader->has_ref_siblings) {
        add_constraints(loader, nodes, doc, place);
    }
    if (nodes->count == 0) {
        add_node(task, nodes, same_text(doc->text, "false") ? SHAPE_NOTHING : SHAPE_ANYTHING, doc);
    } else if (nodes->count > 1) {
        const struct json_schema all = {SHAPE_ALL_OF, true, doc, *nodes};
        *nodes = (struct vector){0};
        *add_node(task, nodes, SHAPE_ALL_OF, doc) = all;
    }
    assert(nodes->count == 1);
    return nodes->items[0];
}

const struct json_schema *json_schema_parse(struct task *task, const struct schema_source *source)
{
    struct loader loader = {task, {task}, .is_strict = source->is_strict};
    const struct doc *doc = doc_parse(task, view_text(source->text), 0);
    const char *draft = doc_get_text(task, doc, "$schema");
    loader.has_ref_siblings = draft != NULL && strstr(draft, "/draft/20") != NULL;
    locator_add(&loader.locator, "", doc);
    EACH_IN(const struct schema_import, import, source->imports) {
        locator_add(&loader.locator, import->name, doc_parse(task, view_text(import->text), 0));
    }
    struct json_schema *root = load(&loader, doc, NULL);
    for (int i = 0; i < loader.references.count; i++) {
        struct json_schema *reference = loader.references.items[i];
        const char *uri = doc_get_text(task, reference->doc, "$ref");
        const struct doc *target = locator_find(&loader.locator, reference->doc);
        if (target != NULL) {
            reference->inner = load(&loader, target, PLACE(NULL, uri + strspn(uri, "#/")));
        } else if (!source->is_strict || strstr(uri, "://json-schema.org/draft") != NULL) {
            reference->shape = SHAPE_ANYTHING;
        } else {
            task_reject(task,
                        "\"$ref\": \"%.200s\" is not in the schema or its references, and the "
                        "registry fetches nothing",
                        uri);
        }
    }
    root->locator = memcpy(TASK_NEW(task, struct locator), &loader.locator, sizeof loader.locator);
    return root;
}
