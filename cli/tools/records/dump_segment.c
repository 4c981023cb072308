/* Record batches and their records, in the format of Kafka's DumpLogSegments. */
#include "cli/tools/records/dump.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "base/bytes.h"
#include "client/records/fetched.h"
#include "client/records/settings.h"
#include "cli/command/command.h"
#include "messages/consumer_protocol.h"
#include "messages/control_records.h"
#include "messages/coordinator_group.h"
#include "protocol/codec.h"

static const char *truth(bool value)
{
    return value ? "true" : "false";
}

static const char *timestamp_type(const struct batch_header *header)
{
    return batch_has(header, BATCH_LOG_APPEND_TIME) ? "LogAppendTime" : "CreateTime";
}

static void print_view(struct view text)
{
    fwrite(text.data, 1, text.length, stdout);
}

static void print_batch(const struct batch_header *header, size_t position, bool is_valid)
{
    printf("baseOffset: %" PRId64 " lastOffset: %" PRId64 " count: %d baseSequence: %d "
           "lastSequence: %d producerId: %" PRId64 " producerEpoch: %d partitionLeaderEpoch: %d "
           "isTransactional: %s isControl: %s deleteHorizonMs: OptionalLong",
           header->base_offset, batch_last_offset(header), header->record_count,
           header->base_sequence, batch_last_sequence(header), header->producer_id,
           header->producer_epoch, header->leader_epoch,
           truth(batch_has(header, BATCH_TRANSACTIONAL)), truth(batch_has(header, BATCH_CONTROL)));
    if (batch_has(header, BATCH_DELETE_HORIZON)) {
        printf("[%" PRId64 "]", header->base_timestamp);
    } else {
        fputs(".empty", stdout);
    }
    printf(" position: %zu %s: %" PRId64 " size: %zu magic: %d compresscodec: %s crc: %u "
           "isvalid: %s\n",
           position, timestamp_type(header), header->max_timestamp, batch_size_bytes(header),
           header->magic, settings_compression_name(batch_compression(header)), header->crc,
           truth(is_valid));
}

static void print_control(const struct record *record)
{
    static const struct {
        const char *label;
        const struct message_type *type;
    } kinds[] = {{"ABORT"},
                 {"COMMIT"},
                 {"LeaderChange:", &leader_change_message_type},
                 {"SnapshotHeader", &snapshot_header_record_type},
                 {"SnapshotFooter", &snapshot_footer_record_type},
                 {"KRaftVersion", &k_raft_version_record_type},
                 {"KRaftVoters", &voters_record_type}};
    int id = record->key.length >= 4 ? (int16_t)load_be16(record->key.data + 2) : -1;
    struct view value = record->value;
    bool is_known = id >= 0 && id < (int)(sizeof kinds / sizeof kinds[0]) && value.length >= 2;
    if (is_known && kinds[id].type == NULL && value.length >= 6) {
        printf(" endTxnMarker: %s coordinatorEpoch: %d", kinds[id].label,
               (int32_t)load_be32(value.data + 2));
        return;
    }
    json_t *json = is_known
                       ? internal_record_body(kinds[id].type, (int16_t)load_be16(value.data), value)
                       : NULL;
    if (json == NULL) {
        printf(" controlType: UNKNOWN(%d)", id);
        return;
    }
    printf(" %s ", kinds[id].label);
    json_print_and_free(json, JSON_COMPACT);
}

static void replace_field(json_t *member, const char *field, const struct message_type *type,
                          struct view bytes)
{
    json_t *decoded = internal_record_versioned(type, bytes, true);
    if (decoded != NULL) {
        json_object_set_new(member, field, decoded);
    }
}

/* Shows the subscriptions and assignments of a classic consumer group as objects, not as base64. */
static void expand_members(struct internal_record *decoded, struct view value)
{
    assert(decoded->value != NULL && value.length >= sizeof(int16_t));
    struct group_metadata_value group;
    struct arena arena;
    array_arena_init(&arena);
    value = view_slice(value, sizeof(int16_t), value.length - sizeof(int16_t));
    enum status status =
        message_decode(&group_metadata_value_type, decoded->version, &value, &arena, &group);
    assert(status == STATUS_OK);
    for (int32_t i = 0; view_is(group.protocol_type, "consumer") && i < group.members_count; i++) {
        json_t *member = json_array_get(json_object_get(decoded->value, "members"), (size_t)i);
        replace_field(member, "subscription", &consumer_protocol_subscription_type,
                      group.members[i].subscription);
        replace_field(member, "assignment", &consumer_protocol_assignment_type,
                      group.members[i].assignment);
    }
    arena_free(&arena);
}

static void print_constant_name(const char *camel_case)
{
    for (const char *at = camel_case; *at != '\0'; at++) {
        if (at > camel_case && isupper((unsigned char)*at)) {
            putchar('_');
        }
        putchar(toupper((unsigned char)*at));
    }
}

