/* The API's search by JSON field: any path and text give a condition or an error, and the
 * scanner finds every member that Jansson finds. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "features/http_api/search/filter.h"
#include "client/util/text.h"
#include "protocol/search/json_scan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The text up to the next zero byte, which is consumed too. */
static const char *take_text(struct arena *arena, struct view *rest)
{
    const char *text = text_of(arena, *rest);
    size_t taken = strlen(text) + (strlen(text) < rest->length);
    *rest = view_slice(*rest, taken, rest->length - taken);
    return text;
}

static bool reserve(struct http_api_call *call, size_t bytes)
{
    return bytes <= call->max_memory_bytes;
}

static void compare_with_jansson(struct arena *arena, const char *field, struct view value)
{
    json_t *root = json_loadb((const char *)value.data, value.length, JSON_ALLOW_NUL, NULL);
    const json_t *at = root;
    struct strings names = text_split(arena, field, '.');
    struct json_step *steps = ARRAY_NEW(arena, names.count, struct json_step);
    for (int32_t i = 0; i < names.count; i++) {
        int32_t index;
        bool is_index = text_to_int32(names.items[i], &index) && index >= 0;
        steps[i] = (struct json_step){view_text(names.items[i]), is_index ? index : -1};
        at = json_is_array(at) ? json_array_get(at, (size_t)steps[i].index)
                               : json_object_get(at, names.items[i]);
    }
    assert(root == NULL || names.count == 0 ||
           (at != NULL) == (json_scan_find(value, steps, names.count).data != NULL));
    json_decref(root);
}

/* No record meets both a condition and its negation. */
static void check_negation(struct arena *arena, const char *condition, const struct record *record)
{
    const struct where *plain;
    const struct where *negated;
    if (where_parse(arena, condition, false, &plain) == NULL &&
        where_parse(arena, text_format(arena, "not (%s)", condition), false, &negated) == NULL) {
        assert(!where_matches(plain, record) || !where_matches(negated, record));
    }
}

/* Any text may be a condition, and every part of a JSON string is found in it. */
static void check_texts(struct exchange *exchange, const char *condition, struct view value)
{
    const struct where *where;
    const char *error = where_parse(exchange->arena, condition, value.length % 2 == 0, &where);
    assert((where != NULL) == (error == NULL));
    const struct record record = {.key = value, .value = value, .headers = value};
    (void)(where != NULL && where_matches(where, &record));
    static const char *const parts[] = {"", "key", "value.", "headers."};
    EACH_OF(part, parts, 4) {
        const char *filter = text_format(exchange->arena, "%s%s", *part, condition);
        error = where_parse_filter(exchange->arena, view_text(filter), &where);
        assert((where != NULL) == (error == NULL));
        (void)(where != NULL && where_matches(where, &record));
    }
    check_negation(exchange->arena, condition, &record);
    json_t *string = json_stringn((const char *)value.data, value.length);
    char *escaped = json_dumps(string, JSON_ENCODE_ANY | JSON_ENSURE_ASCII | JSON_ESCAPE_SLASH);
    if (escaped != NULL) {
        struct view part = view_slice(value, value.length / 2, value.length / 3);
        const struct needle needle = needle_prepare(exchange->arena, part, false);
        assert(needle_is_in(&needle, view_text(escaped)));
    }
    free(escaped);
    json_decref(string);
}

/* The input is `field`, `equals` and the value, with zero bytes between them. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    array_arena_init(&arena);
    struct http_api_call call = {.reserve = reserve, .max_memory_bytes = SIZE_MAX};
    struct exchange exchange = {&call, &arena, .taken = json_array()};
    struct record record = {.value = size > 0 ? (struct view){data, size} : VIEW_EMPTY};
    const char *field = take_text(&arena, &record.value);
    const char *equals = take_text(&arena, &record.value);
    props_set(&arena, &exchange.query, "field", field);
    props_set(&arena, &exchange.query, "equals", equals);
    const struct filter filter = filter_read(&exchange);
    (void)filter_matches(&filter, &record);
    /* Jansson skips a zero byte after a number or a word, which is not valid JSON. */
    if (memchr(record.value.data, 0, record.value.length) == NULL) {
        compare_with_jansson(&arena, field, record.value);
    }
    check_texts(&exchange, equals, record.value);
    const struct folded_text whole = fold_prepare(&arena, record.value);
    assert(fold_contains(record.value, &whole) && fold_equal(record.value, whole.text));
    json_decref(exchange.taken);
    arena_free(&arena);
    return 0;
}
