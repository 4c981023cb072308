/* Protobuf's decoder and encoder, with the well-known types. */

#include "tests/fuzz/schema_harness.h"

void fuzz_one(struct task *task, struct view input)
{
    static const char schema[] =
        "package google.protobuf.x;"
        "import 'google/protobuf/timestamp.proto';"
        "import 'google/protobuf/duration.proto';"
        "import 'google/protobuf/struct.proto';"
        "import 'google/protobuf/wrappers.proto';"
        "import 'google/protobuf/field_mask.proto';"
        "message M { repeated sint32 a = 1; map<bool, M> b = 2; group G = 3 { E e = 1; }"
        "oneof o { M m = 4; bytes c = 5; float f = 6; string s = 7; } enum E { A = 0; }"
        "Timestamp t = 8; Duration d = 9; Value v = 10; UInt64Value u = 11;"
        "FieldMask k = 12; repeated fixed64 x = 13; }";
    fuzz_data(task, SCHEMA_PROTOBUF, schema, input);
}
