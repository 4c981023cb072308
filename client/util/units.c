/* The arithmetic is exact. Time units have one case, because "3M" may mean months. */
#include "client/util/units.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

enum { MAX_FRACTION_DIGITS = 3 };

struct unit {
    const char *name; /* null ends a table */
    int64_t factor;
};

static bool parse(const char *text, const struct unit *units,
                  int (*compare)(const char *, const char *), int64_t *result)
{
    int64_t number = 0;
    int64_t divisor = 1;
    int fraction_digits = -1;
    assert(text != NULL && units->name != NULL);
    if (!isdigit((uint8_t)*text)) {
        return false;
    }
    for (; isdigit((uint8_t)*text) || (*text == '.' && fraction_digits < 0); text++) {
        fraction_digits += *text == '.' || fraction_digits >= 0;
        divisor *= fraction_digits > 0 ? 10 : 1;
        if (fraction_digits > MAX_FRACTION_DIGITS ||
            (*text != '.' && (__builtin_mul_overflow(number, 10, &number) ||
                              __builtin_add_overflow(number, *text - '0', &number)))) {
            return false;
        }
    }
    text += *text == ' ';
    while (units->name != NULL && compare(units->name, text) != 0) {
        units++;
    }
    if (units->name == NULL || fraction_digits == 0 ||
        __builtin_mul_overflow(number, units->factor, &number) || number % divisor != 0) {
        return false;
    }
    *result = number / divisor;
    assert(*result >= 0);
    return true;
}

bool units_parse_ms(const char *text, int64_t *ms)
{
    static const struct unit units[] = {
        {"ms", 1},      {"s", 1000},     {"m", 60000},     {"min", 60000},
        {"h", 3600000}, {"d", 86400000}, {"w", 604800000}, {0}};
    return parse(text, units, strcmp, ms);
}

bool units_parse_bytes(const char *text, int64_t *bytes)
{
    static const struct unit units[] = {{"B", 1},
                                        {"KiB", 1 << 10},
                                        {"MiB", 1 << 20},
                                        {"GiB", 1 << 30},
                                        {"TiB", INT64_C(1) << 40},
                                        {"KB", 1000},
                                        {"MB", 1000000},
                                        {"GB", 1000000000},
                                        {"TB", 1000000000000},
                                        {0}};
    return parse(text, units, strcasecmp, bytes);
}

const char *units_resolve(struct arena *arena, const char *key, const char *value)
{
    const char *suffix = strrchr(key, '.');
    int64_t number = 0;
    bool has_unit =
        suffix != NULL && ((strcmp(suffix, ".ms") == 0 && units_parse_ms(value, &number)) ||
                           (strcmp(suffix, ".bytes") == 0 && units_parse_bytes(value, &number)));
    return has_unit ? text_number(arena, number) : value;
}

const char *units_advice(const char *key, const char *value)
{
    size_t digits = strspn(value, "0123456789");
    if (digits == 0 || value[digits] == 0) {
        return NULL;
    }
    if (text_ends_with(key, ".ms")) {
        return "A duration takes ms, s, m, h, d or w, as in 7d.";
    }
    return text_ends_with(key, ".bytes")
               ? "A size takes KiB, MiB, GiB, TiB, KB, MB, GB or TB, as in 2GiB."
               : NULL;
}

const char *units_describe_ms(struct arena *arena, int64_t ms)
{
    static const char *const names[] = {"millisecond", "second", "minute", "hour", "day"};
    static const int64_t steps[] = {1000, 60, 60, 24};
    size_t unit = 0;
    for (; unit < sizeof steps / sizeof *steps && ms > 0 && ms % steps[unit] == 0; unit++) {
        ms /= steps[unit];
    }
    return text_format(arena, "%s %s%s", text_number(arena, ms), names[unit], ms == 1 ? "" : "s");
}
