/* Kafka's words for the two ends are accepted too. */
#include "cli/shortcuts/position.h"

#include <assert.h>
#include <string.h>
#include <time.h>

#include "client/admin/offsets.h"
#include "base/moment.h"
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

/* The time of day, or its seconds, may be missing, and a space may stand for the T. */
static bool parse_time(struct arena *arena, const char *text, struct position *position)
{
    size_t date = strspn(text, "0123456789-");
    const char *clock = text + date + (text[date] == ' ' || text[date] == 'T' || text[date] == 't');
    size_t length = strspn(clock, "0123456789:.");
    const char *colon = memchr(clock, ':', length);
    bool has_seconds = colon != NULL && memrchr(clock, ':', length) != colon;
    const char *zone = clock + length + (clock[length] == ' ');
    position->lacks_zone = *zone == 0;
    return moment_parse_time(text_format(arena, "%.*sT%.*s%s%s", (int)date, text, (int)length,
                                         clock,
                                         length == 0 && clock == text + date ? "00:00:00"
                                         : has_seconds                       ? ""
                                                                             : ":00",
                                         zone),
                             &position->value);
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
               !(*text == '@' && text_to_int64(text + 1, 0, INT64_MAX, &position->value)) &&
               !parse_time(arena, text, position)) {
        return text_format(arena, "'%s' is not a position. Write " POSITION_HELP ".", text);
    }
    assert(position->kind < POSITION_OFFSET || position->value >= 0);
    return NULL;
}

const char *position_parse_exact(struct arena *arena, const char *text, int64_t now_ms,
                                 struct position *position)
{
    const char *error = position_parse(arena, text, now_ms, position);
    struct tm local;
    char zone[sizeof "+0000"];
    if (error != NULL || !position->lacks_zone ||
        localtime_r(&(time_t){position->value / 1000}, &local) == NULL || local.tm_gmtoff == 0 ||
        strftime(zone, sizeof zone, "%z", &local) == 0) {
        return error;
    }
    return text_format(arena, "'%s' needs a zone: add Z for UTC, or %s for local time%s.", text,
                       zone, strchr(text, ':') == NULL ? ", behind a time such as T00:00" : "");
}

int64_t position_timestamp(struct position position)
{
    assert(position.kind != POSITION_OFFSET);
    if (position.kind == POSITION_TIME) {
        return position.value;
    }
    return position.kind == POSITION_FIRST ? ADMIN_EARLIEST : ADMIN_LATEST;
}
