/* Records as JSON Lines and as CSV. */
#ifndef OTTLA_SERVICES_HTTP_API_EXPORT_H
#define OTTLA_SERVICES_HTTP_API_EXPORT_H

#include <jansson.h>

#include "base/buffer.h"

/* Append an array of records in the form of record_json.h. */
void export_json_lines(const json_t *records, struct buffer *out);
void export_csv(const json_t *records, struct buffer *out);

#endif
