/* A coordinator's key starts with its type and its value with its version, 16 bits each. A metadata
 * record starts with three unsigned varints: frame version, type and version. */
#include "cli/records/internal_record.h"

#include <assert.h>

#include "base/bytes.h"
#include "client/util/text.h"
#include "protocol/codec.h"
#include "protocol/varint.h"

enum { DECODED_MAX_BYTES = 256 * 1024 * 1024, METADATA_FRAME_VERSION = 1, VARINT_BYTES = 5 };

/* Type numbers are unique only within a topic. */
static enum internal_topic topic_of(const struct message_type *type)
{
    if (type->kind == MESSAGE_RECORD) {
        return text_starts_with(type->name, "Remote") ? INTERNAL_REMOTE_LOG : INTERNAL_METADATA;
    }
    if (text_starts_with(type->name, "ShareSnapshot") ||
        text_starts_with(type->name, "ShareUpdate")) {
        return INTERNAL_SHARE_STATE;
    }
    return text_starts_with(type->name, "Transaction") ? INTERNAL_TRANSACTIONS : INTERNAL_OFFSETS;
}

static const struct message_type *find_type(enum internal_topic topic, enum message_kind kind,
                                            int64_t id)
{
    for (size_t i = 0; i < message_type_count; i++) {
        const struct message_type *type = message_types[i];
        if (type->kind == kind && type->id == id && topic_of(type) == topic) {
            return type;
        }
    }
    return NULL;
}

json_t *internal_record_body(const struct message_type *type, int16_t version, struct view body)
{
    if (type == NULL || !message_has_version(type, version)) {
        return NULL;
    }
    struct arena arena;
    arena_init(&arena, DECODED_MAX_BYTES);
    void *message = arena_require(&arena, 1, type->body->size_bytes);
    json_t *json = message_decode(type, version, &body, &arena, message) == STATUS_OK
                       ? json_of_message(type, version, message)
                       : NULL;
    arena_free(&arena);
    return json;
}

static struct view behind_prefix(struct view bytes)
{
    assert(bytes.length >= sizeof(int16_t));
    return view_slice(bytes, sizeof(int16_t), bytes.length - sizeof(int16_t));
}

json_t *internal_record_versioned(const struct message_type *type, struct view bytes,
                                  bool is_extensible)
{
    if (type == NULL || bytes.length < sizeof(int16_t)) {
        return NULL;
    }
    int16_t version = (int16_t)load_be16(bytes.data);
    version = is_extensible && version > type->last_version ? type->last_version : version;
    return internal_record_body(type, version, behind_prefix(bytes));
}

static bool decode_metadata(enum internal_topic topic, struct view value,
                            struct internal_record *record)
{
    uint64_t frame = 0;
    uint64_t id = 0;
    uint64_t version = 0;
    if (varint_take_unsigned(&value, VARINT_BYTES, &frame) != STATUS_OK ||
        varint_take_unsigned(&value, VARINT_BYTES, &id) != STATUS_OK ||
        varint_take_unsigned(&value, VARINT_BYTES, &version) != STATUS_OK ||
        frame != METADATA_FRAME_VERSION || version > INT16_MAX) {
        return false;
    }
    record->type = find_type(topic, MESSAGE_RECORD, (int64_t)id);
    record->version = (int16_t)version;
    record->value = internal_record_body(record->type, record->version, value);
    return record->value != NULL;
}

/* Kafka's tools print the state of a transaction by its name. */
static void name_transaction_status(json_t *value)
{
    static const char *const names[] = {"Empty",        "Ongoing",          "PrepareCommit",
                                        "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                        "Dead",         "PrepareEpochFence"};
    json_t *status = json_object_get(value, "transactionStatus");
    json_int_t id = json_is_integer(status) ? json_integer_value(status) : -1;
    if (id >= 0 && id < (json_int_t)(sizeof names / sizeof names[0])) {
        json_object_set_new(value, "transactionStatus", json_string(names[id]));
    }
}

bool internal_record_decode(enum internal_topic topic, struct view key, struct view value,
                            struct internal_record *record)
{
    assert(topic != INTERNAL_NONE);
    *record = (struct internal_record){0};
    if (topic == INTERNAL_METADATA || topic == INTERNAL_REMOTE_LOG) {
        return decode_metadata(topic, value, record);
    }
    if (key.length < sizeof(int16_t)) {
        return false;
    }
    int16_t id = (int16_t)load_be16(key.data);
    record->type = find_type(topic, MESSAGE_KEY, id);
    record->key = internal_record_body(record->type, 0, behind_prefix(key));
    if (record->key == NULL || value.data == NULL) {
        return record->key != NULL;
    }
    record->value = internal_record_versioned(find_type(topic, MESSAGE_VALUE, id), value, false);
    if (record->value == NULL) {
        json_decref(record->key);
        return false;
    }
    if (topic == INTERNAL_TRANSACTIONS) {
        name_transaction_status(record->value);
    }
    record->version = (int16_t)load_be16(value.data);
    return true;
}
