/* Avro's logical types in JSON: dates and times are strings, and decimals are numbers. */
#ifndef OTTLA_SCHEMA_AVRO_LOGICAL_H
#define OTTLA_SCHEMA_AVRO_LOGICAL_H

#include "schema/avro/avro.h"

/* These give null if the type has no such logical type, or if the value is out of its range. */
const struct doc *avro_time_of(struct task *task, const struct avro_type *type, int64_t number);
const struct doc *avro_decimal_of(struct task *task, const struct avro_type *type,
                                  struct view bytes);

/* The number for a date or time that the type holds exactly; otherwise the value itself. */
const struct doc *avro_time_number(struct task *task, const struct avro_type *type,
                                   const struct doc *value);

/* Whether a string of plain JSON, for a bytes or fixed type, spells a value of its logical type.
 * Its characters must then not be stored as the bytes. */
bool avro_is_logical_text(struct task *task, const struct avro_type *type, const char *text);

/* The bytes for a text that is a number which the decimal type holds exactly; otherwise the null
 * view. */
struct view avro_decimal_bytes(struct task *task, const struct avro_type *type, const char *number);

#endif
