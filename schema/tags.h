/* The tags that a schema's text has on its records and fields: the property "confluent:tags", or in
 * Protobuf the options of confluent/meta.proto. Rules select fields by them. */
#ifndef OTTLA_SCHEMA_TAGS_H
#define OTTLA_SCHEMA_TAGS_H

#include "schema/schema.h"
#include "schema/util/doc.h"

struct schema_entity {
    const char *path;
    bool is_field;
    struct vector tags; /* strings */
    void *node;         /* a struct doc, or a struct proto_decl */
};

/* The records and fields that the schema defines itself. */
struct vector schema_entities(struct task *task, const struct schema *schema);

/* Writes the entity's tags into its schema, once. That is then only good for SCHEMA_CANONICAL. */
void schema_store_tags(struct task *task, const struct schema *schema,
                       const struct schema_entity *entity);

#endif
