/* Building, reading and printing JSON documents. */
#include "schema/util/doc.h"

#include <assert.h>
#include <errno.h>
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json_escape.h"
#include "base/utf8.h"

enum { UNINDEXED_MAX = 8, ESCAPED_RUN_BYTES = 1024, REAL_BYTES = 40 };

struct doc *doc_new(struct task *task, enum doc_kind kind, const char *text)
{
    assert((text == NULL) == (kind >= DOC_ARRAY));
    struct doc *doc = TASK_NEW(task, struct doc);
    *doc = (struct doc){kind, text};
    return doc;
}

struct doc *doc_object(struct task *task)
{
    return doc_new(task, DOC_OBJECT, NULL);
}

struct doc *doc_array(struct task *task)
{
    return doc_new(task, DOC_ARRAY, NULL);
}

struct doc *doc_string(struct task *task, const char *text)
{
    return text != NULL ? doc_new(task, DOC_STRING, text) : NULL;
}

struct doc *doc_of_bytes(struct task *task, struct view bytes)
{
    struct sink out = {task};
    for (const uint8_t *zero; (zero = memchr(bytes.data, 0, bytes.length)) != NULL;) {
        size_t length = (size_t)(zero - bytes.data);
        sink_bytes(&out, bytes.data, length);
        sink_text(&out, DOC_NUL);
        bytes = (struct view){zero + 1, bytes.length - length - 1};
    }
    sink_bytes(&out, bytes.data, bytes.length);
    return doc_string(task, sink_string(&out));
}

struct view doc_text_bytes(struct task *task, const char *text)
{
    struct sink out = {task};
    for (const char *zero; (zero = strstr(text, DOC_NUL)) != NULL; text = zero + strlen(DOC_NUL)) {
        sink_bytes(&out, text, (size_t)(zero - text));
        sink_byte(&out, 0);
    }
    sink_text(&out, text);
    return sink_view(&out);
}

struct doc *doc_integer(struct task *task, int64_t number)
{
    return doc_new(task, DOC_NUMBER, task_format(task, "%" PRId64, number));
}

struct doc *doc_boolean(struct task *task, bool value)
{
    return doc_new(task, DOC_BOOLEAN, value ? "true" : "false");
}

/* The fewest digits that read as the number, and at least two. Returns the exponent of the first.
 * A normal number that needs fewer digits than its type's precision has zeros behind them. */
static int shortest_digits(struct task *task, double number, bool is_float, char digits[REAL_BYTES])
{
    bool is_normal = number >= (is_float ? FLT_MIN : DBL_MIN);
    int decimals = !is_normal ? 1 : is_float ? FLT_DIG - 1 : DBL_DIG - 1;
    for (;; decimals++) {
        task_step(task, 8);
        snprintf(digits, REAL_BYTES, "%.*E", decimals, number);
        if (decimals == DBL_DECIMAL_DIG - 1 ||
            (is_float ? strtof(digits, NULL) : strtod(digits, NULL)) == number) {
            break;
        }
    }
    int exponent = (int)strtol(digits + decimals + strlen("0.E"), NULL, 10);
    memmove(digits + 1, digits + 2, (size_t)decimals);
    while (decimals > 1 && digits[decimals] == '0') {
        decimals--;
    }
    digits[decimals + 1] = 0;
    return exponent;
}

