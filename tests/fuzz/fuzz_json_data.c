/* The JSON parser, which also decodes the records of a JSON Schema. Its printed form is stable. */

#include <assert.h>

#include "tests/fuzz/schema_harness.h"

void fuzz_one(struct task *task, struct view input)
{
    const struct doc *doc = doc_parse(task, input, input.length % 2 != 0 ? DOC_COMMENTS : 0);
    const struct doc *again = doc_parse(task, view_text(doc_print(task, doc, DOC_INDENTED)), 0);
    assert(same_text(doc_print(task, doc, DOC_SORTED), doc_print(task, again, DOC_SORTED)));
}
