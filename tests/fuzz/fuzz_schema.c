/* The schema parsers. The first byte chooses Avro, JSON Schema, .proto text or a descriptor, and
 * strictness. For text, zero bytes separate the schema, a second one, and an import named "i".
 * With DATA the rest is a value to decode, and the second text is JSON to encode. */

#include <assert.h>
#include <string.h>

#include "schema/payload.h"
#include "schema/util/binary.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { DESCRIPTOR = 3, STRICT = 4, DATA = 8 };

static const char *next_text(struct task *task, struct view *input)
{
    const char *text = task_copy(task, input->data, input->length);
    binary_take(task, input, strlen(text) + (strlen(text) < input->length));
    return text;
}

static void run(struct task *task, void *context)
{
    struct view *input = context;
    uint8_t choice = *binary_take(task, input, 1).data;
    enum schema_type type = choice % 4 == DESCRIPTOR ? SCHEMA_PROTOBUF : choice % 4;
    struct schema_source source = {choice % 4 == DESCRIPTOR ? binary_base64(task, *input)
                                                            : next_text(task, input),
                                   .is_strict = (choice & STRICT) != 0};
    const char *other = next_text(task, input);
    const struct schema_import import = {"i", next_text(task, input)};
    if (*import.text != 0) {
        vector_add(task, &source.imports, &import);
    }
    const struct schema *schema = schema_parse(task, type, &source);
    if ((choice & DATA) != 0) {
        struct payload payload = {.data = *input};
        const char *json =
            *other != 0 ? other : doc_print(task, payload_decode(task, schema, payload), 0);
        bool has_id = payload_split(
            VIEW_NULL, payload_encode(task, schema, 7, NULL, doc_parse(task, view_text(json), 0)),
            &payload);
        assert(has_id && payload.id == 7);
        payload_decode(task, schema, payload);
        return;
    }
    for (int form = SCHEMA_CANONICAL; form <= SCHEMA_SERIALIZED; form++) {
        struct comparison check = {task, "new", "old"};
        source.text = schema_text(task, schema, form);
        const struct schema *again = schema_parse(task, type, &source);
        schema_compare(&check, again, schema);
        if (form == SCHEMA_CANONICAL && source.is_strict && !schema->is_serialized) {
            assert(strcmp(schema_text(task, again, form), source.text) == 0);
            assert(check.failures == 0 || type == SCHEMA_AVRO); /* its aliases can be ambiguous */
        }
    }
    source.text = other;
    schema_compare(&(struct comparison){task, "new", "old"}, schema_parse(task, type, &source),
                   schema);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct task task;
    task_init(&task);
    task.steps = TASK_MAX_STEPS - TASK_MAX_STEPS / 50;
    bool is_done = task_try(&task, run, &(struct view){data, size});
    assert(is_done || task.message[0] != 0);
    task_free(&task);
    return 0;
}
