/* C strings in an arena (see array_arena_init): formatting, splitting and number parsing. */
#ifndef OTTLA_CLIENT_UTIL_TEXT_H
#define OTTLA_CLIENT_UTIL_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "base/uuid.h"
#include "client/util/array.h"

/* A copy of the view; the null view gives "". */
const char *text_of(struct arena *arena, struct view view) __attribute__((returns_nonnull));

/* A copy of the view; the null view gives null. */
const char *text_or_null(struct arena *arena, struct view view);

/* A writable copy, for an argument vector. */
char *text_mutable(struct arena *arena, const char *text) __attribute__((returns_nonnull));

/* printf into the arena. */
const char *text_format(struct arena *arena, const char *format, ...)
    __attribute__((format(printf, 2, 3), returns_nonnull));

/* Decimal form of a number, and base64 form of an id. */
const char *text_number(struct arena *arena, int64_t number);
const char *text_uuid(struct arena *arena, struct uuid uuid);

/* As Java's Double.toString: "1024.0", "1.0E7". */
const char *text_java_double(struct arena *arena, double number);

/* A copy without leading and trailing white space. */
const char *text_trim(struct arena *arena, const char *text);

/* A copy with ASCII letters in upper case. */
const char *text_upper(struct arena *arena, const char *text);

/* A copy for a JAAS string or a properties file: a backslash precedes each backslash and each of
 * the special characters, and a line feed becomes \n. */
const char *text_escape(struct arena *arena, const char *text, const char *special);

/* The trimmed parts between separators. Trailing empty parts are dropped, as in Java's split. */
struct strings text_split(struct arena *arena, const char *text, char separator);

/* Splits at the first separator; the parts are not trimmed. False when there is no separator. */
MUST_USE bool text_cut(struct arena *arena, const char *text, char separator, const char **before,
                       const char **after);

/* Whether the text begins with the prefix, or ends with the suffix. */
bool text_starts_with(const char *text, const char *prefix);
bool text_ends_with(const char *text, const char *suffix);

/* Whether a list such as "a, b" has the name. */
bool text_is_listed(const char *list, const char *name);

/* Parses a decimal number with an optional sign and nothing else. False when it is out of range. */
MUST_USE bool text_to_int64(const char *text, int64_t min, int64_t max, int64_t *number);
MUST_USE bool text_to_int32(const char *text, int32_t *number);

/* Parses a list of numbers; false when a part is not one. */
MUST_USE bool text_to_ints(struct arena *arena, const char *text, char separator,
                           struct ints *numbers);

/* The number of characters of UTF-8 text, for column widths. */
int text_width(const char *text);

/* The text with control characters and invalid UTF-8 as \xNN, so that it is safe on a terminal. */
const char *text_printable(struct arena *arena, struct view text);

/* Views of the strings, for a protocol message. */
struct view *text_views(struct arena *arena, struct strings strings);

/* For building requests from sorted partitions: the last element of the request's topic array
 * `field` if its member `name` is the topic, otherwise a new element. */
#define REQUEST_TOPIC(arena, field, name, topic)                                        \
    (field##_count > 0 && view_is((field)[field##_count - 1].name, (topic))             \
         ? (void)0                                                                      \
         : (void)(ARRAY_PUSH_TO(arena, field, field##_count)->name = view_text(topic)), \
     &(field)[field##_count - 1])

#endif