static void print_internal(enum internal_topic topic, const struct record *record, const char *lead)
{
    struct internal_record decoded;
    if (!internal_record_decode(topic, record->key, record->value, &decoded)) {
        printf("%spayload: Error at %" PRId64 ", skipping. Unknown or malformed record.", lead,
               record->offset);
        return;
    }
    if (decoded.key == NULL) {
        printf("%spayload: {\"type\":\"", lead);
        print_constant_name(decoded.type->name);
        printf("\",\"version\":%d,\"data\":", decoded.version);
    } else {
        printf("%skey: {\"type\":\"%d\",\"data\":", lead, decoded.type->id);
        json_print_and_free(decoded.key, JSON_COMPACT);
        if (decoded.value == NULL) {
            fputs("} payload: <DELETE>", stdout);
            return;
        }
        printf("} payload: {\"version\":\"%d\",\"data\":", decoded.version);
    }
    if (decoded.type == &group_metadata_key_type) {
        expand_members(&decoded, record->value);
    }
    json_print_and_free(decoded.value, JSON_COMPACT);
    putchar('}');
}

static void print_record_metadata(const struct batch_header *header, const struct record *record)
{
    int64_t sequence = header->base_sequence + (record->offset - header->base_offset);
    printf("| offset: %" PRId64 " %s: %" PRId64 " keySize: %d valueSize: %d sequence: %d "
           "headerKeys: [",
           record->offset, timestamp_type(header), record->timestamp,
           record->key.data != NULL ? (int)record->key.length : -1,
           record->value.data != NULL ? (int)record->value.length : -1,
           header->base_sequence < 0 ? -1 : (int)(sequence & INT32_MAX));
    struct view rest = record->headers;
    struct record_header each;
    for (int32_t i = 0; i < record->header_count && record_next_header(&rest, &each) == STATUS_OK;
         i++) {
        fputs(i > 0 ? "," : "", stdout);
        print_view(each.key);
    }
    putchar(']');
}

static void print_record(const struct batch_header *header, const struct record *record,
                         const struct dump_settings *settings)
{
    const char *lead = settings->skips_record_metadata ? "| " : " ";
    if (!settings->skips_record_metadata) {
        print_record_metadata(header, record);
    }
    if (batch_has(header, BATCH_CONTROL)) {
        if (settings->skips_record_metadata) {
            return;
        }
        print_control(record);
    } else if (settings->decoder != INTERNAL_NONE) {
        print_internal(settings->decoder, record, lead);
    } else if (settings->prints_data) {
        if (record->key.data != NULL) {
            printf("%skey: ", lead);
            print_view(record->key);
            lead = " ";
        }
        if (record->value.data != NULL) {
            printf("%spayload: ", lead);
            print_view(record->value);
        }
    }
    putchar('\n');
}

struct walk {
    const struct dump_file *file;
    struct record_cursor cursor;
    int64_t last_offset;
    bool has_gap;
};

static bool print_records(struct walk *walk, struct view batch, const struct batch_header *header,
                          const struct dump_settings *settings)
{
    struct record record;
    enum status status;
    walk->cursor.max_record_bytes = FETCHED_MAX_RECORD_BYTES;
    record_cursor_start(&walk->cursor, batch, header);
    while ((status = record_cursor_next(&walk->cursor, NULL, &record)) == STATUS_OK) {
        if (walk->last_offset >= 0 && record.offset - 1 != walk->last_offset) {
            if (!walk->has_gap) {
                command_error("Non-consecutive offsets in %s", walk->file->path);
            }
            walk->has_gap = true;
            command_error("  %" PRId64 " is followed by %" PRId64, walk->last_offset,
                          record.offset);
        }
        walk->last_offset = record.offset;
        print_record(header, &record, settings);
    }
    if (status != STATUS_NOT_FOUND) {
        command_error("The records of the batch at offset %" PRId64 " cannot be read: %s",
                      header->base_offset, status_text(status));
    }
    return status == STATUS_NOT_FOUND;
}

bool dump_segment(const struct dump_file *file, const struct dump_settings *settings)
{
    struct walk walk = {file, .last_offset = -1};
    struct view rest = file->bytes;
    if (settings->max_bytes >= 0 && (uint64_t)settings->max_bytes < rest.length) {
        rest.length = (size_t)settings->max_bytes;
    }
    struct view batch;
    struct batch_header header;
    size_t position = 0;
    bool is_readable = true;
    while (batch_next(&rest, &batch, &header) == STATUS_OK && header.base_offset >= 0 &&
           header.base_offset < INT64_MAX - INT32_MAX) {
        struct batch_header checked;
        print_batch(&header, position, batch_validate(batch, &checked) == STATUS_OK);
        if (settings->prints_records && !print_records(&walk, batch, &header, settings)) {
            is_readable = false;
        }
        position += batch.length;
    }
    assert(position <= file->bytes.length);
    if (position < file->bytes.length && settings->max_bytes < 0) {
        printf("Found %zu invalid bytes at the end of %s\n", file->bytes.length - position,
               file->name);
    }
    record_cursor_free(&walk.cursor);
    return is_readable;
}
