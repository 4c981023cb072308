/* The checks that the fuzz targets of schema/ share. Zero bytes separate the parts of an input. */
#ifndef OTTLA_TESTS_FUZZ_SCHEMA_HARNESS_H
#define OTTLA_TESTS_FUZZ_SCHEMA_HARNESS_H

#include "schema/payload.h"

/* Each target defines this. It may fail the task. */
void fuzz_one(struct task *task, struct view input);

/* A byte for strictness and a form; a schema; a second one to compare it with, or else the first in
 * that form is used; and an import named "i". */
void fuzz_schemas(struct task *task, enum schema_type type, struct view input);

/* A byte that chooses among these: data for the built-in schema, which is parsed only once; JSON
 * for it; or a schema of its own before either. */
void fuzz_data(struct task *task, enum schema_type type, const char *built_in, struct view input);

#endif
