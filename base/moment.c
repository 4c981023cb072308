/* Strict parsers: a mistyped time must not reset a group to some other time. */
#include "base/moment.h"

#include <assert.h>
#include <ctype.h>
#include <time.h>

enum { SECOND_MS = 1000, MINUTE_MS = 60 * SECOND_MS, HOUR_MS = 60 * MINUTE_MS };
enum { MAX_DIGITS = 18 };

/* Each of these consumes its input only on success. */
static bool take(const char **text, char wanted)
{
    assert(wanted != '\0');
    bool is_there = toupper((unsigned char)**text) == wanted;
    *text += is_there;
    return is_there;
}

static bool take_digits(const char **text, int min_count, int max_count, int64_t *number)
{
    assert(min_count > 0 && max_count <= MAX_DIGITS);
    int count = 0;
    int64_t value = 0;
    for (; count < max_count && isdigit((unsigned char)(*text)[count]); count++) {
        value = value * 10 + ((*text)[count] - '0');
    }
    if (count >= min_count) {
        *text += count;
        *number = value;
    }
    return count >= min_count;
}

static int take_sign(const char **text)
{
    return take(text, '-') ? -1 : take(text, '+') ? 1 : 0;
}

/* Up to nine digits behind the decimal point; the part below a millisecond is dropped. */
static bool take_fraction(const char **text, int64_t *ms)
{
    const char *start = *text;
    if (!take_digits(text, 1, 9, ms)) {
        return false;
    }
    for (long digits = *text - start; digits != 3; digits += digits < 3 ? 1 : -1) {
        *ms = digits < 3 ? *ms * 10 : *ms / 10;
    }
    assert(*ms < SECOND_MS);
    return true;
}

static bool parse_zone(const char *text, int64_t *offset_ms)
{
    int64_t hours = 0;
    int64_t minutes = 0;
    int sign = take_sign(&text);
    if (sign == 0) {
        take(&text, 'Z');
    } else if (!take_digits(&text, 2, 2, &hours) ||
               ((take(&text, ':') || *text != '\0') && !take_digits(&text, 2, 2, &minutes))) {
        return false;
    }
    *offset_ms = sign * (hours * HOUR_MS + minutes * MINUTE_MS);
    return *text == '\0' && hours <= 18 && minutes < 60;
}

bool moment_parse_time(const char *text, int64_t *timestamp_ms)
{
    static const char separators[] = "--T::";
    int64_t parts[6];
    for (int i = 0; i < 6; i++) {
        if (!take_digits(&text, i == 0 ? 4 : 1, i == 0 ? 4 : 2, &parts[i]) ||
            (i < 5 && !take(&text, separators[i]))) {
            return false;
        }
    }
    int64_t fraction_ms = 0;
    int64_t zone_ms;
    if ((take(&text, '.') && !take_fraction(&text, &fraction_ms)) || !parse_zone(text, &zone_ms)) {
        return false;
    }
    struct tm fields = {.tm_year = (int)parts[0] - 1900,
                        .tm_mon = (int)parts[1] - 1,
                        .tm_mday = (int)parts[2],
                        .tm_hour = (int)parts[3],
                        .tm_min = (int)parts[4],
                        .tm_sec = (int)parts[5]};
    *timestamp_ms = (int64_t)timegm(&fields) * SECOND_MS + fraction_ms - zone_ms;
    /* timegm normalizes a field that is out of range. */
    return fields.tm_mon == parts[1] - 1 && fields.tm_mday == parts[2] &&
           fields.tm_hour == parts[3] && fields.tm_min == parts[4] && *timestamp_ms >= 0;
}

static bool take_part(const char **text, char unit, int64_t unit_ms, int64_t *total_ms)
{
    assert(unit_ms > 0);
    const char *at = *text;
    int sign = take_sign(&at) < 0 ? -1 : 1;
    int64_t part;
    int64_t fraction_ms = 0;
    if (!take_digits(&at, 1, MAX_DIGITS, &part)) {
        return false;
    }
    if (unit == 'S' && (take(&at, '.') || take(&at, ','))) {
        take_fraction(&at, &fraction_ms); /* which may be empty */
    }
    if (!take(&at, unit) || __builtin_mul_overflow(part, unit_ms, &part) ||
        __builtin_add_overflow(part, fraction_ms, &part) ||
        __builtin_add_overflow(*total_ms, sign * part, &part)) {
        return false;
    }
    *total_ms = part;
    *text = at;
    return true;
}

bool moment_parse_duration(const char *text, int64_t *duration_ms)
{
    int sign = take_sign(&text) < 0 ? -1 : 1;
    *duration_ms = 0;
    if (!take(&text, 'P')) {
        return false;
    }
    bool has_part = take_part(&text, 'D', INT64_C(24) * HOUR_MS, duration_ms);
    if (take(&text, 'T')) {
        has_part = take_part(&text, 'H', HOUR_MS, duration_ms);
        has_part |= take_part(&text, 'M', MINUTE_MS, duration_ms);
        has_part |= take_part(&text, 'S', SECOND_MS, duration_ms);
    }
    return has_part && *text == '\0' && !__builtin_mul_overflow(*duration_ms, sign, duration_ms);
}
