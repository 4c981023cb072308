/* Keys and values in Confluent's wire format, to and from JSON. */
#ifndef OTTLA_SCHEMA_PAYLOAD_H
#define OTTLA_SCHEMA_PAYLOAD_H

#include "base/uuid.h"
#include "schema/schema.h"
#include "schema/util/doc.h"

/* A key or value that names its schema. */
struct payload {
    bool has_guid; /* instead of an id */
    int32_t id;
    struct uuid guid;
    struct view path; /* the rest of the header; null if the id was a prefix of the data */
    struct view data;
    bool is_avro_json; /* see avro_decode */
    bool has_defaults; /* see proto_decode */
};

/* The names of the schema id headers of the key and the value. */
extern const char *const payload_headers[];

/* Reads the id from the value of the schema id header, or from the data's prefix if `header` is
 * null. False if there is none. */
bool payload_split(struct view header, struct view data, struct payload *payload);

/* The number, if the data looks like a small one from an Integer or Long serializer: it has 4 or 8
 * bytes, and starts with 00 or ff ff. */
bool payload_integer(struct view data, int64_t *number);

/* The data as JSON. */
const struct doc *payload_decode(struct task *task, const struct schema *schema,
                                 struct payload payload);

/* The value with the prefix of that id. `message` is the name of a Protobuf message; null is the
 * first. A value that breaks the schema fails the task. For `is_avro_json` see avro_encode. */
struct view payload_encode(struct task *task, const struct schema *schema, int32_t id,
                           const char *message, const struct doc *value, bool is_avro_json);

/* Conversions of a GUID. The text may be null. */
const char *guid_text(struct task *task, struct uuid guid);
bool guid_parse(const char *text, struct uuid *guid);

#endif
