/* Responses are written as text, so a long list needs no tree. */
#include "features/rest_proxy/json.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/util/json_text.h"
#include "client/util/text.h"
#include "schema/util/calendar.h"

struct parsing {
    struct view text;
    const struct doc *result;
};

static void parse(struct task *task, void *context)
{
    struct parsing *parsing = context;
    parsing->result =
        parsing->text.length > 0 ? doc_parse(task, parsing->text, 0) : doc_object(task);
}

const struct doc *rest_body(struct rest_exchange *exchange, const char *members)
{
    struct task *task = exchange->task;
    struct parsing parsing = {exchange->call->body};
    if (!task_try(task, parse, &parsing)) {
        rest_rethrow(task, REST_BAD_REQUEST, "Cannot read the body as JSON: ");
    }
    const struct doc *body = doc_is(parsing.result, DOC_NULL) ? doc_object(task) : parsing.result;
    rest_object(task, body, members);
    return body;
}

void rest_object(struct task *task, const struct doc *value, const char *members)
{
    if (!doc_is(value, DOC_OBJECT)) {
        task_fail(task, REST_UNPROCESSABLE, "Expected an object with the members %s.", members);
    }
    EACH_IN(const struct doc_member, member, value->items) {
        if (member->value->kind != DOC_NULL && !text_is_listed(members, member->name)) {
            task_fail(task, REST_UNPROCESSABLE, "The member \"%.200s\" is unknown; expected %s.",
                      member->name, members);
        }
    }
}

const char *rest_text(struct task *task, const struct doc *object, const char *name,
                      bool is_required)
{
    const struct doc *value = doc_get_present(task, object, name);
    if (value != NULL ? value->text == NULL : is_required) {
        task_fail(task, REST_UNPROCESSABLE, "\"%s\" %s.", name,
                  value != NULL ? "must not be an object or an array" : "is missing");
    }
    return value != NULL ? value->text : NULL;
}

int64_t rest_number(struct task *task, const struct doc *object, const char *name, int64_t max,
                    bool is_required)
{
    const char *text = rest_text(task, object, name, is_required);
    int64_t number = -1;
    if (text != NULL && !text_to_int64(text, is_required ? 0 : -1, max, &number)) {
        task_fail(task, REST_UNPROCESSABLE, "\"%s\" must be a whole number from 0 to %" PRId64 ".",
                  name, max);
    }
    return number;
}

bool rest_flag(struct task *task, const struct doc *object, const char *name, bool otherwise)
{
    const char *text = rest_text(task, object, name, false);
    if (text != NULL && strcasecmp(text, "true") != 0 && strcasecmp(text, "false") != 0) {
        task_fail(task, REST_UNPROCESSABLE, "\"%s\" must be true or false.", name);
    }
    return text != NULL ? strcasecmp(text, "true") == 0 : otherwise;
}

int64_t rest_timestamp(struct task *task, const struct doc *object, bool is_required)
{
    const char *text = rest_text(task, object, "timestamp", is_required);
    struct instant instant;
    int64_t ms = -1;
    if (text == NULL || text_to_int64(text, 0, INT64_MAX, &ms)) {
        return ms;
    }
    if (!calendar_parse(text, CALENDAR_UTC, &instant) || instant.seconds < 0) {
        task_fail(task, REST_UNPROCESSABLE,
                  "\"timestamp\" must be a time such as 2024-05-01T12:00:00Z, from 1970 on.");
    }
    return instant.seconds * 1000 + instant.nanos / 1000000;
}

struct vector rest_items(struct task *task, const struct doc *object, const char *name,
                         bool is_required)
{
    const struct doc *value = doc_get_present(task, object, name);
    if (value != NULL ? value->kind != DOC_ARRAY || value->items.count > REST_MAX_ITEMS
                      : is_required) {
        task_fail(task, REST_UNPROCESSABLE, "\"%s\" must be an array of at most %d items.", name,
                  REST_MAX_ITEMS);
    }
    return doc_items(value, DOC_ARRAY);
}

static void put_string(struct buffer *out, const char *text)
{
    const char *at = text;
    while (at != NULL && *at >= ' ' && *at <= '~' && *at != '"' && *at != '\\') {
        at++;
    }
    if (at != NULL && *at == 0) {
        buffer_append_text(out, "\"");
        buffer_append_text(out, text);
        buffer_append_text(out, "\"");
        return;
    }
    struct arena arena;
    array_arena_init(&arena);
    buffer_append_text(out, text != NULL ? json_text_quote(&arena, text) : "null");
    arena_free(&arena);
}

static void put_number(struct buffer *out, int64_t number, bool is_optional)
{
    char digits[sizeof "-9223372036854775808"];
    snprintf(digits, sizeof digits, "%" PRId64, number);
    buffer_append_text(out, is_optional && number < 0 ? "null" : digits);
}

void rest_put(struct rest_exchange *exchange, const char *format, ...)
{
    struct buffer *out = &exchange->call->response;
    va_list arguments;
    va_start(arguments, format);
    format +=
        *format == ',' && (out->length == 0 || strchr("[{", out->data[out->length - 1]) != NULL);
    for (;; format++) {
        uint8_t *to = buffer_extend(out, strcspn(format, "%"));
        for (; *format != 0 && *format != '%'; format++) {
            *to++ = *format == '\'' ? '"' : (uint8_t)*format;
        }
        if (*format++ == 0) {
            break;
        }
        if (*format == 's') {
            put_string(out, va_arg(arguments, const char *));
        } else if (*format == 'i') {
            buffer_append_text(out, va_arg(arguments, int) != 0 ? "true" : "false");
        } else if (*format == 'd') {
            put_number(out, va_arg(arguments, int), false);
        } else {
            assert(text_starts_with(format, PRId64));
            put_number(out, va_arg(arguments, int64_t), true);
            format += strlen(PRId64) - 1;
        }
    }
    va_end(arguments);
}
