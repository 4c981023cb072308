/* A position in a source text, for the JSON and Protobuf parsers. */
#ifndef OTTLA_SCHEMA_UTIL_SCANNER_H
#define OTTLA_SCHEMA_UTIL_SCANNER_H

#include "schema/util/task.h"

struct scanner {
    struct task *task;
    const char *start;
    const char *at; /* the text ends with a zero byte */
    bool has_comments;
    int nesting;
};

/* Starts after an optional BOM. Fails unless the text is UTF-8 without zero bytes. */
struct scanner scanner_start(struct task *task, struct view text, bool has_comments);

/* Fails the task with the line and column. */
_Noreturn void scanner_expected(const struct scanner *scanner, const char *what);

/* Skips white space and comments, and returns the next character. */
char scanner_peek(struct scanner *scanner);

/* These consume the character if it is next; the second fails otherwise. */
bool scanner_take(struct scanner *scanner, char character);
void scanner_expect(struct scanner *scanner, char character);

/* scanner_expect and scanner_take for brackets, whose nesting is limited. */
void scanner_open(struct scanner *scanner, char bracket);
bool scanner_close(struct scanner *scanner, char bracket);

/* The value of `min` to `max` digits. */
uint32_t scanner_digits(struct scanner *scanner, uint32_t base, int min, int max);

/* The code point after "\u", with the second half of a surrogate pair. */
uint32_t scanner_utf16(struct scanner *scanner);

#endif
