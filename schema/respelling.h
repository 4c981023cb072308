/* Recognizes a schema in the text that another registry has made of it. */
#ifndef OTTLA_SCHEMA_RESPELLING_H
#define OTTLA_SCHEMA_RESPELLING_H

#include "schema/schema.h"

/* Whether `stored` differs from `original` only in what other registries reorder, respell or drop.
 * Both then encode all data in the same way. */
bool schema_is_respelled(struct task *task, const struct schema *original,
                         const struct schema *stored);

#endif
