/* Avro's binary encoding, to and from JSON. Bytes are strings of U+0000 to U+00FF. */
#ifndef OTTLA_SCHEMA_AVRO_DATA_H
#define OTTLA_SCHEMA_AVRO_DATA_H

#include "schema/avro/avro.h"

/* A union has the value of its branch. With `is_avro_json` the result is in Avro's JSON encoding:
 * a union is {"type": value} unless that is null, and a logical type has the value of its base
 * type. All of the data must be used. */
const struct doc *avro_decode(struct task *task, const struct avro_type *type, struct view data,
                              bool is_avro_json);

/* A union takes {"type": value}, or a value for the first branch that fits. An absent field has its
 * default. A string for a decimal holds a number; only with `is_avro_json`, and in a default, it
 * holds the bytes. */
void avro_encode(struct sink *out, const struct avro_type *type, const struct doc *value,
                 bool is_avro_json);

#endif
