/* ACL hosts, and the audit log's JSON for any text and any request. */
#include <assert.h>
#include <jansson.h>

#include "broker/api/security/message_walk.h"
#include "broker/security/audit.h"
#include "io/acl_host.h"
#include "protocol/api_table.h"
#include "protocol/codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_json(struct buffer *text)
{
    json_t *json =
        json_loadb((const char *)text->data, text->length, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    assert(json != NULL && text->length <= AUDIT_DETAILS_BYTES);
    for (size_t i = 0; i < text->length; i++) {
        assert(text->data[i] >= ' ');
    }
    json_decref(json);
    buffer_free(text);
}

/* The first two bytes choose the API and its version. */
static void print_request(struct view input)
{
    const struct api *api = input.length >= 2 ? api_find(input.data[0]) : NULL;
    if (api == NULL || !message_has_version(api->request, input.data[1])) {
        return;
    }
    int16_t version = input.data[1];
    struct view body = view_slice(input, 2, input.length - 2);
    struct arena arena;
    arena_init(&arena, 1 << 24);
    void *message = arena_take(&arena, 1, api->request->body->size_bytes);
    if (message_decode(api->request, version, &body, &arena, message) == STATUS_OK) {
        struct buffer text = {0};
        buffer_append(&text, "{", 1);
        walk_print((struct walked){api->request->body, message, version}, true, &text);
        buffer_append(&text, "}", 1);
        check_json(&text);
    }
    arena_free(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct view bytes = size > 0 ? (struct view){data, size} : VIEW_EMPTY;
    bool matches = acl_host_matches(bytes, VIEW_LITERAL("10.0.0.1:1")) ||
                   acl_host_matches(bytes, VIEW_LITERAL("[::1]:1"));
    assert(!matches || acl_host_is_valid(bytes));
    (void)acl_host_matches(VIEW_LITERAL("::/1"), bytes);
    struct buffer text = {0};
    audit_quote(&text, bytes);
    check_json(&text);
    print_request(bytes);
    return 0;
}
