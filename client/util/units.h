/* Durations and sizes with a unit, such as "3d" or "1.5 GiB". Pure. */
#ifndef OTTLA_CLIENT_UTIL_UNITS_H
#define OTTLA_CLIENT_UTIL_UNITS_H

#include "client/util/text.h"

/* The units are ms, s, m or min, h, d and w. False without one, or if the result is not whole or
 * does not fit. */
MUST_USE bool units_parse_ms(const char *text, int64_t *ms);

/* The same for B, KiB to TiB, and the decimal KB to TB, in any case. */
MUST_USE bool units_parse_bytes(const char *text, int64_t *bytes);

/* A setting's value as the broker takes it: a unit is resolved if the key ends in .ms or .bytes. */
const char *units_resolve(struct arena *arena, const char *key, const char *value);

/* The units that the key takes, if the value looks like a number with another one; else null. */
const char *units_advice(const char *key, const char *value);

/* The duration in the largest unit that divides it, as in "6 minutes". */
const char *units_describe_ms(struct arena *arena, int64_t ms);

#endif
