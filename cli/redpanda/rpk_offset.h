/* The values of rpk's --offset. */
#ifndef OTTLA_CLI_REDPANDA_RPK_OFFSET_H
#define OTTLA_CLI_REDPANDA_RPK_OFFSET_H

#include "cli/redpanda/rpk_call.h"

enum { RPK_ABSOLUTE = -100 };

struct rpk_offset {
    int64_t base; /* a timestamp of ListOffsets, or RPK_ABSOLUTE */
    int64_t shift;
};

struct rpk_range {
    struct rpk_offset start;
    struct rpk_offset end; /* exclusive */
    bool has_end;
};

/* Reads start, end, N, +N, -N, A:B, A-B, @TIME and @TIME:TIME. False for anything else. */
MUST_USE bool rpk_range_parse(struct arena *arena, const char *text, struct rpk_range *range);

/* Reads seconds, milliseconds or nanoseconds since 1970, a date, a time, or a signed duration from
 * `origin_ms`. */
MUST_USE bool rpk_time_parse(struct arena *arena, const char *text, int64_t origin_ms, int64_t *ms);

/* That offset in each partition. It is not before the log start, and only a shift leads behind the
 * log end. */
MUST_USE bool rpk_offsets_find(struct rpk_call *call, struct topic_partitions partitions,
                               struct rpk_offset wanted, struct partition_offsets *offsets);

#endif
