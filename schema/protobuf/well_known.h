/* The special JSON forms of the messages in google.protobuf, except Any. */
#ifndef OTTLA_SCHEMA_PROTOBUF_WELL_KNOWN_H
#define OTTLA_SCHEMA_PROTOBUF_WELL_KNOWN_H

#include "schema/protobuf/protobuf.h"

#define PROTO_VALUE "google.protobuf.Value"
#define PROTO_NULL_VALUE "google.protobuf.NullValue"

/* The field whose JSON is that of the whole message: of a wrapper, a Struct or a ListValue. */
const struct proto_decl *proto_sole_field(const struct proto_decl *message);

/* From an object of fields to the form of a Timestamp, Duration, FieldMask or Value. Other
 * messages, and values out of range, stay as they are. */
const struct doc *proto_fold(struct task *task, const struct proto_decl *message,
                             const struct doc *fields);

/* The reverse, also for a message with a sole field. */
const struct doc *proto_unfold(struct task *task, const struct proto_decl *message,
                               const struct doc *value);

#endif
