/* Both record types have the same key fields. An update is merged into the snapshot before it; one
 * without a snapshot is left over from pruning, and a later snapshot covers it. */
#include "cli/takeover/share_state.h"

#include <assert.h>
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "broker/coordinator/share/state.h"
#include "cli/takeover/segments.h"
#include "io/clock.h"
#include "protocol/codec.h"

enum { PREFIX_BYTES = 2, TYPE_SNAPSHOT = 0, TYPE_UPDATE = 1, MAX_DECODED_BYTES = 16 << 20 };

struct share_entry {
    struct view key; /* without its type */
    struct share_snapshot_value value;
    bool is_live;
};

struct fold {
    struct arena arena;
    const char *path;
    void *entries; /* a tree of search.h */
    int64_t log_start;
    int64_t next_offset;
    struct buffer batches;
};

static int compare_entries(const void *a, const void *b)
{
    return view_compare(((const struct share_entry *)a)->key, ((const struct share_entry *)b)->key);
}

static void clear_entry(void *node)
{
    struct share_entry *entry = node;
    memory_free(entry->value.state_batches);
    *entry = (struct share_entry){.key = entry->key};
}

static struct share_entry *entry_of(struct fold *fold, struct view key)
{
    struct share_entry **found =
        tfind(&(struct share_entry){.key = key}, &fold->entries, compare_entries);
    if (found == NULL) {
        struct share_entry *entry = ARRAY_NEW(&fold->arena, 1, struct share_entry);
        entry->key = arena_copy(&fold->arena, key);
        found = tsearch(entry, &fold->entries, compare_entries);
    }
    assert(found != NULL);
    return *found;
}

static struct view without_prefix(struct view bytes)
{
    assert(bytes.length >= PREFIX_BYTES);
    return view_slice(bytes, PREFIX_BYTES, bytes.length - PREFIX_BYTES);
}

static bool merge_update(struct share_snapshot_value *value, struct view bytes)
{
    struct arena arena;
    struct share_update_value update;
    arena_init(&arena, MAX_DECODED_BYTES);
    bool is_valid = bytes.length >= PREFIX_BYTES && load_be16(bytes.data) == 0 &&
                    message_decode_whole(&share_update_value_type, 0, without_prefix(bytes), &arena,
                                         &update) == STATUS_OK;
    if (is_valid) {
        int32_t count = update.state_batches_count;
        struct SHARE_STATE_BATCH *batches = memory_new_zero((size_t)count + 1, sizeof *batches);
        for (int32_t i = 0; i < count; i++) {
            const struct share_update_value_state_batch *batch = &update.state_batches[i];
            batches[i] = (struct SHARE_STATE_BATCH){batch->first_offset, batch->last_offset,
                                                    batch->delivery_state, batch->delivery_count};
        }
        value->start_offset = update.start_offset != -1 ? update.start_offset : value->start_offset;
        value->leader_epoch = update.leader_epoch != -1 ? update.leader_epoch : value->leader_epoch;
        value->delivery_complete_count = update.delivery_complete_count;
        is_valid = share_batches_are_valid(batches, count) &&
                   share_batches_merge(value, value->start_offset, batches, count);
        free(batches);
    }
    arena_free(&arena);
    return is_valid;
}

static bool fold_record(void *context, const struct batch_header *header,
                        const struct record *record)
{
    struct fold *fold = context;
    if (record->offset < fold->log_start || batch_has(header, BATCH_CONTROL)) {
        return true;
    }
    int type = record->key.length > PREFIX_BYTES ? load_be16(record->key.data) : -1;
    bool is_valid = false;
    if (type == TYPE_UPDATE) {
        struct share_entry *entry = entry_of(fold, without_prefix(record->key));
        is_valid = !entry->is_live || merge_update(&entry->value, record->value);
    } else if (type == TYPE_SNAPSHOT) {
        struct share_entry *entry = entry_of(fold, without_prefix(record->key));
        struct share_snapshot_value value;
        clear_entry(entry);
        if (record->value.data != NULL && share_value_read(record->value, &value)) {
            *entry = (struct share_entry){entry->key, value, true};
        }
        is_valid = entry->is_live || record->value.data == NULL;
    }
    return is_valid || TAKEOVER_FAIL("%s has an unknown record at offset %" PRId64 ".", fold->path,
                                     record->offset);
}

static void write_entry(const void *node, VISIT visit, void *context)
{
    const struct share_entry *entry = *(const struct share_entry *const *)node;
    struct fold *fold = context;
    if ((visit != postorder && visit != leaf) || !entry->is_live) {
        return;
    }
    struct buffer key = {0};
    struct buffer value = {0};
    struct batch_builder builder;
    assert(entry->value.state_batches_count <= SHARE_STATE_MAX_BATCHES);
    buffer_append_be16(&key, TYPE_SNAPSHOT);
    buffer_append(&key, entry->key.data, entry->key.length);
    share_value_write(&value, &entry->value);
    batch_builder_start(&builder);
    builder.header.base_offset = fold->next_offset++;
    builder.header.leader_epoch = 0;
    batch_builder_add(&builder, clock_wall_ms(), buffer_view(&key), buffer_view(&value), NULL, 0);
    batch_builder_finish(&builder, 0, &fold->batches);
    buffer_free(&key);
    buffer_free(&value);
}

bool share_state_import(const char *from, const struct kafka_folder *folder, const char *to,
                        struct uuid topic_id, struct imported_log *result)
{
    struct fold fold = {.path = from, .log_start = folder->log_start};
    struct kafka_log log = {0};
    array_arena_init(&fold.arena);
    bool is_done =
        log_import(from, folder, NULL, topic_id, result) && segments_list(&fold.arena, from, &log);
    EACH(segment, log.segments) {
        is_done = is_done && (segment->base_offset >= result->end_offset ||
                              segment_read_records(segment, true, fold_record, &fold));
    }
    result->start_offset = fold.next_offset = result->end_offset;
    twalk_r(fold.entries, write_entry, &fold);
    result->end_offset = fold.next_offset;
    if (is_done && to != NULL && result->end_offset > 0) {
        is_done =
            log_import_batches(to, topic_id, result->start_offset, buffer_view(&fold.batches));
    }
    tdestroy(fold.entries, clear_entry);
    buffer_free(&fold.batches);
    arena_free(&fold.arena);
    return is_done;
}
