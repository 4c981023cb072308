/* The prefix is byte 0 and an id, or byte 1 and a GUID. For Protobuf the positions of the message
 * in its file follow. They count the messages that the text lists, so not those of map<>. */
#include "schema/payload.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "schema/avro/data.h"
#include "schema/json/json_schema.h"
#include "schema/protobuf/data.h"
#include "schema/protobuf/model.h"
#include "schema/util/binary.h"

const char *const payload_headers[] = {"__key_schema_id", "__value_schema_id"};

bool payload_split(struct view header, struct view data, struct payload *payload)
{
    struct view source = header.data != NULL ? header : data;
    bool has_guid = source.length > 0 && source.data[0] == 1;
    size_t size = 1 + (has_guid ? UUID_BYTES : sizeof payload->id);
    if (data.data == NULL || source.length < size || source.data[0] > 1) {
        return false;
    }
    *payload = (struct payload){has_guid, .data = data};
    *(header.data != NULL ? &payload->path : &payload->data) =
        view_slice(source, size, source.length - size);
    if (has_guid) {
        memcpy(payload->guid.bytes, source.data + 1, UUID_BYTES);
    }
    for (size_t i = 1; !has_guid && i < size; i++) {
        payload->id = (int32_t)((uint32_t)payload->id << 8 | source.data[i]);
    }
    return true;
}

bool payload_integer(struct view data, int64_t *number)
{
    if ((data.length != 4 && data.length != 8) ||
        (data.data[0] != 0 && (data.data[0] & data.data[1]) != 0xff)) {
        return false;
    }
    *number = data.data[0] == 0 ? 0 : -1;
    for (size_t i = 1; i < data.length; i++) {
        *number = *number * 256 + data.data[i];
    }
    return true;
}

static const struct proto_decl *message_at(struct task *task, const struct proto_decl *scope,
                                           int64_t index)
{
    int64_t position = 0;
    EACH_IN(const struct proto_decl, message, scope->messages) {
        if (!message->is_inline && position++ == index) {
            return message;
        }
    }
    task_reject(task, "The schema has no message at index %d", (int)index);
}

static const struct proto_decl *read_path(struct task *task, const struct proto_decl *scope,
                                          struct view *in)
{
    int64_t count = binary_zigzag(task, in);
    for (int64_t i = 0; i < count; i++) {
        scope = message_at(task, scope, binary_zigzag(task, in));
    }
    return count > 0 ? scope : message_at(task, scope, count);
}

const struct doc *payload_decode(struct task *task, const struct schema *schema,
                                 struct payload payload)
{
    assert(payload.data.data != NULL);
    if (schema->type != SCHEMA_PROTOBUF) {
        return schema->type == SCHEMA_AVRO
                   ? avro_decode(task, schema->avro, payload.data, payload.is_avro_json)
                   : doc_parse(task, payload.data, 0);
    }
    const struct proto_decl *message = read_path(
        task, schema->protobuf->root, payload.path.data != NULL ? &payload.path : &payload.data);
    return proto_decode(task, message, payload.data, payload.has_defaults);
}

static void write_path(struct sink *out, const struct proto_decl *scope, int count)
{
    int position = 0;
    if (scope->parent == NULL) {
        binary_put_zigzag(out, count);
        return;
    }
    if (scope->is_inline) {
        task_reject(out->task, "'%.200s' belongs to a map or a group", scope->full);
    }
    write_path(out, scope->parent, count + 1);
    EACH_IN(const struct proto_decl, message, scope->parent->messages) {
        position += !message->is_inline && message->number < scope->number;
    }
    binary_put_zigzag(out, position);
}

static void encode_message(struct sink *out, const struct proto_file *file, const char *name,
                           const struct doc *value)
{
    const struct proto_decl *first = message_at(out->task, file->root, 0);
    const struct proto_decl *message =
        name != NULL ? proto_lookup(out->task, file->root, name, true) : first;
    if (message == NULL || message->kind != DECL_MESSAGE || message->file != file) {
        task_reject(out->task, "The schema has no message '%.200s'", name != NULL ? name : "");
    }
    write_path(out, message == first ? file->root : message, 0);
    proto_encode(out, message, value);
}

struct view payload_encode(struct task *task, const struct schema *schema, int32_t id,
                           const char *message, const struct doc *value, bool is_avro_json)
{
    struct sink out = {task};
    assert(id >= 0);
    for (int shift = 32; shift >= 0; shift -= 8) {
        sink_byte(&out, (uint8_t)((int64_t)id >> shift));
    }
    if (schema->type == SCHEMA_PROTOBUF) {
        encode_message(&out, schema->protobuf, message, value);
    } else if (message != NULL) {
        task_reject(task, "Only a Protobuf schema has messages");
    } else if (schema->type == SCHEMA_AVRO) {
        avro_encode(&out, schema->avro, value, is_avro_json);
    } else {
        json_schema_validate(task, schema->json, value);
        sink_text(&out, doc_print(task, value, 0));
    }
    return sink_view(&out);
}

static bool follows_dash(int byte)
{
    return byte >= 4 && byte <= 10 && byte % 2 == 0;
}

const char *guid_text(struct task *task, struct uuid guid)
{
    static const char digits[] = "0123456789abcdef";
    struct sink out = {task};
    for (int i = 0; i < UUID_BYTES; i++) {
        const char part[] = {'-', digits[guid.bytes[i] >> 4], digits[guid.bytes[i] & 15], 0};
        sink_text(&out, follows_dash(i) ? part : part + 1);
    }
    return sink_string(&out);
}

bool guid_parse(const char *text, struct uuid *guid)
{
    for (int i = 0; text != NULL && i < UUID_BYTES; i++, text += 2) {
        if ((follows_dash(i) && *text++ != '-') || !isxdigit((uint8_t)text[0]) ||
            !isxdigit((uint8_t)text[1])) {
            return false;
        }
        guid->bytes[i] = (uint8_t)strtoul((const char[]){text[0], text[1], 0}, NULL, 16);
    }
    return text != NULL && *text == 0;
}
