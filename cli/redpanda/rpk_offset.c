/* A time has colons and dashes of its own, so every split of a range is tried. */
#include "cli/redpanda/rpk_offset.h"

#include <string.h>

#include "base/moment.h"
#include "client/util/units.h"
#include "io/clock.h"

#define MAX_SHIFT (INT64_MAX / 4)

enum { SECONDS_DIGITS = 10, MS_DIGITS = 13, NS_DIGITS = 19, RANGE_MAX_BYTES = 100 };

bool rpk_time_parse(struct arena *arena, const char *text, int64_t origin_ms, int64_t *ms)
{
    size_t length = strlen(text);
    if (text_to_int64(text, 0, INT64_MAX, ms)) {
        if (*text == '+' || *text == '-') {
            return false; /* it looks like a shift, but would be a time in 1970 */
        }
        *ms = length <= SECONDS_DIGITS ? *ms * 1000 : length == NS_DIGITS ? *ms / 1000000 : *ms;
        return length <= SECONDS_DIGITS || length == MS_DIGITS || length == NS_DIGITS;
    }
    if (units_parse_ms(text + (*text == '-'), ms) && *ms < MAX_SHIFT) {
        *ms = *text != '-' ? origin_ms + *ms : origin_ms > *ms ? origin_ms - *ms : 0;
        return true;
    }
    return moment_parse_time(text, ms) ||
           moment_parse_time(text_format(arena, "%sT00:00:00", text), ms);
}

/* `origin_ms` is negative unless the text is a time. */
static bool parse_one(struct arena *arena, const char *text, int64_t origin_ms,
                      struct rpk_offset *offset)
{
    *offset = (struct rpk_offset){rpk_is_named(text, "end|newest|latest") ? ADMIN_LATEST
                                                                          : ADMIN_EARLIEST};
    if (offset->base == ADMIN_LATEST || *text == 0 || rpk_is_named(text, "start|oldest|earliest")) {
        return true;
    }
    if (origin_ms >= 0) {
        return rpk_time_parse(arena, text, origin_ms, &offset->base);
    }
    offset->base = *text == '+' ? ADMIN_EARLIEST : *text == '-' ? ADMIN_LATEST : RPK_ABSOLUTE;
    return text_to_int64(text, -MAX_SHIFT, MAX_SHIFT, &offset->shift);
}

bool rpk_range_parse(struct arena *arena, const char *text, struct rpk_range *range)
{
    int64_t now_ms = *text == '@' ? clock_wall_ms() : -1;
    text += *text == '@';
    *range = (struct rpk_range){0};
    if (*text == 0 || strlen(text) > RANGE_MAX_BYTES) {
        return false;
    }
    if (parse_one(arena, text, now_ms, &range->start)) {
        return true;
    }
    for (const char *at = text; (at = strpbrk(at, now_ms < 0 ? ":-" : ":")) != NULL; at++) {
        if ((at > text || *at == ':') &&
            parse_one(arena, text_format(arena, "%.*s", (int)(at - text), text), now_ms,
                      &range->start) &&
            parse_one(arena, at + 1,
                      range->start.base >= 0 && at[1] != '-' ? range->start.base : now_ms,
                      &range->end)) {
            range->has_end = at[1] != 0;
            return true;
        }
    }
    return false;
}

bool rpk_offsets_find(struct rpk_call *call, struct topic_partitions partitions,
                      struct rpk_offset wanted, struct partition_offsets *offsets)
{
    struct partition_offsets starts;
    struct partition_offsets timed = {0};
    if (!admin_require_offsets(call->client, call->arena, partitions, ADMIN_EARLIEST, &starts) ||
        !admin_require_offsets(call->client, call->arena, partitions, ADMIN_LATEST, offsets) ||
        (wanted.base >= 0 &&
         !admin_require_offsets(call->client, call->arena, partitions, wanted.base, &timed))) {
        return false;
    }
    for (int32_t i = 0; i < offsets->count; i++) {
        int64_t start = starts.items[i].offset;
        int64_t offset = wanted.base == RPK_ABSOLUTE                     ? 0
                         : wanted.base == ADMIN_EARLIEST                 ? start
                         : i < timed.count && timed.items[i].offset >= 0 ? timed.items[i].offset
                                                                         : offsets->items[i].offset;
        if (__builtin_add_overflow(offset, wanted.shift, &offset)) {
            offset = INT64_MAX;
        }
        offsets->items[i].offset = offset > start ? offset : start;
    }
    return true;
}
