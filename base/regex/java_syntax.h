/* Translation of java.util.regex patterns into PCRE2's syntax. The two look alike, but differ in
 * character classes, property names, line terminators and case folding. */
#ifndef OTTLA_BASE_REGEX_JAVA_SYNTAX_H
#define OTTLA_BASE_REGEX_JAVA_SYNTAX_H

#include "base/buffer.h"

/* Appends a pattern for PCRE2_UTF that matches the same text with the same groups. Returns a static
 * error message, or null. Errors that both syntaxes share are left for PCRE2 to report. */
const char *regex_translate(struct view pattern, struct buffer *output);

#endif
