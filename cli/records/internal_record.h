/* The records of Kafka's internal topics, decoded to JSON. */
#ifndef OTTLA_CLI_RECORDS_INTERNAL_RECORD_H
#define OTTLA_CLI_RECORDS_INTERNAL_RECORD_H

#include <stdbool.h>

#include "client/util/json.h"

enum internal_topic {
    INTERNAL_NONE,
    INTERNAL_OFFSETS,
    INTERNAL_TRANSACTIONS,
    INTERNAL_SHARE_STATE,
    INTERNAL_METADATA,
    INTERNAL_REMOTE_LOG,
};

/* The caller owns both values. */
struct internal_record {
    const struct message_type *type; /* of the key; for metadata, of the value */
    int16_t version;                 /* of the value */
    json_t *key;                     /* null for metadata */
    json_t *value;                   /* null for a tombstone */
};

/* False, with nothing to release, if the record is malformed or of an unknown type or version. */
bool internal_record_decode(enum internal_topic topic, struct view key, struct view value,
                            struct internal_record *record);

/* A message that starts with its 16-bit version; null if it cannot be decoded. A later version is
 * read as the latest known one if `is_extensible`. */
json_t *internal_record_versioned(const struct message_type *type, struct view bytes,
                                  bool is_extensible);

/* A message of a known version; null if it cannot be decoded. */
json_t *internal_record_body(const struct message_type *type, int16_t version, struct view body);

#endif
