/* Provisioning files, and the JSON of injected faults. The input up to its first zero byte is the
 * file, and the rest is the content of every file that it names. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/dev/fault_json.h"
#include "client/provision/manifest.h"

struct input {
    struct manifest manifest;
    struct view named;
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *read_named(struct manifest *manifest, const char *path, struct view *text)
{
    *text = ((struct input *)manifest)->named;
    manifest->read_bytes += text->length + strlen(path);
    return manifest->read_bytes > MANIFEST_MAX_SEED_BYTES ? "too large" : NULL;
}

static void check_order(const struct manifest *manifest)
{
    bool *is_done = ARRAY_NEW(manifest->arena, manifest->schemas.count, bool);
    assert(manifest->schema_order.count == manifest->schemas.count);
    EACH(index, manifest->schema_order) {
        const struct manifest_schema *schema = &manifest->schemas.items[*index];
        assert(!is_done[*index] && (schema->version == 1 || is_done[*index - 1]));
        EACH(reference, schema->references) {
            assert(reference->target == NULL ||
                   is_done[reference->target - manifest->schemas.items]);
        }
        is_done[*index] = true;
    }
}

static void fuzz_fault(struct arena *arena, struct view text)
{
    struct fault fault;
    if (fault_json_parse(arena, text, 1, 3, &fault) != NULL) {
        return;
    }
    json_t *first = fault_json_of(&fault);
    char *printed = json_dumps(first, 0);
    assert(fault_json_parse(arena, view_text(printed), 1, 3, &fault) == NULL);
    json_t *second = fault_json_of(&fault);
    assert(json_equal(first, second));
    json_decref(first);
    json_decref(second);
    free(printed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    array_arena_init(&arena);
    struct view text = view_text(text_of(&arena, (struct view){data, size}));
    size_t skipped = text.length + (text.length < size);
    struct input input = {{&arena, read_named}, {data + skipped, size - skipped}};
    manifest_parse(&input.manifest, "folder/file", text);
    if (manifest_finish(&input.manifest)) {
        check_order(&input.manifest);
    }
    fuzz_fault(&arena, text);
    arena_free(&arena);
    return 0;
}
