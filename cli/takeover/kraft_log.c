/* A snapshot END_OFFSET-EPOCH.checkpoint has batches like a segment, and ends in a footer
 * (KIP-630). A metadata transaction without its end is aborted, as a new controller would do
 * (KIP-868). */
#include "cli/takeover/kraft_log.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "base/bytes.h"
#include "cli/takeover/segments.h"
#include "messages/control_records.h"
#include "protocol/codec.h"

enum { MAX_DECODED_BYTES = 64 << 20 };

struct reader {
    struct kafka_metadata *metadata;
    struct kafka_metadata before; /* the open transaction */
    bool in_transaction;
    bool has_footer;
    int32_t node_id;
    int32_t other_voter; /* of the latest voters; -1: none */
    int64_t next_offset;
    const char *path;
    struct arena scratch;
};

/* Null if the bytes are not such a message. */
static const void *decode(struct reader *reader, const struct message_type *type, int16_t version,
                          struct view body)
{
    arena_free(&reader->scratch);
    void *message = arena_require(&reader->scratch, 1, type->body->size_bytes);
    bool is_valid =
        message_has_version(type, version) &&
        message_decode_whole(type, version, body, &reader->scratch, message) == STATUS_OK;
    return is_valid ? message : NULL;
}

static void note_voter(struct reader *reader, int32_t index, int32_t id)
{
    reader->other_voter = id != reader->node_id ? id : index == 0 ? -1 : reader->other_voter;
}

static bool read_control(struct reader *reader, const struct record *record)
{
    if (record->key.length < CONTROL_KEY_BYTES || record->value.length < sizeof(int16_t)) {
        return false;
    }
    int type = load_be16(record->key.data + sizeof(int16_t));
    int16_t version = (int16_t)load_be16(record->value.data);
    if (type == LEADER_CHANGE) {
        const struct leader_change_message *change =
            decode(reader, &leader_change_message_type, version, record->value);
        for (int32_t i = 0; change != NULL && i < change->voters_count; i++) {
            note_voter(reader, i, change->voters[i].voter_id);
        }
        return change != NULL;
    }
    if (type == KRAFT_VOTERS) {
        const struct voters_record *set =
            decode(reader, &voters_record_type, version, record->value);
        for (int32_t i = 0; set != NULL && i < set->voters_count; i++) {
            note_voter(reader, i, set->voters[i].voter_id);
        }
        return set != NULL;
    }
    reader->has_footer = type == SNAPSHOT_FOOTER;
    return type >= SNAPSHOT_HEADER && type <= KRAFT_VERSION;
}

static void end_transaction(struct reader *reader, bool commits)
{
    assert(reader->in_transaction);
    kafka_metadata_free(commits ? &reader->before : reader->metadata);
    if (!commits) {
        *reader->metadata = reader->before;
    }
    reader->in_transaction = false;
}

static bool read_data(struct reader *reader, int16_t id, int16_t version, struct view body)
{
    if (id == begin_transaction_record_type.id && !reader->in_transaction) {
        reader->before = kafka_metadata_share(reader->metadata);
        reader->in_transaction = true;
        return true;
    }
    bool commits = id == end_transaction_record_type.id;
    if ((commits || id == abort_transaction_record_type.id) && reader->in_transaction) {
        end_transaction(reader, commits);
        return true;
    }
    const struct message_type *type = kafka_metadata_type(id);
    const void *message = type != NULL ? decode(reader, type, version, body) : NULL;
    return message != NULL && kafka_metadata_apply(reader->metadata, type, message);
}

static bool read_record(void *context, const struct batch_header *header,
                        const struct record *record)
{
    struct reader *reader = context;
    int16_t id = -1;
    int16_t version = -1;
    struct view body;
    if (record->offset != reader->next_offset) {
        return record->offset < reader->next_offset ||
               TAKEOVER_FAIL("The metadata log lacks offset %" PRId64 ", before or in %s.",
                             reader->next_offset, reader->path);
    }
    reader->next_offset++;
    bool is_known = batch_has(header, BATCH_CONTROL)
                        ? read_control(reader, record)
                        : metadata_record_open(record->value, &id, &version, &body) == STATUS_OK &&
                              read_data(reader, id, version, body);
    return is_known ||
           TAKEOVER_FAIL("%s has an unknown or invalid record at offset %" PRId64 " (type "
                         "%d, version %d). Ottla reads the metadata of Apache Kafka 3.3 "
                         "to 4.4.",
                         reader->path, record->offset, id, version);
}

/* The snapshot at offset 0 has bootstrap records, which the first controller copies to the log. */
static bool read_snapshot(struct reader *reader, struct arena *arena, const struct kafka_log *log)
{
    int64_t end_offset = 0;
    assert(reader->next_offset == 0);
    EACH(name, log->names) {
        const char *suffix = strrchr(*name, '.');
        int64_t offset;
        if (suffix != NULL && strcmp(suffix, ".checkpoint") == 0 &&
            segment_parse_name(*name, NULL, &offset)) {
            reader->path = text_format(arena, "%s/%s", log->path, *name);
            end_offset = offset;
        }
    }
    if (end_offset == 0) {
        return true;
    }
    struct stat info;
    if (!files_stat(reader->path, true, &info)) {
        return false;
    }
    struct kafka_segment snapshot = {.path = reader->path, .size_bytes = (uint64_t)info.st_size};
    bool is_read = segment_read_records(&snapshot, false, read_record, reader) &&
                   (reader->has_footer || TAKEOVER_FAIL("%s is incomplete.", snapshot.path));
    reader->next_offset = end_offset;
    return is_read;
}

bool kraft_log_read(const char *path, int32_t node_id, struct kafka_metadata *metadata)
{
    struct reader reader = {.metadata = metadata, .node_id = node_id, .other_voter = -1};
    struct arena arena;
    struct kafka_log log;
    assert(metadata->topics == NULL);
    array_arena_init(&arena);
    arena_init(&reader.scratch, MAX_DECODED_BYTES);
    bool is_read = segments_list(&arena, path, &log) && read_snapshot(&reader, &arena, &log);
    for (int32_t i = 0; is_read && i < log.segments.count; i++) {
        struct kafka_segment *segment = &log.segments.items[i];
        bool is_last = i + 1 == log.segments.count;
        reader.path = segment->path;
        is_read = (!is_last && segment[1].base_offset <= reader.next_offset) ||
                  segment_read_records(segment, is_last, read_record, &reader);
    }
    if (reader.in_transaction) {
        end_transaction(&reader, false);
    }
    arena_free(&reader.scratch);
    arena_free(&arena);
    if (is_read && node_id >= 0 && reader.other_voter >= 0) {
        return TAKEOVER_FAIL("This node is part of a larger cluster: node %d is a controller.",
                             reader.other_voter);
    }
    return is_read &&
           (reader.next_offset > 0 || TAKEOVER_FAIL("%s has no metadata records.", path));
}
