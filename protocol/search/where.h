/* A condition on a record: comparisons of fields, with `and`, `or` and `not`. It is the search's
 * `where` (docs/reference/http.md), and a share group's filter (docs/reference/queues.md). */
#ifndef OTTLA_PROTOCOL_SEARCH_WHERE_H
#define OTTLA_PROTOCOL_SEARCH_WHERE_H

#include "base/arena.h"
#include "protocol/records.h"

enum { WHERE_MAX_TERMS = 32 }; /* comparisons, values of lists, `not`s and pairs of parentheses */

struct where;

/* Returns an error message if the text is no condition, or null. Its fields are paths in a JSON
 * value. The result refers to the text, and lives in the arena, which has no limit. */
MUST_USE const char *where_parse(struct arena *arena, const char *text, bool ignores_case,
                                 const struct where **where);

/* The same for a filter, whose fields are key, value, paths in those, and headers.NAME. */
MUST_USE const char *where_parse_filter(struct arena *arena, struct view text,
                                        const struct where **where);

/* The error message of where_parse_filter, or null; the empty text is valid. */
MUST_USE const char *where_check_filter(struct arena *arena, struct view text);

/* Each comparison is one pass over a part of the record. If it cannot read that part, it is met in
 * a filter, so that no job is dropped unread, and not met in a search. */
bool where_matches(const struct where *where, const struct record *record);

/* Makes one comparison, and returns the rest of the condition. Null: `is_met` is the result.
 * `has_unreadable` is set if the comparison cannot read its part, and is never cleared. */
const struct where *where_step(const struct where *where, const struct record *record, bool *is_met,
                               bool *has_unreadable);

#endif