struct doc *doc_real(struct task *task, double number, bool is_float)
{
    char digits[REAL_BYTES];
    if (!isfinite(number)) {
        return doc_string(task, isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity");
    }
    int exponent = shortest_digits(task, fabs(number), is_float, digits);
    struct sink out = {task};
    sink_text(&out, signbit(number) ? "-" : "");
    if (exponent < -3 || exponent >= 7) {
        sink_format(&out, "%c.%sE%d", digits[0], digits + 1, exponent);
        return doc_new(task, DOC_NUMBER, sink_string(&out));
    }
    int count = (int)strlen(digits);
    count -= digits[count - 1] == '0';
    for (int i = exponent < 0 ? exponent : 0; i < count || i < exponent + 2; i++) {
        sink_byte(&out, i >= 0 && i < count ? (unsigned)digits[i] : '0');
        sink_text(&out, i == exponent ? "." : "");
    }
    return doc_new(task, DOC_NUMBER, sink_string(&out));
}

static struct doc_member *find_member(struct task *task, const struct doc *object, const char *name)
{
    assert(object->kind == DOC_OBJECT);
    if (object->items.count > UNINDEXED_MAX) {
        return dict_get(task, &object->index, name);
    }
    task_step(task, 1 + strlen(name) / 32);
    EACH_IN(struct doc_member, member, object->items) {
        if (strcmp(member->name, name) == 0) {
            return member;
        }
    }
    return NULL;
}

void doc_set(struct task *task, struct doc *object, const char *name, const struct doc *value)
{
    if (value == NULL) {
        return;
    }
    struct doc_member *member = find_member(task, object, name);
    member = member != NULL ? member : VECTOR_NEW(task, &object->items, struct doc_member);
    *member = (struct doc_member){name, value};
    while (object->items.count > UNINDEXED_MAX && (int)object->index.count < object->items.count) {
        member = object->items.items[object->index.count];
        bool is_new = dict_add(task, &object->index, member->name, member);
        assert(is_new);
    }
}

void doc_set_text(struct task *task, struct doc *object, const char *name, const char *text)
{
    doc_set(task, object, name, doc_string(task, text));
}

void doc_set_integer(struct task *task, struct doc *object, const char *name, int64_t number)
{
    doc_set(task, object, name, doc_integer(task, number));
}

struct doc *doc_without(struct task *task, const struct doc *object, const char *name)
{
    struct doc *copy = doc_object(task);
    EACH_IN(const struct doc_member, member, doc_items(object, DOC_OBJECT)) {
        doc_set(task, copy, member->name, same_text(member->name, name) ? NULL : member->value);
    }
    return copy;
}

void doc_push(struct task *task, struct doc *array, const struct doc *value)
{
    assert(array->kind == DOC_ARRAY);
    vector_add(task, &array->items, value);
}

const struct doc *doc_get(struct task *task, const struct doc *object, const char *name)
{
    const struct doc_member *member =
        doc_is(object, DOC_OBJECT) ? find_member(task, object, name) : NULL;
    return member != NULL ? member->value : NULL;
}

const struct doc *doc_get_present(struct task *task, const struct doc *object, const char *name)
{
    const struct doc *value = doc_get(task, object, name);
    return doc_is(value, DOC_NULL) ? NULL : value;
}

const char *doc_get_text(struct task *task, const struct doc *object, const char *name)
{
    const struct doc *value = doc_get(task, object, name);
    return doc_is(value, DOC_STRING) ? value->text : NULL;
}

bool doc_is_true(const struct doc *doc)
{
    return doc_is(doc, DOC_BOOLEAN) && doc->text[0] == 't';
}

struct vector doc_items(const struct doc *doc, enum doc_kind kind)
{
    assert(kind == DOC_ARRAY || kind == DOC_OBJECT);
    return doc_is(doc, kind) ? doc->items : (struct vector){0};
}

bool doc_to_integer(const struct doc *doc, int64_t min, int64_t max, int64_t *number)
{
    char *end;
    assert(min <= max);
    if (!doc_is(doc, DOC_NUMBER)) {
        return false;
    }
    errno = 0;
    int64_t value = strtoll(doc->text, &end, 10);
    if (errno != 0 || *end != 0 || end == doc->text || value < min || value > max) {
        return false;
    }
    *number = value;
    return true;
}

/* Not inlined, so that its buffer is in no frame of the recursion. */
__attribute__((noinline)) static void print_string(struct sink *out, const char *text)
{
    uint8_t escaped[ESCAPED_RUN_BYTES];
    sink_byte(out, '"');
    for (struct view rest = view_text(text); rest.length > 0;) {
        size_t length = json_escape(&rest, escaped, sizeof escaped);
        sink_bytes(out, escaped, length);
        if (length == 0) {
            size_t skipped = view_starts_with(rest, VIEW_LITERAL(DOC_NUL)) ? 2 : 1;
            sink_text(out, skipped == 2 ? "\\u0000" : UTF8_REPLACEMENT);
            rest = view_slice(rest, skipped, rest.length - skipped);
        }
    }
    sink_byte(out, '"');
}

static void break_line(struct sink *out, int flags, int depth)
{
    if ((flags & DOC_INDENTED) != 0) {
        sink_format(out, "\n%*s", 2 * depth, "");
    }
}

static void print_value(struct sink *out, const struct doc *doc, int flags, int depth)
{
    bool is_object = doc->kind == DOC_OBJECT;
    if (doc->kind == DOC_NUMBER && (flags & DOC_JAVA_NUMBERS) != 0) {
        doc = strpbrk(doc->text, ".eE") != NULL
                  ? doc_real(out->task, strtod(doc->text, NULL), false)
              : same_text(doc->text, "-0") ? doc_integer(out->task, 0)
                                           : doc;
    }
    if (doc->text != NULL) {
        (doc->kind == DOC_STRING ? print_string : sink_text)(out, doc->text);
        return;
    }
    struct vector items = is_object && (flags & DOC_SORTED) != 0
                              ? vector_sorted(out->task, doc->items, order_by_name)
                              : doc->items;
    task_enter(out->task);
    sink_byte(out, is_object ? '{' : '[');
    for (int i = 0; i < items.count; i++) {
        const struct doc_member *member = items.items[i];
        sink_text(out, i > 0 ? "," : "");
        break_line(out, flags, depth + 1);
        if (is_object) {
            print_string(out, member->name);
            sink_text(out, (flags & DOC_INDENTED) != 0 ? ": " : ":");
        }
        print_value(out, is_object ? member->value : items.items[i], flags, depth + 1);
    }
    break_line(out, items.count > 0 ? flags : 0, depth);
    sink_byte(out, is_object ? '}' : ']');
    task_leave(out->task);
}

const char *doc_print(struct task *task, const struct doc *doc, int flags)
{
    struct sink out = {task};
    assert(doc != NULL && (flags & DOC_COMMENTS) == 0);
    print_value(&out, doc, flags, 0);
    return sink_string(&out);
}
