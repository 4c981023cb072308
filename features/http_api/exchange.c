/* Reads and checks the parameters of a request, and builds pages. */
#include "features/http_api/exchange.h"

#include <assert.h>
#include <event2/http.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/util/text.h"
#include "io/clock.h"

enum { PAGE_DEFAULT = 100, PAGE_MAX = 10000, PAGE_WITH_DETAILS_MAX = 200 };

void api_complain(struct exchange *exchange, const char *format, ...)
{
    char text[FAILURE_MESSAGE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (exchange->complaint == NULL) {
        exchange->complaint = text_of(exchange->arena, view_text(text));
    }
}

json_t *api_fail(struct exchange *exchange, int code, const char *format, ...)
{
    char text[FAILURE_MESSAGE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    assert(code != KAFKA_NONE);
    failure_set(client_last_failure(exchange->client), code, "%s", text);
    return NULL;
}

bool api_check(struct exchange *exchange, struct failure failure)
{
    return client_check(exchange->client, failure.code, view_text(failure.message));
}

void api_expect_no_more(struct exchange *exchange, json_t *object)
{
    if (json_object_size(object) > 0) {
        api_complain(exchange, "The member \"%s\" is unknown.",
                     json_object_iter_key(json_object_iter(object)));
    }
}

bool api_ready(struct exchange *exchange)
{
    EACH(parameter, exchange->query) {
        if (!parameter->is_used) {
            api_complain(exchange, "The parameter \"%s\" is unknown.", parameter->key);
        }
    }
    api_expect_no_more(exchange, exchange->body);
    if (exchange->complaint != NULL) {
        api_fail(exchange, KAFKA_INVALID_REQUEST, "%s", exchange->complaint);
    }
    return exchange->complaint == NULL;
}

bool api_reserve(struct exchange *exchange, size_t bytes)
{
    enum { MIB = 1024 * 1024 };
    struct http_api_call *call = exchange->call;
    bytes += exchange->held_bytes + exchange->frame_bytes + exchange->arena->used_bytes +
             call->response.length;
    if (bytes > call->max_memory_bytes) {
        api_fail(exchange, KAFKA_MESSAGE_TOO_LARGE,
                 "The request needs at least %zu MiB of memory, and may have %zu MiB. Send or ask "
                 "for less, or raise ottla.memory.bytes.",
                 bytes / MIB + 1, call->max_memory_bytes / MIB);
    } else if (!call->reserve(call, bytes)) {
        api_fail(exchange, FAILURE_INTERRUPTED, "Other requests are using the API's memory.");
    } else {
        return true;
    }
    exchange->lacks_memory = true;
    return false;
}

bool api_hold(struct exchange *exchange, size_t bytes)
{
    bool is_reserved = api_reserve(exchange, bytes);
    exchange->held_bytes += is_reserved ? bytes : 0;
    return is_reserved;
}

void api_renew(struct exchange *exchange)
{
    enum { REQUEST_MAX_MS = 18000 };
    client_reset(exchange->client);
    client_settings(exchange->client)->end_ms = clock_monotonic_ms() + REQUEST_MAX_MS;
}

uint64_t api_limit_time(struct exchange *exchange, int ms)
{
    uint64_t *end_ms = &client_settings(exchange->client)->end_ms;
    uint64_t wanted_ms = clock_monotonic_ms() + (uint64_t)ms;
    assert(*end_ms != 0 && ms > 0);
    *end_ms = wanted_ms < *end_ms ? wanted_ms : *end_ms;
    return *end_ms;
}

const char *api_query(struct exchange *exchange, const char *key)
{
    return props_take(&exchange->query, key);
}

static void complain_of_range(struct exchange *exchange, const char *key, int64_t min, int64_t max)
{
    assert(min <= max);
    api_complain(exchange, "\"%s\" must be a whole number from %" PRId64 " to %" PRId64 ".", key,
                 min, max);
}

int64_t api_query_number(struct exchange *exchange, const char *key, int64_t min, int64_t max,
                         int64_t otherwise)
{
    const char *text = api_query(exchange, key);
    int64_t number = otherwise;
    if (text != NULL && !text_to_int64(text, min, max, &number)) {
        complain_of_range(exchange, key, min, max);
        return otherwise;
    }
    return number;
}

int api_choice(struct exchange *exchange, const char *key, const char *text,
               const char *const *choices, int otherwise)
{
    struct strings all = {0};
    assert(choices[0] != NULL);
    for (int i = 0; text != NULL && choices[i] != NULL; i++) {
        if (strcmp(text, choices[i]) == 0) {
            return i;
        }
        strings_add(exchange->arena, &all, choices[i]);
    }
    if (text != NULL) {
        api_complain(exchange, "\"%s\" must be one of %s.", key,
                     strings_join(exchange->arena, all, ", "));
    }
    return otherwise;
}

bool api_query_flag(struct exchange *exchange, const char *key)
{
    static const char *const choices[] = {"false", "true", NULL};
    return api_choice(exchange, key, api_query(exchange, key), choices, 0) == 1;
}

/* Removes the member, and keeps it alive. Null if it is missing or null. */
static json_t *take(struct exchange *exchange, json_t *object, const char *key)
{
    json_t *value = json_object_get(object, key);
    if (value != NULL) {
        json_array_append(exchange->taken, value);
        json_object_del(object, key);
    }
    return json_is_null(value) ? NULL : value;
}

json_t *api_member(struct exchange *exchange, json_t *object, const char *key, json_type type,
                   bool is_required)
{
    json_t *value = take(exchange, object, key);
    assert(type == JSON_OBJECT || type == JSON_ARRAY || type == JSON_STRING);
    if (value != NULL ? json_typeof(value) != type : is_required) {
        api_complain(exchange, "\"%s\" must be %s.", key,
                     type == JSON_OBJECT  ? "an object"
                     : type == JSON_ARRAY ? "an array"
                                          : "a string");
        return NULL;
    }
    return value;
}

const char *api_string(struct exchange *exchange, const json_t *value, const char *key)
{
    if (!json_is_string(value) || strlen(json_string_value(value)) != json_string_length(value)) {
        api_complain(exchange, "\"%s\" must be a string without a zero byte.", key);
        return "";
    }
    return json_string_value(value);
}

const char *api_text(struct exchange *exchange, json_t *object, const char *key, bool is_required)
{
    const json_t *value = api_member(exchange, object, key, JSON_STRING, is_required);
    return value != NULL ? api_string(exchange, value, key) : NULL;
}

int64_t api_number(struct exchange *exchange, json_t *object, const char *key, int64_t min,
                   int64_t max, int64_t otherwise)
{
    const json_t *value = take(exchange, object, key);
    if (value == NULL) {
        return otherwise;
    }
    if (!json_is_integer(value) || json_integer_value(value) < min ||
        json_integer_value(value) > max) {
        complain_of_range(exchange, key, min, max);
        return otherwise;
    }
    return json_integer_value(value);
}

bool api_flag(struct exchange *exchange, json_t *object, const char *key)
{
    const json_t *value = take(exchange, object, key);
    if (value != NULL && !json_is_boolean(value)) {
        api_complain(exchange, "\"%s\" must be true or false.", key);
    }
    return json_is_true(value);
}

struct strings api_texts(struct exchange *exchange, json_t *object, const char *key)
{
    const json_t *list = api_member(exchange, object, key, JSON_ARRAY, false);
    struct strings texts = {0};
    for (size_t i = 0; i < json_array_size(list); i++) {
        strings_add(exchange->arena, &texts, api_string(exchange, json_array_get(list, i), key));
    }
    return texts;
}

json_t *api_json_failure(struct failure failure)
{
    const char *name = failure.code == FAILURE_ARGUMENT            ? "INVALID_REQUEST"
                       : failure.code < KAFKA_UNKNOWN_SERVER_ERROR ? "UNAVAILABLE"
                                                                   : kafka_error_name(failure.code);
    assert(failure.code != KAFKA_NONE);
    return json_pack("{ssso}", "code", name, "message", json_of_string(failure.message));
}

json_t *api_json_partition(struct topic_partition key)
{
    return json_pack("{sosi}", "topic", json_of_string(key.topic), "partition", key.partition);
}

struct page api_page(struct exchange *exchange)
{
    struct page page = {exchange, api_query_number(exchange, "limit", 1, PAGE_MAX, PAGE_DEFAULT)};
    const char *after = api_query(exchange, "after");
    char *decoded = after != NULL ? evhttp_uridecode(after, false, NULL) : NULL;
    page.after = text_or_null(exchange->arena, view_text(decoded));
    free(decoded);
    page.search = api_query(exchange, "search");
    return page;
}

bool api_page_details(struct exchange *exchange, const struct page *page)
{
    bool has_details = api_query_flag(exchange, "details");
    if (has_details && page->limit > PAGE_WITH_DETAILS_MAX) {
        api_complain(exchange, "With \"details\", \"limit\" is at most %d.", PAGE_WITH_DETAILS_MAX);
    }
    return has_details;
}

bool page_matches(const struct page *page, const char *name)
{
    return page->search == NULL || strcasestr(name, page->search) != NULL;
}

const char *page_rank(const struct page *page, int64_t figure, const char *name)
{
    assert(figure >= -1);
    return text_format(page->exchange->arena, "%019" PRIu64 ".%s",
                       (uint64_t)INT64_MAX - (uint64_t)figure, name);
}

bool page_takes(struct page *page, const char *name)
{
    return page_matches(page, name) && page_takes_key(page, name);
}

bool page_takes_key(struct page *page, const char *key)
{
    page->total++;
    if (page->after != NULL && strcmp(key, page->after) <= 0) {
        return false;
    }
    /* Without memory the page ends early. Its first item is always taken. */
    size_t count = json_array_size(page->items);
    page->has_more = page->has_more || (int64_t)count >= page->limit ||
                     (count > 0 && !api_hold(page->exchange, API_ITEM_BYTES + 2 * strlen(key)));
    page->last = page->has_more ? page->last : key;
    return !page->has_more;
}

void page_add(struct page *page, json_t *item)
{
    assert(item != NULL && !page->has_more);
    page->items = page->items != NULL ? page->items : json_array();
    json_array_append_new(page->items, item);
}

/* `next` is percent-encoded, because a name need not be UTF-8. */
json_t *page_finish(struct page *page)
{
    assert(!page->has_more || page->last != NULL);
    char *next = page->has_more ? evhttp_uriencode(page->last, -1, false) : NULL;
    json_t *result =
        json_pack("{sosIso}", "items", page->items != NULL ? page->items : json_array(), "total",
                  (json_int_t)page->total, "next", json_of_string(next));
    free(next);
    return result;
}

json_t *page_finish_partial(struct page *page, bool is_complete)
{
    json_t *result = page_finish(page);
    json_object_set_new(result, "complete", json_boolean(is_complete));
    return result;
}
