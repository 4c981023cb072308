/* A decimal is its unscaled value in big-endian two's complement. */
#include "schema/avro/logical.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "schema/util/calendar.h"

enum { DECIMAL_MAX_DIGITS = 150, DECIMAL_MAX_BYTES = 64 };

static const struct time_type {
    const char *name;
    enum avro_kind kind;
    enum calendar_form form;
    int64_t per_second;
} time_types[] = {
    {"date", AVRO_INT, CALENDAR_DATE, 1},
    {"time-millis", AVRO_INT, CALENDAR_TIME, 1000},
    {"time-micros", AVRO_LONG, CALENDAR_TIME, 1000000},
    {"timestamp-millis", AVRO_LONG, CALENDAR_UTC, 1000},
    {"timestamp-micros", AVRO_LONG, CALENDAR_UTC, 1000000},
    {"timestamp-nanos", AVRO_LONG, CALENDAR_UTC, SECOND_NANOS},
    {"local-timestamp-millis", AVRO_LONG, CALENDAR_LOCAL, 1000},
    {"local-timestamp-micros", AVRO_LONG, CALENDAR_LOCAL, 1000000},
    {"local-timestamp-nanos", AVRO_LONG, CALENDAR_LOCAL, SECOND_NANOS},
};

static const struct time_type *time_type_of(struct task *task, const struct avro_type *type)
{
    const char *name = doc_get_text(task, type->doc, "logicalType");
    for (size_t i = 0; name != NULL && i < sizeof time_types / sizeof time_types[0]; i++) {
        if (time_types[i].kind == type->kind && same_text(time_types[i].name, name)) {
            return &time_types[i];
        }
    }
    return NULL;
}

const struct doc *avro_time_of(struct task *task, const struct avro_type *type, int64_t number)
{
    const struct time_type *unit = time_type_of(task, type);
    if (unit == NULL ||
        (unit->form == CALENDAR_DATE && __builtin_mul_overflow(number, DAY_SECONDS, &number))) {
        return NULL;
    }
    int64_t nanos = number % unit->per_second * (SECOND_NANOS / unit->per_second);
    const struct instant instant = {number / unit->per_second - (nanos < 0),
                                    nanos < 0 ? nanos + SECOND_NANOS : nanos};
    return doc_string(task, calendar_print(task, unit->form, instant));
}

const struct doc *avro_time_number(struct task *task, const struct avro_type *type,
                                   const struct doc *value)
{
    const struct time_type *unit = time_type_of(task, type);
    struct instant at;
    int64_t number;
    if (unit == NULL || value->kind != DOC_STRING ||
        !calendar_parse(value->text, unit->form, &at)) {
        return value;
    }
    int64_t tick = SECOND_NANOS / unit->per_second;
    at = at.seconds < 0 ? (struct instant){at.seconds + 1, at.nanos - SECOND_NANOS} : at;
    if (at.nanos % tick != 0 || __builtin_mul_overflow(at.seconds, unit->per_second, &number) ||
        __builtin_add_overflow(number, at.nanos / tick, &number)) {
        return value;
    }
    return doc_integer(task, unit->form == CALENDAR_DATE ? number / DAY_SECONDS : number);
}

struct decimal {
    int64_t precision;
    int64_t scale;
    uint8_t bytes[DECIMAL_MAX_BYTES];
};

static bool read_decimal_type(struct task *task, const struct avro_type *type,
                              struct decimal *decimal)
{
    if (!same_text(doc_get_text(task, type->doc, "logicalType"), "decimal")) {
        return false;
    }
    const struct doc *scale = doc_get(task, type->doc, "scale");
    *decimal = (struct decimal){0};
    return (type->kind == AVRO_BYTES || type->kind == AVRO_FIXED) &&
           type->size <= DECIMAL_MAX_BYTES &&
           doc_to_integer(doc_get(task, type->doc, "precision"), 1, DECIMAL_MAX_DIGITS,
                          &decimal->precision) &&
           (scale == NULL || doc_to_integer(scale, 0, decimal->precision, &decimal->scale));
}

static void multiply_and_add(struct decimal *decimal, int factor, int addend)
{
    for (int i = DECIMAL_MAX_BYTES; i-- > 0; addend = (addend - decimal->bytes[i]) / 256) {
        addend += decimal->bytes[i] * factor;
        decimal->bytes[i] = (uint8_t)addend;
    }
}

