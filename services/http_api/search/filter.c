/* Matches records against a search. */
#include "services/http_api/search/filter.h"

#include <assert.h>
#include <string.h>

#include "client/util/text.h"

/* A member can be spelled longer than `equals`, with white space, escapes and more digits. */
enum { SPELLING_FACTOR = 8, SPELLING_BYTES = 64 * 1024 };

/* The text if JSON can spell it only as itself or with \u and \/; else the empty view. */
static struct view if_plain(const char *text)
{
    return text != NULL && text[strcspn(text, "\"\\\b\f\n\r\t")] == 0 ? view_text(text)
                                                                      : VIEW_EMPTY;
}

static void choose_hints(struct filter *filter, struct arena *arena)
{
    const struct json_step *last = &filter->field[filter->step_count - 1];
    const json_t *parsed = filter->parsed;
    bool has_spellings =
        json_is_real(parsed) || json_is_array(parsed) || json_is_object(parsed) ||
        (json_is_integer(parsed) && json_integer_value(parsed) == 0) ||
        (parsed != NULL && filter->equals != NULL && strchr(filter->equals, ' ') != NULL);
    struct view name = if_plain(last->index >= 0 ? NULL : (const char *)last->name.data);
    filter->plain_name =
        name.length > 0 ? view_text(text_format(arena, "%s\"", (const char *)name.data)) : name;
    filter->plain_text = if_plain(has_spellings || filter->ignores_case ? NULL : filter->equals);
}

static void read_field(struct exchange *exchange, const char *field, struct filter *filter)
{
    struct strings names = text_split(exchange->arena, field, '.');
    if (names.count == 0) {
        api_complain(exchange, "\"field\" is empty.");
    }
    EACH(name, names) {
        int32_t index;
        bool is_index = text_to_int32(*name, &index) && index >= 0;
        *ARRAY_PUSH_TO(exchange->arena, filter->field, filter->step_count) =
            (struct json_step){view_text(*name), is_index ? index : -1};
    }
}

struct filter filter_read(struct exchange *exchange)
{
    struct filter filter = {view_text(api_query(exchange, "key"))};
    const char *field = api_query(exchange, "field");
    filter.contains = view_text(api_query(exchange, "contains"));
    filter.header = view_text(api_query(exchange, "header"));
    filter.header_value = view_text(api_query(exchange, "header_value"));
    filter.equals = api_query(exchange, "equals");
    filter.ignores_case = api_query_flag(exchange, "ignore_case");
    if (filter.contains.data != NULL) {
        filter.needle = needle_prepare(exchange->arena, filter.contains, filter.ignores_case);
    }
    const char *where = api_query(exchange, "where");
    const char *error =
        where != NULL ? where_parse(exchange->arena, where, filter.ignores_case, &filter.where)
                      : NULL;
    if (error != NULL) {
        api_complain(exchange, "%s", error);
    }
    if (field != NULL) {
        read_field(exchange, field, &filter);
    }
    if (filter.equals != NULL && filter.field == NULL) {
        api_complain(exchange, "\"equals\" needs \"field\".");
    }
    if (filter.header_value.data != NULL && filter.header.data == NULL) {
        api_complain(exchange, "\"header_value\" needs \"header\".");
    }
    return filter;
}

bool filter_prepare(struct filter *filter, struct exchange *exchange)
{
    if (filter->is_prepared || filter->field == NULL) {
        return true;
    }
    if (filter->equals != NULL) {
        struct view equals = view_text(filter->equals);
        size_t tree_bytes = json_scan_tree_bytes(equals);
        filter->member_bytes = tree_bytes + 2 * (SPELLING_FACTOR * equals.length + SPELLING_BYTES);
        if (!api_hold(exchange, tree_bytes + filter->member_bytes)) {
            return false;
        }
        json_t *parsed = json_loads(filter->equals, JSON_DECODE_ANY, NULL);
        filter->parsed = parsed;
        json_array_append_new(exchange->taken, parsed);
    }
    choose_hints(filter, exchange->arena);
    filter->is_prepared = true;
    return true;
}

