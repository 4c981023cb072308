/* Avro, Protobuf and JSON Schema behind one interface. The library is pure, and its functions
 * fail as schema/util/task.h describes. */
#ifndef OTTLA_SCHEMA_SCHEMA_H
#define OTTLA_SCHEMA_SCHEMA_H

#include "schema/util/comparison.h"
#include "schema/util/source.h"

enum schema_type { SCHEMA_AVRO, SCHEMA_JSON, SCHEMA_PROTOBUF };

/* Confluent's names, by enum schema_type; ends with null. */
extern const char *const schema_type_names[];

enum schema_form {
    SCHEMA_CANONICAL, /* the text that a registry stores */
    SCHEMA_NORMALIZED,
    SCHEMA_RESOLVED,   /* Avro with its references inlined; otherwise canonical */
    SCHEMA_UNEXTENDED, /* Protobuf without extensions and custom options; otherwise canonical */
    SCHEMA_SERIALIZED, /* Protobuf as a base64 FileDescriptorProto; otherwise canonical */
};

struct schema {
    enum schema_type type;
    bool is_serialized; /* the source was a Protobuf descriptor */
    union {
        const struct avro_type *avro;
        const struct json_schema *json;
        const struct proto_file *protobuf;
    };
};

/* The type that the text appears to have. Avro, if it could be either that or JSON Schema. */
enum schema_type schema_guess_type(const char *text);

/* Parses and validates. The result is immutable, and borrows the source's strings. */
const struct schema *schema_parse(struct task *task, enum schema_type type,
                                  const struct schema_source *source);

/* The schema's text in that form. */
const char *schema_text(struct task *task, const struct schema *schema, enum schema_form form);

/* Whether the top-level record or object, or a top-level message, has that field. */
bool schema_has_field(struct task *task, const struct schema *schema, const char *name);

/* Adds to check->findings why `reader` cannot read the data of `writer`. */
void schema_compare(struct comparison *check, const struct schema *reader,
                    const struct schema *writer);

#endif
