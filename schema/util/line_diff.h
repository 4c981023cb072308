/* The differences between two texts, by lines. */
#ifndef OTTLA_SCHEMA_UTIL_LINE_DIFF_H
#define OTTLA_SCHEMA_UTIL_LINE_DIFF_H

#include "schema/util/collections.h"

/* All lines, each after '-', '+' or ' '. */
struct vector line_diff(struct task *task, const char *before, const char *after);

#endif
