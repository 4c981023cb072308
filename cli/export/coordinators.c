/* Each key of __consumer_offsets is a type and then the group id, so the values are not decoded. */
#include "cli/export/coordinators.h"

#include <assert.h>

#include "base/bytes.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/runtime.h"
#include "broker/coordinator/transaction/coordinator.h"
#include "messages/coordinator_txn.h"
#include "protocol/codec.h"

enum { PREFIX_BYTES = 2, GROUP_ID_AT = 4, MARKER_KEY_BYTES = 4, MARKER_ABORT = 0 };

struct entry {
    struct export_state_compacted_record record; /* with a producer id while it is pending */
    int64_t offset;
    bool is_dropped;
};

struct compaction {
    struct arena *arena;
    struct {
        struct entry *items;
        int32_t count;
    } entries;
    struct ints pending; /* indexes into `entries` */
};

static void end_transaction(struct compaction *compaction, int64_t producer_id, bool is_aborted)
{
    struct ints *pending = &compaction->pending;
    for (int32_t i = pending->count - 1; i >= 0; i--) {
        struct entry *entry = &compaction->entries.items[pending->items[i]];
        if (entry->record.producer_id == producer_id) {
            entry->record.producer_id = -1;
            entry->record.producer_epoch = -1;
            entry->is_dropped = is_aborted;
            pending->items[i] = pending->items[--pending->count];
        }
    }
}

static bool add_record(void *context, const struct batch_header *header,
                       const struct record *record)
{
    struct compaction *compaction = context;
    struct arena *arena = compaction->arena;
    if (record->key.length < MARKER_KEY_BYTES) {
        return false;
    }
    if (batch_has(header, BATCH_CONTROL)) {
        end_transaction(compaction, header->producer_id,
                        load_be16(record->key.data + PREFIX_BYTES) == MARKER_ABORT);
        return true;
    }
    struct entry entry = {{arena_copy(arena, record->key), VIEW_NULL, record->timestamp, -1, -1},
                          record->offset};
    if (record->value.data != NULL) {
        entry.record.value = arena_copy(arena, record->value);
    }
    if (batch_has(header, BATCH_TRANSACTIONAL)) {
        entry.record.producer_id = header->producer_id;
        entry.record.producer_epoch = header->producer_epoch;
        ints_add(arena, &compaction->pending, compaction->entries.count);
    }
    *ARRAY_PUSH(arena, compaction->entries) = entry;
    return true;
}

static int by_offset(const void *one, const void *other)
{
    const struct entry *a = one;
    const struct entry *b = other;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

static int by_key_newest_first(const void *one, const void *other)
{
    int order = view_compare(((const struct entry *)one)->record.key,
                             ((const struct entry *)other)->record.key);
    return order != 0 ? order : -by_offset(one, other);
}

/* A later record of its key also wins over a pending one, when that commits. */
bool coordinators_compact(struct arena *arena, const struct source_log *log,
                          struct compacted_records *records)
{
    struct arena scratch;
    array_arena_init(&scratch);
    struct compaction compaction = {&scratch};
    bool is_read = source_log_records(log, add_record, &compaction);
    struct view settled = VIEW_EMPTY;
    ARRAY_SORT(compaction.entries, by_key_newest_first);
    EACH(entry, compaction.entries) {
        entry->is_dropped |= view_equal(entry->record.key, settled);
        if (!entry->is_dropped && entry->record.producer_id < 0) {
            settled = entry->record.key;
        }
    }
    ARRAY_SORT(compaction.entries, by_offset);
    *records = (struct compacted_records){0};
    EACH(entry, compaction.entries) {
        if (!entry->is_dropped && entry->record.value.data != NULL) {
            entry->record.key = arena_copy(arena, entry->record.key);
            entry->record.value = arena_copy(arena, entry->record.value);
            *ARRAY_PUSH(arena, *records) = entry->record;
        }
    }
    arena_free(&scratch);
    return is_read;
}

/* For a hash of -n, Ottla takes 2^31 - n and Kafka takes n. */
int32_t coordinators_counterpart(int32_t partition, int32_t partition_count)
{
    assert(partition >= 0 && partition_count > 0);
    return (int32_t)((((int64_t)1 << 31) - partition) % partition_count);
}

static void append(struct source_log *log, const struct export_state_compacted_record *record,
                   int32_t leader_epoch)
{
    struct batch_builder builder;
    batch_builder_start(&builder);
    builder.header.base_offset = log->end_offset++;
    builder.header.leader_epoch = leader_epoch;
    if (record->producer_id >= 0) {
        builder.header.attributes |= BATCH_TRANSACTIONAL;
        builder.header.producer_id = record->producer_id;
        builder.header.producer_epoch = record->producer_epoch;
        builder.header.base_sequence = 0; /* as Kafka's coordinator writes it */
    }
    batch_builder_add(&builder, record->timestamp, record->key, record->value, NULL, 0);
    batch_builder_finish(&builder, 0, &log->tail);
}

void coordinators_add_groups(struct source_log *log, struct compacted_records records,
                             int32_t partition, int32_t partition_count, int32_t leader_epoch)
{
    EACH(record, records) {
        const struct view key = record->key;
        size_t length = key.length >= GROUP_ID_AT ? load_be16(key.data + PREFIX_BYTES) : 0;
        if (GROUP_ID_AT + length <= key.length &&
            coordinator_partition_for_transaction(view_slice(key, GROUP_ID_AT, length),
                                                  partition_count) == partition) {
            append(log, record, leader_epoch);
        }
    }
}

/* Whether it has changed. */
static bool extend(struct arena *arena, struct transaction_log_value *value, int32_t count)
{
    if (value->transaction_status < TRANSACTION_ONGOING ||
        value->transaction_status > TRANSACTION_PREPARE_ABORT) {
        return false;
    }
    EACH_FIELD(topic, value->transaction_partitions) {
        if (view_is(topic->topic, TOPIC_CONSUMER_OFFSETS)) {
            struct ints both = {0};
            EACH_FIELD(partition, topic->partition_ids) {
                ints_add(arena, &both, *partition);
                ints_add(arena, &both, coordinators_counterpart(*partition & INT32_MAX, count));
            }
            ints_sort_unique(&both);
            topic->partition_ids = both.items;
            topic->partition_ids_count = both.count;
            return true;
        }
    }
    return false;
}

bool coordinators_extend_transactions(struct arena *arena, struct source_log *log,
                                      int32_t offsets_partition_count, int32_t leader_epoch)
{
    const struct message_type *type = &transaction_log_value_type;
    struct compacted_records records;
    bool is_valid = coordinators_compact(arena, log, &records);
    EACH(record, records) {
        struct transaction_log_value value;
        struct view bytes = record->value;
        int16_t version = (int16_t)(bytes.length >= PREFIX_BYTES ? load_be16(bytes.data) : -1);
        if (!message_has_version(type, version) ||
            message_decode_whole(type, version,
                                 view_slice(bytes, PREFIX_BYTES, bytes.length - PREFIX_BYTES),
                                 arena, &value) != STATUS_OK) {
            return TAKEOVER_FAIL("%s has an unknown record.", log->files.path);
        }
        if (extend(arena, &value, offsets_partition_count)) {
            struct buffer encoded = {0};
            buffer_append_be16(&encoded, (uint16_t)version);
            message_encode_valid(type, version, &value, &encoded);
            record->value = buffer_view(&encoded);
            append(log, record, leader_epoch);
            buffer_free(&encoded);
        }
    }
    return is_valid;
}
