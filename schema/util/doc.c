/* Building, reading and printing JSON documents. jansson escapes the strings. */
#include "schema/util/doc.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"

#define PLAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

enum { UNINDEXED_MAX = 8, ESCAPED_RUN_BYTES = 1024 };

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

struct doc *doc_real(struct task *task, double number, bool is_float)
{
    char text[40];
    int decimals = 0;
    if (!isfinite(number)) {
        return doc_string(task, isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity");
    }
    do {
        task_step(task, 8);
        snprintf(text, sizeof text, "%.*E", ++decimals, number);
    } while (decimals < 16 && (is_float ? strtof(text, NULL) : strtod(text, NULL)) != number);
    char *mark = strchr(text, 'E');
    assert(mark != NULL);
    int exponent = (int)strtol(mark + 1, NULL, 10);
    if (exponent < -3 || exponent >= 7) {
        return doc_new(task, DOC_NUMBER,
                       task_format(task, "%.*sE%d", (int)(mark - text), text, exponent));
    }
    decimals -= exponent + (mark[-1] == '0');
    return doc_new(task, DOC_NUMBER,
                   task_format(task, "%.*f", decimals > 0 ? decimals : 1, number));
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

static void print_run(struct sink *out, const char *text, size_t length)
{
    if (length < ESCAPED_RUN_BYTES && strspn(text, PLAIN_CHARACTERS) == length) {
        sink_bytes(out, text, length);
        return;
    }
    char escaped[6 * (ESCAPED_RUN_BYTES + 4) + 2];
    json_t *string = json_stringn_nocheck(text, length);
    size_t size = json_dumpb(string, escaped, sizeof escaped, JSON_ENCODE_ANY);
    json_decref(string);
    assert(size >= 2 && size <= sizeof escaped);
    sink_bytes(out, escaped + 1, size - 2);
}

/* Not inlined, so that the buffer above is in no frame of the recursion. */
__attribute__((noinline)) static void print_string(struct sink *out, const char *text)
{
    sink_byte(out, '"');
    for (const char *end = text + strlen(text); text < end;) {
        const char *at = text;
        size_t length = 1;
        for (; at < end && length > 0 && at - text < ESCAPED_RUN_BYTES; at += length) {
            length = utf8_character_length((const uint8_t *)at, (size_t)(end - at));
        }
        print_run(out, text, (size_t)(at - text));
        if (length == 0) {
            bool is_nul = strncmp(at, DOC_NUL, 2) == 0;
            sink_text(out, is_nul ? "\\u0000" : UTF8_REPLACEMENT);
            at += is_nul ? 2 : 1;
        }
        text = at;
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
