/* JSON Schema's parser, references and compatibility rules. */

#include "tests/fuzz/schema_harness.h"

void fuzz_one(struct task *task, struct view input)
{
    fuzz_schemas(task, SCHEMA_JSON, input);
}
