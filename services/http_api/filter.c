/* Matches records against a search. */
#include "services/http_api/filter.h"

#include <assert.h>
#include <string.h>

#include "client/util/text.h"

/* A parsed value takes many times its size. */
enum { JSON_VALUE_MAX_BYTES = 1024 * 1024 };

/* The text if JSON can spell it only as itself or with \u and \/; else the empty view. */
static struct view if_plain(const char *text)
{
    return text != NULL && text[strcspn(text, "\"\\\b\f\n\r\t")] == 0 ? view_text(text)
                                                                      : VIEW_EMPTY;
}

static void choose_hints(struct filter *filter)
{
    int32_t index;
    const char *name = filter->field.items[filter->field.count - 1];
    const json_t *parsed = filter->parsed;
    bool has_spellings = json_is_real(parsed) || json_is_array(parsed) || json_is_object(parsed) ||
                         (json_is_integer(parsed) && json_integer_value(parsed) == 0) ||
                         (parsed != NULL && strchr(filter->equals, ' ') != NULL);
    filter->plain_name = if_plain(text_to_int32(name, &index) ? NULL : name);
    filter->plain_text = if_plain(has_spellings ? NULL : filter->equals);
}

struct filter filter_read(struct exchange *exchange)
{
    struct filter filter = {view_text(api_query(exchange, "key"))};
    const char *field = api_query(exchange, "field");
    filter.contains = view_text(api_query(exchange, "contains"));
    filter.header = view_text(api_query(exchange, "header"));
    filter.header_value = view_text(api_query(exchange, "header_value"));
    filter.equals = api_query(exchange, "equals");
    if (field != NULL) {
        filter.field = text_split(exchange->arena, field, '.');
    }
    if (field != NULL && filter.field.count == 0) {
        api_complain(exchange, "\"field\" is empty.");
    }
    if (filter.equals != NULL) {
        json_t *parsed = json_loads(filter.equals, JSON_DECODE_ANY, NULL);
        filter.parsed = parsed;
        json_array_append_new(exchange->taken, parsed);
    }
    if (filter.equals != NULL && filter.field.count == 0) {
        api_complain(exchange, "\"equals\" needs \"field\".");
    }
    if (filter.header_value.data != NULL && filter.header.data == NULL) {
        api_complain(exchange, "\"header_value\" needs \"header\".");
    }
    if (filter.field.count > 0) {
        choose_hints(&filter);
    }
    return filter;
}

bool filter_is_set(const struct filter *filter)
{
    return filter->key.data != NULL || filter->contains.data != NULL ||
           filter->header.data != NULL || filter->field.count > 0;
}

static bool has_text(struct view bytes, struct view text)
{
    assert(text.data != NULL);
    return bytes.data != NULL && memmem(bytes.data, bytes.length, text.data, text.length) != NULL;
}

static const uint8_t *skip(const uint8_t *at, const uint8_t *end, const char *characters)
{
    while (at < end && *at != 0 && strchr(characters, *at) != NULL) {
        at++;
    }
    return at;
}

/* Whether the value has `name":`, and then the text with or without a quote. */
static bool has_pair(struct view value, struct view name, struct view text)
{
    const uint8_t *end = value.data + value.length;
    assert(name.length > 0);
    for (const uint8_t *at = value.data;
         (at = memmem(at, (size_t)(end - at), name.data, name.length)) != NULL; at++) {
        const uint8_t *colon = skip(at + name.length, end, "\" \t\r\n");
        if (colon == end || *colon != ':') {
            continue;
        }
        const uint8_t *member = skip(colon + 1, end, " \t\r\n");
        member += member < end && *member == '"';
        if ((size_t)(end - member) >= text.length && memcmp(member, text.data, text.length) == 0) {
            return true;
        }
    }
    return false;
}

/* Parsing is slow, so the bytes are searched first, as far as a match has only one spelling. */
static bool may_have_field(const struct filter *filter, struct view value)
{
    if (value.data == NULL || value.length > JSON_VALUE_MAX_BYTES) {
        return false;
    }
    return filter->plain_name.length == 0 ||
           has_pair(value, filter->plain_name, filter->plain_text) ||
           (memchr(value.data, '\\', value.length) != NULL &&
            (has_text(value, VIEW_LITERAL("\\u")) || has_text(value, VIEW_LITERAL("\\/"))));
}

static bool has_field(const struct filter *filter, struct view value)
{
    assert(filter->field.count > 0);
    if (!may_have_field(filter, value)) {
        return false;
    }
    json_t *root = json_loadb((const char *)value.data, value.length, JSON_ALLOW_NUL, NULL);
    const json_t *at = root;
    EACH(step, filter->field) {
        int32_t index;
        at = json_is_array(at) && text_to_int32(*step, &index) ? json_array_get(at, (size_t)index)
                                                               : json_object_get(at, *step);
    }
    const struct view text = {(const uint8_t *)json_string_value(at), json_string_length(at)};
    bool is_found =
        at != NULL &&
        (filter->equals == NULL ||
         (json_is_string(at) ? view_is(text, filter->equals) : json_equal(at, filter->parsed)));
    json_decref(root);
    return is_found;
}

bool filter_matches(const struct filter *filter, const struct record *record)
{
    if (filter->key.data != NULL && !view_equal(filter->key, record->key)) {
        return false;
    }
    bool has_contained = filter->contains.data == NULL ||
                         has_text(record->value, filter->contains) ||
                         has_text(record->key, filter->contains);
    bool has_header = filter->header.data == NULL;
    struct view rest = record->headers;
    struct record_header header;
    for (int32_t i = 0; i < record->header_count && !(has_contained && has_header) &&
                        record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        has_contained = has_contained || has_text(header.value, filter->contains);
        has_header =
            has_header ||
            (view_equal(header.key, filter->header) &&
             (filter->header_value.data == NULL || view_equal(header.value, filter->header_value)));
    }
    return has_contained && has_header &&
           (filter->field.count == 0 || has_field(filter, record->value));
}
