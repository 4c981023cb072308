/* The text parsers of the command-line tools: options, times, lists, CSV and JSON plans. */
#include "tests/unit/cli/parser_properties.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_parsers((struct view){data, size});
    return 0;
}
