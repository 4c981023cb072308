/* JSON Schema, drafts 4 to 2020-12, as a graph for compatibility checks. A schema with
 * several kinds of constraints is the allOf of one node for each kind. */
#ifndef OTTLA_SCHEMA_JSON_JSON_SCHEMA_H
#define OTTLA_SCHEMA_JSON_JSON_SCHEMA_H

#include "schema/util/comparison.h"
#include "schema/util/doc.h"
#include "schema/util/source.h"

enum json_shape {
    SHAPE_NULL,
    SHAPE_BOOLEAN,
    SHAPE_INTEGER,
    SHAPE_NUMBER,
    SHAPE_STRING,
    SHAPE_ARRAY,
    SHAPE_OBJECT, /* the last value of "type" */
    SHAPE_ANYTHING,
    SHAPE_NOTHING,
    SHAPE_ENUM, /* also "const" */
    SHAPE_NOT,
    SHAPE_CONDITION,
    SHAPE_REFERENCE,
    SHAPE_ALL_OF,
    SHAPE_ANY_OF,
    SHAPE_ONE_OF,
};

/* By enum json_shape; ends with null. */
extern const char *const json_shape_names[];

struct json_property {
    const char *name;
    const struct json_schema *schema; /* null for a dependency that lists names */
    const struct doc *doc;
};

struct json_properties {
    struct vector list;
    struct dict by_name;
};

struct json_schema {
    enum json_shape shape;
    bool is_implicit; /* a combination that the text does not spell out */
    const struct doc *doc;
    struct vector parts;             /* of a combination or a tuple; an enum's values as text */
    struct dict names;               /* required properties, or an enum's values */
    const struct json_schema *inner; /* of "not", "$ref", or "items" for all items */
    const struct json_schema *rest;  /* additional properties or items; null: any */
    struct json_properties properties;
    struct json_properties patterns;
    struct json_properties dependencies;
    const struct locator *locator; /* of the root */
};

/* See schema_parse. A "$ref" resolves only within the source; nothing is fetched. */
const struct json_schema *json_schema_parse(struct task *task, const struct schema_source *source);

/* Fails the task, with the place and the keyword, unless the value is valid. `schema` is a root. */
void json_schema_validate(struct task *task, const struct json_schema *schema,
                          const struct doc *value);

/* See schema_compare. */
void json_schema_compare(struct comparison *check, const struct json_schema *reader,
                         const struct json_schema *writer);

#endif
