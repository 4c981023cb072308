/* A small budget of steps keeps costly inputs from slowing the search. */
#include "tests/fuzz/schema_harness.h"

#include <assert.h>
#include <string.h>

#include "schema/tags.h"
#include "schema/util/binary.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { STEPS = 60000, FROM_JSON = 1, OWN_SCHEMA = 2, WRAPS = 4, EDITS_TAGS = 128 };

static const char *next_text(struct task *task, struct view *input)
{
    const char *text = task_copy(task, input->data, input->length);
    binary_take(task, input, strlen(text) + (strlen(text) < input->length));
    return text;
}

void fuzz_schemas(struct task *task, enum schema_type type, struct view input)
{
    uint8_t choice = *binary_take(task, &input, 1).data;
    enum schema_form form = choice / 2 % (SCHEMA_SERIALIZED + 1);
    struct schema_source source = {next_text(task, &input), .is_strict = choice % 2 != 0};
    struct comparison check = {task, "new", "old"};
    const char *other = next_text(task, &input);
    const struct schema_import import = {"i", next_text(task, &input)};
    if (*import.text != 0) {
        vector_add(task, &source.imports, &import);
    }
    const struct schema *schema = schema_parse(task, type, &source);
    source.text = *other != 0 ? other : schema_text(task, schema, form);
    const struct schema *again = schema_parse(task, type, &source);
    schema_compare(&check, again, schema);
    if (*other == 0 && form == SCHEMA_CANONICAL && source.is_strict && !schema->is_serialized) {
        assert(strcmp(schema_text(task, again, form), source.text) == 0);
        assert(check.failures == 0 || type == SCHEMA_AVRO); /* its aliases can be ambiguous */
    }
    if (choice >= EDITS_TAGS) {
        EACH_IN(struct schema_entity, entity, schema_entities(task, schema)) {
            vector_add(task, &entity->tags, "tag");
            schema_store_tags(task, schema, entity);
        }
        schema_text(task, schema, SCHEMA_CANONICAL);
    }
}

/* Outside task_try, a failure is an assert. */
static const struct schema *parse_once(enum schema_type type, const char *text)
{
    static struct task lasting;
    static const struct schema *schema;
    if (schema == NULL) {
        task_init(&lasting);
        schema = schema_parse(&lasting, type, &(struct schema_source){text});
    }
    return schema;
}

void fuzz_data(struct task *task, enum schema_type type, const char *built_in, struct view input)
{
    uint8_t choice = *binary_take(task, &input, 1).data;
    const struct schema *schema =
        (choice & OWN_SCHEMA) != 0
            ? schema_parse(task, type, &(struct schema_source){next_text(task, &input)})
            : parse_once(type, built_in);
    struct payload payload = {.data = input, .is_avro_json = (choice & WRAPS) != 0};
    if ((choice & FROM_JSON) == 0) {
        input = view_text(doc_print(task, payload_decode(task, schema, payload), 0));
    }
    bool has_id = payload_split(
        VIEW_NULL,
        payload_encode(task, schema, 7, NULL, doc_parse(task, input, 0), payload.is_avro_json),
        &payload);
    assert(has_id && payload.id == 7);
    payload_decode(task, schema, payload);
}

static void run(struct task *task, void *input)
{
    fuzz_one(task, *(struct view *)input);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct task task;
    task_init(&task);
    task.steps = TASK_MAX_STEPS - STEPS;
    bool is_done = task_try(&task, run, &(struct view){data, size});
    assert(is_done || task.message[0] != 0);
    task_free(&task);
    return 0;
}
