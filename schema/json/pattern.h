/* The regular expressions of JSON Schema, with bounded work. */
#ifndef OTTLA_SCHEMA_JSON_PATTERN_H
#define OTTLA_SCHEMA_JSON_PATTERN_H

#include "schema/util/task.h"

enum pattern_result { PATTERN_FOUND, PATTERN_NOT_FOUND, PATTERN_INVALID };

/* Searches anywhere in the text, which is a string of a document. */
enum pattern_result pattern_search(struct task *task, const char *pattern, const char *text);

#endif