bool filter_is_set(const struct filter *filter)
{
    return filter->key.data != NULL || filter->contains.data != NULL ||
           filter->header.data != NULL || filter->field != NULL || filter->where != NULL;
}

static bool has_text(struct view bytes, struct view text)
{
    assert(text.data != NULL);
    return bytes.data != NULL && memmem(bytes.data, bytes.length, text.data, text.length) != NULL;
}

static bool same_text(const struct filter *filter, struct view a, struct view b)
{
    return filter->ignores_case ? fold_equal(a, b) : view_equal(a, b);
}

static const uint8_t *skip_space(const uint8_t *at, const uint8_t *end)
{
    while (at < end && (*at == ' ' || *at == '\t' || *at == '\r' || *at == '\n')) {
        at++;
    }
    return at;
}

/* Whether the value has the name, a colon, and the text with or without a quote. The name ends in
 * its only quote and the text has none, so the work after one occurrence ends at the next. */
static bool has_pair(struct view value, struct view name, struct view text)
{
    const uint8_t *end = value.data + value.length;
    const uint8_t *at = value.data;
    assert(name.length > 0 && name.data[name.length - 1] == '"');
    while ((at = memmem(at, (size_t)(end - at), name.data, name.length)) != NULL) {
        at += name.length;
        const uint8_t *colon = skip_space(at, end);
        if (colon == end || *colon != ':') {
            continue;
        }
        const uint8_t *member = skip_space(colon + 1, end);
        member += member < end && *member == '"';
        if ((size_t)(end - member) >= text.length && memcmp(member, text.data, text.length) == 0) {
            return true;
        }
    }
    return false;
}

/* Searching the bytes is faster than scanning them, as far as a match has only one spelling. */
static bool may_have_field(const struct filter *filter, struct view value)
{
    return value.data != NULL &&
           (filter->plain_name.length == 0 ||
            has_pair(value, filter->plain_name, filter->plain_text) ||
            (memchr(value.data, '\\', value.length) != NULL &&
             (has_text(value, VIEW_LITERAL("\\u")) || has_text(value, VIEW_LITERAL("\\/")))));
}

static bool is_equal(const struct filter *filter, struct view member)
{
    if (json_scan_tree_bytes(member) > filter->member_bytes) {
        return false;
    }
    json_t *value = json_loadb((const char *)member.data, member.length,
                               JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    const struct view text = {(const uint8_t *)json_string_value(value), json_string_length(value)};
    bool is_same = json_is_string(value) ? same_text(filter, text, view_text(filter->equals))
                                         : json_equal(value, filter->parsed);
    json_decref(value);
    return is_same;
}

static bool has_field(const struct filter *filter, struct view value)
{
    assert(filter->is_prepared);
    struct view member = may_have_field(filter, value)
                             ? json_scan_find(value, filter->field, filter->step_count)
                             : VIEW_NULL;
    return member.data != NULL && (filter->equals == NULL || is_equal(filter, member));
}

bool filter_matches(const struct filter *filter, const struct record *record)
{
    if (filter->key.data != NULL && !same_text(filter, filter->key, record->key)) {
        return false;
    }
    bool has_contained = filter->contains.data == NULL ||
                         needle_is_in(&filter->needle, record->value) ||
                         needle_is_in(&filter->needle, record->key);
    bool has_header = filter->header.data == NULL;
    struct view rest = record->headers;
    struct record_header header;
    for (int32_t i = 0; i < record->header_count && !(has_contained && has_header) &&
                        record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        has_contained = has_contained || needle_is_in(&filter->needle, header.value);
        has_header = has_header || (same_text(filter, header.key, filter->header) &&
                                    (filter->header_value.data == NULL ||
                                     same_text(filter, header.value, filter->header_value)));
    }
    return has_contained && has_header &&
           (filter->field == NULL || has_field(filter, record->value)) &&
           (filter->where == NULL || where_matches(filter->where, record));
}