const struct doc *avro_decimal_of(struct task *task, const struct avro_type *type,
                                  struct view bytes)
{
    struct decimal decimal;
    if (bytes.length == 0 || bytes.length > DECIMAL_MAX_BYTES ||
        !read_decimal_type(task, type, &decimal)) {
        return NULL;
    }
    bool is_negative = bytes.data[0] >= 0x80;
    size_t first = DECIMAL_MAX_BYTES - bytes.length;
    char digits[3 * DECIMAL_MAX_BYTES] = "";
    char *at = digits + sizeof digits - 1;
    int count = 0;
    memcpy(decimal.bytes + first, bytes.data, bytes.length);
    multiply_and_add(&decimal, is_negative ? -1 : 1, 0);
    for (bool has_more = true; has_more || count <= decimal.scale; count++) {
        int rest = 0;
        has_more = false;
        for (size_t i = first; i < DECIMAL_MAX_BYTES; i++, rest %= 10) {
            rest = rest * 256 + decimal.bytes[i];
            decimal.bytes[i] = (uint8_t)(rest / 10);
            has_more |= rest >= 10;
        }
        assert(at > digits);
        *--at = (char)('0' + rest);
    }
    task_step(task, (size_t)count);
    int whole = count - (int)decimal.scale;
    return doc_new(task, DOC_NUMBER,
                   task_format(task, "%s%.*s%s%s", is_negative ? "-" : "", whole, at,
                               decimal.scale > 0 ? "." : "", at + whole));
}

/* Types without a conversion are printed as bytes, and that output must stay valid input. Their
 * bytes differ from text like "12.50" or "P1Y2M3DT4H5M" in their control characters. */
bool avro_is_logical_text(struct task *task, const struct avro_type *type, const char *text)
{
    static const char *const numeric_types[] = {"decimal", "big-decimal", "duration", NULL};
    struct decimal decimal;
    if (word_index(numeric_types, doc_get_text(task, type->doc, "logicalType")) < 0) {
        return false;
    }
    bool has_control = strstr(text, DOC_NUL) != NULL;
    for (const uint8_t *at = (const uint8_t *)text; *at != 0; at++) {
        has_control |= *at < ' ' && !isspace(*at);
    }
    return !has_control || read_decimal_type(task, type, &decimal);
}

static bool skip_digits(const char **text)
{
    size_t count = strspn(*text, "0123456789");
    *text += count;
    return count > 0;
}

/* A JSON number, which may have leading zeros. */
static bool is_number(const char *text)
{
    text += *text == '-';
    bool is_valid = skip_digits(&text);
    if (*text == '.') {
        text++;
        is_valid &= skip_digits(&text);
    }
    if (*text == 'e' || *text == 'E') {
        text += text[1] == '+' || text[1] == '-' ? 2 : 1;
        is_valid &= skip_digits(&text);
    }
    return is_valid && *text == 0;
}

struct view avro_decimal_bytes(struct task *task, const struct avro_type *type, const char *number)
{
    struct decimal decimal;
    const char *mark = strpbrk(number, "eE");
    long exponent = mark != NULL ? strtol(mark + 1, NULL, 10) : 0;
    int sign = *number == '-' ? -1 : 1;
    if (!is_number(number) || !read_decimal_type(task, type, &decimal) ||
        exponent < -DECIMAL_MAX_DIGITS || exponent > DECIMAL_MAX_DIGITS) {
        return VIEW_NULL;
    }
    number += sign < 0;
    /* The power of ten that the next digit has in the unscaled value. */
    for (int64_t power = (int64_t)strcspn(number, ".eE") - 1 + exponent + decimal.scale;
         isdigit((uint8_t)*number) || power >= 0; power--) {
        int digit = isdigit((uint8_t)*number) ? *number++ - '0' : 0;
        number += *number == '.';
        task_step(task, 1);
        if (digit != 0 && (power < 0 || power >= decimal.precision)) {
            return VIEW_NULL;
        }
        multiply_and_add(&decimal, power >= 0 ? 10 : 1, sign * digit);
    }
    size_t length = DECIMAL_MAX_BYTES;
    const uint8_t *start = decimal.bytes;
    assert(*start == 0 || *start == 0xff);
    for (; length > 1 && (int64_t)length > type->size && start[0] == (start[1] >= 0x80 ? 0xff : 0);
         length--) {
        start++;
    }
    return (struct view){(const uint8_t *)task_copy(task, start, length), length};
}
