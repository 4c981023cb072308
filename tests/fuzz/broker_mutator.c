/* Mutations that keep an input well formed, beside libFuzzer's own. A whole broker runs some
 * hundred inputs a second, too few to get past the decoder by changing bytes at random. */
#include <string.h>

#include "base/bytes.h"
#include "messages/header.h"
#include "protocol/api_table.h"
#include "protocol/codec.h"
#include "protocol/codec_fields.h"
#include "tests/fuzz/broker_harness.h"

enum { ARENA_BYTES = 1 << 22, MORE_BYTES = 64, MAX_COPIES = 4 };

/* NOLINTBEGIN(readability-identifier-naming) */
size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);
size_t LLVMFuzzerCustomCrossOver(const uint8_t *data, size_t size, const uint8_t *other,
                                 size_t other_size, uint8_t *out, size_t max_size, unsigned seed);
/* NOLINTEND(readability-identifier-naming) */

struct mutation {
    unsigned seed;
    int16_t version;
    struct arena arena;
    unsigned field_count;
    const struct message_field *field; /* the chosen one */
    uint8_t *value;
    bool is_element; /* else the whole field, which may be an array */
};

static unsigned below(struct mutation *mutation, size_t count)
{
    mutation->seed = mutation->seed * 1103515245U + 12345U;
    return (mutation->seed >> 8) % (unsigned)count;
}

static void offer(struct mutation *mutation, const struct message_field *field, uint8_t *value,
                  bool is_element)
{
    if (below(mutation, ++mutation->field_count) == 0) {
        mutation->field = field;
        mutation->value = value;
        mutation->is_element = is_element;
    }
}

/* Each value and each array is equally likely. NOLINTNEXTLINE(misc-no-recursion) */
static void choose(struct mutation *mutation, const struct message_struct *structure, uint8_t *at)
{
    for (unsigned i = 0; i < structure->field_count; i++) {
        const struct message_field *field = &structure->fields[i];
        uint8_t *value = at + field->offset;
        if (!field_exists(field, mutation->version)) {
            continue;
        }
        int32_t count = 1;
        if ((field->flags & FIELD_ARRAY) != 0) {
            offer(mutation, field, value, false);
            count = field_array(value).count;
        } else if ((field->flags & FIELD_POINTER) != 0) {
            count = field_pointer(value) != NULL;
        }
        if (count > 0 && (field->flags & (FIELD_ARRAY | FIELD_POINTER)) != 0) {
            value = *(uint8_t **)(void *)value;
        }
        for (; count > 0; count--, value += field_value_size(field)) {
            if (field->kind == FIELD_STRUCT) {
                choose(mutation, field->structure, value);
            } else {
                offer(mutation, field, value, true);
            }
        }
    }
}

/* Null, empty, or with its elements repeated. */
static void change_array(struct mutation *mutation)
{
    const struct field_array old = field_array(mutation->value);
    size_t size = field_value_size(mutation->field);
    int32_t count = (int32_t)below(mutation, old.count > 0 ? MAX_COPIES + 2 : 2) - 1;
    uint8_t *elements = arena_require(&mutation->arena, MAX_COPIES, size);
    for (int32_t i = 0; i < count; i++) {
        memcpy(elements + i * size, old.elements + i % old.count * size, size);
    }
    memcpy(mutation->value, &elements, sizeof elements);
    memcpy(mutation->value + sizeof elements, &count, sizeof count);
}

static void change_view(struct mutation *mutation, struct view *view)
{
    uint8_t *bytes = arena_require(&mutation->arena, view->length + MORE_BYTES, 1);
    if (view->length > 0) {
        memcpy(bytes, view->data, view->length);
    }
    unsigned way = below(mutation, 8);
    size_t length = LLVMFuzzerMutate(bytes, view->length, view->length + MORE_BYTES);
    *view = way == 0 ? VIEW_NULL : (struct view){bytes, way == 1 ? 0 : length};
}

/* Near zero, near its limits, or near its old value. The machine is little-endian. */
static void change_number(struct mutation *mutation, size_t size)
{
    uint64_t number = 0;
    memcpy(&number, mutation->value, size);
    const uint64_t bases[] = {
        0, 0, number, number, 1ULL << (8 * size - 1), 1ULL << below(mutation, 8 * size)};
    number = bases[below(mutation, sizeof bases / sizeof *bases)] + below(mutation, 5) - 2;
    memcpy(mutation->value, &number, size);
}

static void change(struct mutation *mutation)
{
    enum field_kind kind = mutation->field->kind;
    if (!mutation->is_element) {
        change_array(mutation);
    } else if (kind == FIELD_STRING || kind == FIELD_BYTES || kind == FIELD_RECORDS) {
        change_view(mutation, (struct view *)(void *)mutation->value);
    } else if (kind == FIELD_BOOL) {
        *mutation->value ^= 1;
    } else if (kind == FIELD_UUID) {
        memset(mutation->value, (int)below(mutation, 2), sizeof(struct uuid));
    } else {
        change_number(mutation, field_value_size(mutation->field));
    }
}

