/* Kafka's words for the two ends are accepted too. */
#include "cli/shortcuts/position.h"

#include <assert.h>
#include <string.h>

#include "client/admin/offsets.h"
#include "client/util/moment.h"
#include "client/util/units.h"

static bool parse_age(const char *text, int64_t now_ms, int64_t *timestamp)
{
    int64_t age_ms = 0;
    if (!units_parse_ms(text, &age_ms)) {
        return false;
    }
    *timestamp = age_ms < now_ms ? now_ms - age_ms : 0;
    return true;
}

const char *position_parse(struct arena *arena, const char *text, int64_t now_ms,
                           struct position *position)
{
    *position = (struct position){POSITION_TIME};
    if (*text == '+' || *text == '-') {
        return text_format(arena,
                           "A position has no sign, but '%s' has. To move a group by a number of "
                           "offsets, use --shift-by of kafka-consumer-groups.",
                           text);
    }
    if (strcmp(text, "first") == 0 || strcmp(text, "earliest") == 0) {
        position->kind = POSITION_FIRST;
    } else if (strcmp(text, "last") == 0 || strcmp(text, "latest") == 0) {
        position->kind = POSITION_LAST;
    } else if (text_to_int64(text, 0, INT64_MAX, &position->value)) {
        position->kind = POSITION_OFFSET;
    } else if (!parse_age(text, now_ms, &position->value) &&
               !moment_parse_time(text, &position->value) &&
               !moment_parse_time(text_format(arena, "%sT00:00:00", text), &position->value)) {
        return text_format(arena, "'%s' is not a position. Write " POSITION_HELP ".", text);
    }
    assert(position->kind < POSITION_OFFSET || position->value >= 0);
    return NULL;
}

int64_t position_timestamp(struct position position)
{
    assert(position.kind != POSITION_OFFSET);
    if (position.kind == POSITION_TIME) {
        return position.value;
    }
    return position.kind == POSITION_FIRST ? ADMIN_EARLIEST : ADMIN_LATEST;
}
