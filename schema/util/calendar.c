/* The proleptic Gregorian calendar, without leap seconds. */
#include "schema/util/calendar.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "schema/util/sink.h"

enum { LAST_YEAR = 9999, DAYS_BEFORE_1970 = 719162 };

/* The first day of the month, from 1970. Month 13 is the next January. */
static int64_t first_day(int year, int month)
{
    static const int before[] = {0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365};
    assert(year >= 1 && month >= 1 && month <= 13);
    int leaps = year - (month <= 2);
    return (year - 1) * 365 + leaps / 4 - leaps / 100 + leaps / 400 + before[month - 1] -
           DAYS_BEFORE_1970;
}

const char *calendar_fraction(struct task *task, int64_t nanos)
{
    assert(nanos >= 0 && nanos < SECOND_NANOS);
    char *text = task_format(task, ".%09d", (int)nanos);
    text[nanos == 0 ? 0 : nanos % 1000000 == 0 ? 4 : nanos % 1000 == 0 ? 7 : 10] = 0;
    return text;
}

static void print_date(struct sink *out, int64_t day)
{
    int year = 1 + (int)((day + DAYS_BEFORE_1970) / 366);
    int month = 1;
    while (first_day(year, 13) <= day) {
        year++;
    }
    while (first_day(year, month + 1) <= day) {
        month++;
    }
    assert(year <= LAST_YEAR);
    sink_format(out, "%04d-%02d-%02d", year, month, (int)(day - first_day(year, month)) + 1);
}

const char *calendar_print(struct task *task, enum calendar_form form, struct instant instant)
{
    struct sink out = {task};
    int64_t day = instant.seconds / DAY_SECONDS - (instant.seconds % DAY_SECONDS < 0);
    if (day < first_day(1, 1) || day >= first_day(LAST_YEAR, 13) || instant.nanos < 0 ||
        instant.nanos >= SECOND_NANOS || (form == CALENDAR_TIME && day != 0)) {
        return NULL;
    }
    int second = (int)(instant.seconds - day * DAY_SECONDS);
    if (form != CALENDAR_TIME) {
        print_date(&out, day);
    }
    if (form != CALENDAR_DATE) {
        sink_format(&out, "%s%02d:%02d:%02d%s%s", form != CALENDAR_TIME ? "T" : "", second / 3600,
                    second / 60 % 60, second % 60, calendar_fraction(task, instant.nanos),
                    form == CALENDAR_UTC ? "Z" : "");
    }
    return sink_string(&out);
}

/* In the pattern, each digit stands for a digit of the number with that index. */
static bool take(const char **text, const char *pattern, int numbers[static 3])
{
    memset(numbers, 0, 3 * sizeof *numbers);
    for (; *pattern != 0; pattern++, ++*text) {
        if (isdigit((uint8_t)*pattern) && isdigit((uint8_t)**text)) {
            assert(*pattern <= '2');
            numbers[*pattern - '0'] = numbers[*pattern - '0'] * 10 + (**text - '0');
        } else if (**text != *pattern) {
            return false;
        }
    }
    return true;
}

static bool take_time(const char **text, const char *pattern, int sign, int64_t *seconds)
{
    int parts[3];
    bool is_valid = take(text, pattern, parts) && parts[0] < 24 && parts[1] < 60 && parts[2] < 60;
    *seconds += (int64_t)sign * (parts[0] * 3600 + parts[1] * 60 + parts[2]);
    return is_valid;
}

int64_t calendar_take_fraction(const char **text)
{
    int64_t nanos = 0;
    if (**text == '.' && isdigit((uint8_t)(*text)[1])) {
        for (int64_t unit = SECOND_NANOS / 10; isdigit((uint8_t)*++*text) && unit > 0; unit /= 10) {
            nanos += unit * (**text - '0');
        }
    }
    assert(nanos < SECOND_NANOS);
    return nanos;
}

bool calendar_parse(const char *text, enum calendar_form form, struct instant *instant)
{
    int date[3] = {1970, 1, 1};
    if ((form != CALENDAR_TIME && !take(&text, "0000-11-22", date)) || date[0] < 1 || date[1] < 1 ||
        date[1] > 12 || date[2] < 1 ||
        first_day(date[0], date[1]) + date[2] > first_day(date[0], date[1] + 1)) {
        return false;
    }
    *instant = (struct instant){(first_day(date[0], date[1]) + date[2] - 1) * DAY_SECONDS};
    if (form == CALENDAR_DATE) {
        return *text == 0;
    }
    if (!take_time(&text, form == CALENDAR_TIME ? "00:11:22" : "T00:11:22", 1, &instant->seconds)) {
        return false;
    }
    instant->nanos = calendar_take_fraction(&text);
    if (form == CALENDAR_UTC && (*text == '+' || *text == '-')) {
        int sign = *text++ == '+' ? -1 : 1;
        return take_time(&text, "00:11", sign, &instant->seconds) && *text == 0;
    }
    return strcmp(text, form == CALENDAR_UTC ? "Z" : "") == 0;
}
