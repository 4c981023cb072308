/* Protobuf messages, to and from Protobuf's JSON mapping. */
#ifndef OTTLA_SCHEMA_PROTOBUF_DATA_H
#define OTTLA_SCHEMA_PROTOBUF_DATA_H

#include "schema/protobuf/protobuf.h"

/* The fields that the data has, without unknown ones and extensions. `has_defaults` adds the
 * absent fields that have no presence: repeated ones, and the plain scalars of proto3. */
const struct doc *proto_decode(struct task *task, const struct proto_decl *message,
                               struct view data, bool has_defaults);

/* Members may have a field's name or its JSON name. */
void proto_encode(struct sink *out, const struct proto_decl *message, const struct doc *value);

#endif
