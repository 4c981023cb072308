/* Comma-separated values (RFC 4180), as kafka-consumer-groups exports and imports offsets. */
#ifndef OTTLA_CLIENT_UTIL_CSV_H
#define OTTLA_CLIENT_UTIL_CSV_H

#include "client/util/text.h"

/* Reads the record at `*text` and moves behind its LF or CRLF. False for a quote that is not closed
 * or is followed by other text. */
MUST_USE bool csv_read_record(struct arena *arena, const char **text, struct strings *fields);

/* The text as a field, quoted wherever Kafka's tool would quote it. */
const char *csv_field(struct arena *arena, const char *text);

#endif