static bool change_body(struct mutation *mutation, int16_t key, struct view body,
                        struct buffer *out);

/* A forwarded request is changed in place of its envelope. NOLINTNEXTLINE(misc-no-recursion) */
static bool change_forwarded(struct mutation *mutation, struct view body, struct buffer *out)
{
    enum { KEYS_BYTES = 4, BODY_AT = 10 }; /* in version 0, with an empty client id */
    if (body.length < BODY_AT) {
        return false;
    }
    size_t size_at = out->length + BODY_AT - 4;
    buffer_append(out, body.data, BODY_AT);
    mutation->version = (int16_t)load_be16(body.data + KEYS_BYTES / 2);
    bool is_changed = change_body(mutation, (int16_t)load_be16(body.data),
                                  view_slice(body, BODY_AT, body.length - BODY_AT), out);
    store_be32(out->data + size_at, (uint32_t)(out->length - size_at - 4));
    return is_changed;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static bool change_body(struct mutation *mutation, int16_t key, struct view body,
                        struct buffer *out)
{
    const struct api *api = api_find(key);
    if (api == NULL || !message_has_version(api->request, mutation->version)) {
        return false;
    }
    if (key == API_PEER_FORWARD && mutation->version == 0) {
        return change_forwarded(mutation, body, out);
    }
    uint8_t *message = arena_require(&mutation->arena, 1, api->request->body->size_bytes);
    if (message_decode_whole(api->request, mutation->version, body, &mutation->arena, message) !=
        STATUS_OK) {
        return false;
    }
    choose(mutation, api->request->body, message);
    if (mutation->field != NULL) {
        change(mutation);
    }
    return mutation->field != NULL &&
           message_encode_to(api->request, mutation->version, message, out) == STATUS_OK;
}

static bool change_request(struct mutation *mutation, struct view request, struct buffer *out)
{
    struct request_header header;
    struct view body = request;
    const struct api *api = request.length < 4 ? NULL : api_find((int16_t)load_be16(request.data));
    if (api == NULL) {
        return false;
    }
    mutation->version = (int16_t)load_be16(request.data + 2);
    if (message_decode(&request_header_type, api_request_header_version(api, mutation->version),
                       &body, &mutation->arena, &header) != STATUS_OK) {
        return false;
    }
    buffer_append(out, request.data, request.length - body.length);
    return change_body(mutation, api->key, body, out);
}

/* One of the input's messages, the later ones more often: the first may be a login. */
static struct view choose_message(struct mutation *mutation, const uint8_t *data, size_t size)
{
    const struct view separator = VIEW_LITERAL(INPUT_SEPARATOR);
    const uint8_t *start = data + 1;
    const uint8_t *end;
    while ((end = memmem(start, size - (size_t)(start - data), separator.data, separator.length)) !=
               NULL &&
           below(mutation, 4) != 0) {
        start = end + separator.length;
    }
    return (struct view){start, (size_t)((end != NULL ? end : data + size) - start)};
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    struct mutation mutation = {seed};
    if (size < 2 || data[0] >= fuzzed_world.port_count) {
        return LLVMFuzzerMutate(data, size, max_size);
    }
    const struct view request = choose_message(&mutation, data, size);
    const uint8_t *rest = request.data + request.length;
    unsigned way = below(&mutation, 8);
    if (way == 0) { /* cuts it, more often near its end, behind the header */
        return (size_t)(rest - data) - below(&mutation, below(&mutation, request.length + 1) + 1);
    }
    if (way <= 2 || fuzzed_world.framings[data[0]] != FRAMING_KAFKA) {
        return LLVMFuzzerMutate(data, size, max_size);
    }
    struct buffer out = {0};
    arena_init(&mutation.arena, ARENA_BYTES);
    buffer_append(&out, data, (size_t)(request.data - data));
    bool is_changed = change_request(&mutation, request, &out);
    buffer_append(&out, rest, size - (size_t)(rest - data));
    if (is_changed && out.length <= max_size) {
        memcpy(data, out.data, size = out.length);
    } else {
        size = LLVMFuzzerMutate(data, size, max_size);
    }
    buffer_free(&out);
    arena_free(&mutation.arena);
    return size;
}

/* Appends a message of the other input, so that requests meet on one connection. */
size_t LLVMFuzzerCustomCrossOver(const uint8_t *data, size_t size, const uint8_t *other,
                                 size_t other_size, uint8_t *out, size_t max_size, unsigned seed)
{
    const struct view separator = VIEW_LITERAL(INPUT_SEPARATOR);
    if (size < 2 || other_size < 2) {
        return 0;
    }
    const struct view message = choose_message(&(struct mutation){seed}, other, other_size);
    if (size + separator.length + message.length > max_size) {
        return 0;
    }
    memcpy(out, data, size);
    memcpy(out + size, separator.data, separator.length);
    memcpy(out + size + separator.length, message.data, message.length);
    return size + separator.length + message.length;
}
