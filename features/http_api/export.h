/* Records as JSON, JSON Lines and CSV. */
#ifndef OTTLA_FEATURES_HTTP_API_EXPORT_H
#define OTTLA_FEATURES_HTTP_API_EXPORT_H

#include <jansson.h>

#include "base/buffer.h"
#include "client/records/consumer.h"

enum export_format { EXPORT_JSON, EXPORT_JSON_LINES, EXPORT_CSV };

/* Appends a value as compact JSON. */
void export_json(const json_t *value, struct buffer *out);

/* Appends what comes before the records. For JSON, that opens an object and its "items". */
void export_start(enum export_format format, struct buffer *out);

/* Appends a record in the form of record_json.h, with the members of the object `more`. */
void export_record(enum export_format format, const struct consumed *one, const json_t *more,
                   bool is_first, struct buffer *out);

#endif
