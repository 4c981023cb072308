/* Dates and times of day in RFC 3339's notation, for the years 1 to 9999. */
#ifndef OTTLA_SCHEMA_UTIL_CALENDAR_H
#define OTTLA_SCHEMA_UTIL_CALENDAR_H

#include "schema/util/task.h"

enum { DAY_SECONDS = 86400, SECOND_NANOS = 1000000000 };
enum calendar_form { CALENDAR_DATE, CALENDAR_TIME, CALENDAR_LOCAL, CALENDAR_UTC };

struct instant {
    int64_t seconds; /* since 1970, or since midnight */
    int64_t nanos;
};

/* Null if the instant is out of the form's range. */
const char *calendar_print(struct task *task, enum calendar_form form, struct instant instant);

/* False if the text has another form. CALENDAR_UTC also takes an offset. */
bool calendar_parse(const char *text, enum calendar_form form, struct instant *instant);

/* "", or a point and 3, 6 or 9 digits. */
const char *calendar_fraction(struct task *task, int64_t nanos);

/* Consumes an optional point with up to 9 digits, and returns the nanoseconds. */
int64_t calendar_take_fraction(const char **text);

#endif
