/* Matches records against a search. */
#include "features/http_api/search/filter.h"

#include <string.h>

#include "client/util/json_text.h"
#include "client/util/text.h"
#include "protocol/search/json_scan.h"

/* The path in the syntax of a condition. Here a name needs quotes only for a dot. */
static const char *path_of(struct arena *arena, const char *field)
{
    if (*field == '"' || strstr(field, ".\"") != NULL) {
        return field;
    }
    struct strings names = text_split(arena, field, '.');
    EACH(name, names) {
        bool is_syntax = strpbrk(*name, "[]*") != NULL || strcmp(*name, "$") == 0 || **name == 0;
        *name = is_syntax ? *name : json_text_quote(arena, *name);
    }
    return strings_join(arena, names, ".");
}

/* `field` and `equals` are a short form of a condition. */
static const char *condition_of(struct exchange *exchange, const char *field, const char *equals)
{
    struct arena *arena = exchange->arena;
    if (equals == NULL) {
        return text_format(arena, "%s exists", path_of(arena, field));
    }
    bool is_list =
        json_scan_each(view_text(equals), &(struct json_step){.index = -1}, 1, NULL, NULL) &&
        strpbrk(equals, "[{") == equals + strspn(equals, " ");
    json_t *parsed =
        strpbrk(equals, "[{\"") == NULL ? json_loads(equals, JSON_DECODE_ANY, NULL) : NULL;
    const char *operand = parsed != NULL ? equals : json_text_quote(arena, equals);
    json_decref(parsed);
    if (is_list) {
        api_complain(exchange, "\"equals\" takes no object or array. Compare their members.");
    }
    return text_format(arena, "%s = %s", path_of(arena, field), operand);
}

static const struct where *read_condition(struct exchange *exchange, const char *text,
                                          bool ignores_case, const char *preface)
{
    const struct where *where = NULL;
    const char *error =
        text != NULL ? where_parse(exchange->arena, text, ignores_case, &where) : NULL;
    if (error != NULL) {
        api_complain(exchange, "%s%s", preface, error);
    }
    return where;
}

struct filter filter_read(struct exchange *exchange)
{
    struct filter filter = {view_text(api_query(exchange, "key"))};
    const char *field = api_query(exchange, "field");
    filter.contains = view_text(api_query(exchange, "contains"));
    filter.header = view_text(api_query(exchange, "header"));
    filter.header_value = view_text(api_query(exchange, "header_value"));
    const char *equals = api_query(exchange, "equals");
    filter.ignores_case = api_query_flag(exchange, "ignore_case");
    if (filter.contains.data != NULL) {
        filter.needle = needle_prepare(exchange->arena, filter.contains, filter.ignores_case);
    }
    filter.where = read_condition(exchange, api_query(exchange, "where"), filter.ignores_case, "");
    if (field != NULL) {
        filter.field =
            read_condition(exchange, condition_of(exchange, field, equals), filter.ignores_case,
                           "\"field\" takes a path such as items.0.sku or items.*.sku. ");
    } else if (equals != NULL) {
        api_complain(exchange, "\"equals\" needs \"field\".");
    }
    if (filter.header_value.data != NULL && filter.header.data == NULL) {
        api_complain(exchange, "\"header_value\" needs \"header\".");
    }
    return filter;
}

bool filter_is_set(const struct filter *filter)
{
    return filter->key.data != NULL || filter->contains.data != NULL ||
           filter->header.data != NULL || filter->field != NULL || filter->where != NULL;
}

static bool is_same(const struct filter *filter, struct view a, struct view b)
{
    return filter->ignores_case ? fold_equal(a, b) : view_equal(a, b);
}

bool filter_matches(const struct filter *filter, const struct record *record)
{
    if (filter->key.data != NULL && !is_same(filter, filter->key, record->key)) {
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
        has_header = has_header || (is_same(filter, header.key, filter->header) &&
                                    (filter->header_value.data == NULL ||
                                     is_same(filter, header.value, filter->header_value)));
    }
    return has_contained && has_header &&
           (filter->field == NULL || where_matches(filter->field, record)) &&
           (filter->where == NULL || where_matches(filter->where, record));
}
