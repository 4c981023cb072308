/* Avro's parser, printer and compatibility rules. */

#include "tests/fuzz/schema_harness.h"

void fuzz_one(struct task *task, struct view input)
{
    fuzz_schemas(task, SCHEMA_AVRO, input);
}
