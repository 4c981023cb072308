/* ISO 8601 durations of days, hours, minutes and seconds. Letters may have either case, and the
 * whole and each part may have a sign. */
#include "broker/config/syntax/duration.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "broker/config/value.h"

#define PREFIX "by_duration:"

enum { MAX_FRACTION_DIGITS = 9 };

static bool take(struct view *text, char letter)
{
    if (text->length == 0 || toupper(text->data[0]) != letter) {
        return false;
    }
    *text = view_slice(*text, 1, text->length - 1);
    return true;
}

static struct view take_digits(struct view *text)
{
    size_t count = 0;
    while (count < text->length && isdigit(text->data[count])) {
        count++;
    }
    struct view digits = view_slice(*text, 0, count);
    *text = view_slice(*text, count, text->length - count);
    return digits;
}

static int take_sign(struct view *text)
{
    if (take(text, '-')) {
        return -1;
    }
    (void)take(text, '+');
    return 1;
}

/* Adds a part such as -5M to *total_ms. False, and nothing is consumed, if none is next. */
static bool take_part(struct view *text, char unit, int64_t unit_ms, int64_t *total_ms)
{
    assert(unit_ms >= 1000);
    struct view rest = *text;
    int sign = take_sign(&rest);
    int64_t part = 0;
    if (!config_number_parse(take_digits(&rest), &part)) {
        return false;
    }
    struct view fraction = VIEW_EMPTY;
    if (unit == 'S' && (take(&rest, '.') || take(&rest, ','))) {
        fraction = take_digits(&rest);
    }
    int64_t fraction_ms = 0;
    for (size_t i = 0; i < 3; i++) {
        fraction_ms = fraction_ms * 10 + (i < fraction.length ? fraction.data[i] - '0' : 0);
    }
    if (fraction.length > MAX_FRACTION_DIGITS || !take(&rest, unit) ||
        __builtin_mul_overflow(part, unit_ms, &part) ||
        __builtin_add_overflow(part, fraction_ms, &part) ||
        __builtin_add_overflow(*total_ms, sign * part, &part)) {
        return false;
    }
    *total_ms = part;
    *text = rest;
    return true;
}

bool config_by_duration_parse(struct view text, int64_t *duration_ms)
{
    assert(duration_ms != NULL);
    size_t skip = strlen(PREFIX);
    if (text.length < skip || !view_is(view_slice(text, 0, skip), PREFIX)) {
        return false;
    }
    text = view_slice(text, skip, text.length - skip);
    int sign = take_sign(&text);
    int64_t total_ms = 0;
    if (!take(&text, 'P')) {
        return false;
    }
    bool has_part = take_part(&text, 'D', 86400000, &total_ms);
    if (take(&text, 'T')) {
        has_part = take_part(&text, 'H', 3600000, &total_ms);
        has_part |= take_part(&text, 'M', 60000, &total_ms);
        has_part |= take_part(&text, 'S', 1000, &total_ms);
    }
    return has_part && text.length == 0 && !__builtin_mul_overflow(total_ms, sign, duration_ms) &&
           *duration_ms >= 0;
}
