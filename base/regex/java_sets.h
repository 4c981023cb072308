/* Java's named character sets, such as Alpha or IsLatin, as the inside of a PCRE2 class. */
#ifndef OTTLA_BASE_REGEX_JAVA_SETS_H
#define OTTLA_BASE_REGEX_JAVA_SETS_H

#include <stdbool.h>

#include "base/buffer.h"

/* Appends the set of \p{NAME}. `is_unicode` is Java's flag U, and `ignores_case` its flag i. False
 * if the name is unknown; the names of scripts and categories are left for PCRE2 to check. */
bool regex_set_append(struct view name, bool is_unicode, bool ignores_case, struct buffer *output);

#endif
