/* A place in a partition as a person writes it. */
#ifndef OTTLA_CLI_SHORTCUTS_POSITION_H
#define OTTLA_CLI_SHORTCUTS_POSITION_H

#include "client/util/text.h"

#define POSITION_HELP                                                            \
    "first, last, an offset, an age (90s, 15m, 2h, 7d), or a time (2026-01-31, " \
    "2026-01-31T08:30:00+01:00, @1769844600000; UTC without a zone)"

struct position {
    enum { POSITION_FIRST, POSITION_LAST, POSITION_OFFSET, POSITION_TIME } kind;
    int64_t value; /* the offset, or milliseconds since 1970; never negative */
    bool lacks_zone;
};

/* Returns an error message, or null. */
MUST_USE const char *position_parse(struct arena *arena, const char *text, int64_t now_ms,
                                    struct position *position);

/* The same for a change that cannot be undone. A time needs a zone unless the local one is UTC,
 * because the console shows local times. */
MUST_USE const char *position_parse_exact(struct arena *arena, const char *text, int64_t now_ms,
                                          struct position *position);

/* The timestamp that asks ListOffsets for a position other than an offset. */
int64_t position_timestamp(struct position position);

#endif
