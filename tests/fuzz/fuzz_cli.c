/* The text parsers of the command-line tools: options, times, lists, CSV, JSON and records. */
#include "client/records/dead_letter.h"
#include "tests/unit/cli/parser_properties.h"
#include "tests/unit/cli/record_properties.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_parsers((struct view){data, size});
    check_record_parsers((struct view){data, size});
    struct dead_letter letter;
    dead_letter_read(&(struct record){.headers = {data, size}}, &letter);
    json_decref(dead_letter_json(&letter));
    return 0;
}
