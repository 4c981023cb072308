/* Regular expressions with the syntax and the replacements of java.util.regex, on PCRE2. A compiled
 * expression is safe from every thread. */
#ifndef OTTLA_SECURITY_JAVA_REGEX_H
#define OTTLA_SECURITY_JAVA_REGEX_H

#include "base/buffer.h"
#include "base/status.h"
#include "security/failure.h"

struct java_regex;

enum { JAVA_REGEX_RESULT_MAX_BYTES = 4096 };

enum java_match { JAVA_MATCH, JAVA_NO_MATCH, JAVA_MATCH_FAILED /* a limit was reached */ };

/* Null if the pattern is invalid; the failure is then a phrase such as "it ends too early". */
struct java_regex *java_regex_new(struct view pattern, struct security_failure *failure);

/* Null is allowed. */
void java_regex_free(struct java_regex *regex);

/* Replaces the limits of each match, which are 1,000,000 steps and 16 MiB. */
void java_regex_limit(struct java_regex *regex, uint32_t steps, uint32_t heap_kib);

/* The number of capturing groups. */
uint32_t java_regex_group_count(const struct java_regex *regex);

/* Matcher.matches: whether the pattern matches the whole text. */
enum java_match java_regex_matches(const struct java_regex *regex, struct view text);

/* Whether each '$' of the replacement names a group, and each backslash escapes a character. */
bool java_regex_takes(const struct java_regex *regex, const char *replacement);

/* Matcher.replaceAll or replaceFirst, into the empty buffer. False if a limit is reached, or if
 * there is a match and the replacement is invalid. */
MUST_USE bool java_regex_replace(const struct java_regex *regex, struct view text,
                                 const char *replacement, bool replaces_all, struct buffer *output);

/* String.toUpperCase or toLowerCase for English. False if the result would be too long. */
MUST_USE bool java_change_case(struct buffer *text, bool to_upper);

#endif
