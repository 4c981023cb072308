/* Avro schemas, with the text and the compatibility verdicts of Apache Avro's Java library. */
#ifndef OTTLA_SCHEMA_AVRO_AVRO_H
#define OTTLA_SCHEMA_AVRO_AVRO_H

#include "schema/util/comparison.h"
#include "schema/util/doc.h"
#include "schema/util/source.h"

enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT,
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING, /* the last primitive */
    AVRO_RECORD,
    AVRO_ENUM,
    AVRO_FIXED,
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_UNION,
};

/* By enum avro_kind; ends with null. */
extern const char *const avro_kind_names[];

struct avro_name {
    const char *full;
    const char *simple; /* null: the type has no name */
    const char *space;  /* "": none */
};

struct avro_field {
    const char *name;
    const struct avro_type *type;
    const struct doc *doc;
    const struct doc *default_value; /* null: none */
    const char *order;               /* null: ascending */
    struct vector aliases;           /* strings */
};

struct avro_type {
    struct avro_name name; /* `full` is the kind's name if the type has none */
    enum avro_kind kind;
    const struct doc *doc; /* the definition */
    bool is_imported;
    struct vector aliases;           /* struct avro_name */
    struct vector members;           /* fields, symbols or branches */
    struct dict by_name;             /* the same */
    const struct avro_type *element; /* of an array or a map */
    int64_t size;
};

/* See schema_parse. Only a strict source has its names and defaults checked. */
const struct avro_type *avro_parse(struct task *task, const struct schema_source *source);

/* Java's Schema.toString. `sorts` orders properties and aliases; `inlines` defines imported types
 * in place. */
const char *avro_print(struct task *task, const struct avro_type *type, bool sorts, bool inlines);

/* See schema_compare. */
void avro_compare(struct comparison *check, const struct avro_type *reader,
                  const struct avro_type *writer);

/* Whether the value may be the default of a field of that type. */
bool avro_is_default_of(struct task *task, const struct avro_type *type, const struct doc *value);

#endif
