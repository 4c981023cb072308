/* The parser and printer of .proto text, and Protobuf's compatibility rules. */

#include "tests/fuzz/schema_harness.h"

void fuzz_one(struct task *task, struct view input)
{
    fuzz_schemas(task, SCHEMA_PROTOBUF, input);
}
