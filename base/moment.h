/* ISO 8601 times and durations, in milliseconds. */
#ifndef OTTLA_BASE_MOMENT_H
#define OTTLA_BASE_MOMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"

/* Parses YYYY-MM-DDTHH:mm:ss[.fff][Z|+hh[[:]mm]]; without a zone it is UTC. False for anything
 * else, for a date that does not exist and for a time before 1970. */
MUST_USE bool moment_parse_time(const char *text, int64_t *timestamp_ms);

/* Parses PnDTnHnMn.nS as java.time.Duration does. False if the result does not fit. */
MUST_USE bool moment_parse_duration(const char *text, int64_t *duration_ms);

#endif
