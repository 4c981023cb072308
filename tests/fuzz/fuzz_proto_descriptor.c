/* The reader of a FileDescriptorProto, which follows the input's first byte. */

#include "schema/util/binary.h"
#include "tests/fuzz/schema_harness.h"

void fuzz_one(struct task *task, struct view input)
{
    struct sink text = {task};
    sink_bytes(&text, binary_take(task, &input, 1).data, 1);
    sink_text(&text, binary_base64(task, input));
    fuzz_schemas(task, SCHEMA_PROTOBUF, sink_view(&text));
}
