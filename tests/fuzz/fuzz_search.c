/* The API's search by JSON field: its search of the bytes never hides a value that matches. */
#include <assert.h>
#include <string.h>

#include "services/http_api/filter.h"
#include "client/util/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The text up to the next zero byte, which is consumed too. */
static const char *take_text(struct arena *arena, struct view *rest)
{
    const char *text = text_of(arena, *rest);
    size_t taken = strlen(text) + (strlen(text) < rest->length);
    *rest = view_slice(*rest, taken, rest->length - taken);
    return text;
}

/* The input is `field`, `equals` and the value, with zero bytes between them. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    array_arena_init(&arena);
    struct exchange exchange = {.arena = &arena, .taken = json_array()};
    struct record record = {.value = size > 0 ? (struct view){data, size} : VIEW_EMPTY};
    props_set(&arena, &exchange.query, "field", take_text(&arena, &record.value));
    props_set(&arena, &exchange.query, "equals", take_text(&arena, &record.value));
    struct filter filter = filter_read(&exchange);
    struct filter only_parsing = filter;
    only_parsing.plain_name = VIEW_EMPTY;
    assert(filter_matches(&filter, &record) == filter_matches(&only_parsing, &record));
    json_decref(exchange.taken);
    arena_free(&arena);
    return 0;
}
