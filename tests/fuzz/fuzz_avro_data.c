/* Avro's decoder and encoder, with the logical types. */

#include "tests/fuzz/schema_harness.h"

void fuzz_one(struct task *task, struct view input)
{
    static const char schema[] =
        "{\"type\":\"array\",\"items\":[\"null\",\"boolean\",\"float\",\"double\",\"string\","
        "{\"type\":\"int\",\"logicalType\":\"date\"},"
        "{\"type\":\"long\",\"logicalType\":\"timestamp-nanos\"},"
        "{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"precision\":150,\"scale\":9},"
        "{\"type\":\"fixed\",\"name\":\"F\",\"size\":2,"
        "\"logicalType\":\"decimal\",\"precision\":9},"
        "{\"type\":\"enum\",\"name\":\"E\",\"symbols\":[\"A\"]},"
        "{\"type\":\"map\",\"values\":{\"type\":\"int\",\"logicalType\":\"time-millis\"}},"
        "{\"type\":\"record\",\"name\":\"R\",\"fields\":["
        "{\"name\":\"r\",\"type\":[\"null\",\"R\",\"bytes\"],\"default\":null}]}]}";
    fuzz_data(task, SCHEMA_AVRO, schema, input);
}
