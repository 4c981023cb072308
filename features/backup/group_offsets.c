/* Reads the groups' offsets for one topic from a backup, by replaying its copies of
 * __consumer_offsets and __share_group_state. The client commits them, with its own permissions. */
#include <assert.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/identity.h"
#include "base/memory.h"
#include "features/backup/inspect.h"
#include "features/backup/state.h"
#include "broker/coordinator/group/records.h"
#include "broker/coordinator/share/state.h"
#include "protocol/control.h"
#include "protocol/record_cursor.h"
#include "storage/remote/inventory.h"

/* For the offsets of the topic, and for one record. */
enum { MAX_BYTES = 32 * 1024 * 1024 };

#define GROUP_OFFSET describe_backup_operations_response_offset

/* A record of the topic. An offset of -1 is a tombstone. */
struct commit {
    struct view key;
    int64_t position; /* in the log */
    struct GROUP_OFFSET value;
};

struct entry {
    UT_hash_handle hh;
    struct list_link link; /* while its transaction is open */
    int64_t producer_id;
    struct commit commit;
    struct buffer texts;
};

/* Of one partition. */
struct replay {
    struct operation *operation;
    const struct backup_metadata_topic *topic;
    bool is_share;
    size_t bytes; /* with the results of earlier partitions */
    struct entry *committed;
    struct list pending;
    struct record_cursor cursor;
};

static bool read_share(const struct replay *replay, const struct record *record,
                       struct GROUP_OFFSET *offset)
{
    struct share_snapshot_key key;
    struct share_snapshot_value value;
    if (!share_key_read(record->key, &key) || !uuid_equal(key.topic_id, replay->topic->topic_id)) {
        return false;
    }
    *offset = (struct GROUP_OFFSET){key.group_id, true, key.partition, -1, VIEW_EMPTY};
    if (record->value.data != NULL && share_value_read(record->value, &value)) {
        offset->offset = value.start_offset;
        memory_free(value.state_batches);
    }
    return true;
}

static bool read_commit(const struct replay *replay, const struct record *record,
                        struct GROUP_OFFSET *offset)
{
    const struct coordinator_key key = coordinator_read_key(record->key);
    struct coordinator_offset value;
    if (key.kind != COORDINATOR_KEY_OFFSET || !view_equal(key.topic, replay->topic->name)) {
        return false;
    }
    *offset = (struct GROUP_OFFSET){key.group, false, key.partition, -1, VIEW_EMPTY};
    if (record->value.data != NULL && coordinator_read_offset_value(record->value, &value) &&
        identity_of_uuid(value.topic_id, replay->topic->topic_id) != IDENTITY_DIFFERENT) {
        offset->offset = value.offset;
        offset->metadata = value.metadata;
    }
    return true;
}

static struct entry *entry_new(struct replay *replay, const struct record *record,
                               struct GROUP_OFFSET value)
{
    struct entry *entry = memory_new_zero(1, sizeof *entry);
    size_t key_bytes = record->key.length;
    buffer_append(&entry->texts, record->key.data, key_bytes);
    buffer_append(&entry->texts, value.group.data, value.group.length);
    buffer_append(&entry->texts, value.metadata.data, value.metadata.length);
    value.group.data = entry->texts.data + key_bytes;
    value.metadata.data = value.group.data + value.group.length;
    entry->commit = (struct commit){{entry->texts.data, key_bytes}, record->offset, value};
    replay->bytes += sizeof *entry + entry->texts.length;
    return entry;
}

static void entry_free(struct replay *replay, struct entry *entry)
{
    replay->bytes -= sizeof *entry + entry->texts.length;
    buffer_free(&entry->texts);
    free(entry);
}

/* The later record in the log wins, whenever its transaction commits. */
static void apply(struct replay *replay, struct entry *entry)
{
    struct view key = entry->commit.key;
    struct entry *known;
    HASH_FIND(hh, replay->committed, key.data, key.length, known);
    if (known != NULL && known->commit.position > entry->commit.position) {
        entry_free(replay, entry);
        return;
    }
    HASH_ADD_KEYPTR(hh, replay->committed, key.data, key.length, entry);
    if (known != NULL) {
        HASH_DEL(replay->committed, known);
        entry_free(replay, known);
    }
}

/* A producer id of -1 ends all transactions. */
static void end_transaction(struct replay *replay, int64_t producer_id, bool commits)
{
    for (struct list_link *link = list_first(&replay->pending); link != NULL;) {
        struct entry *entry = container_of(link, struct entry, link);
        link = list_next(&replay->pending, link);
        if (producer_id == -1 || entry->producer_id == producer_id) {
            list_remove(&entry->link);
            (commits ? apply : entry_free)(replay, entry);
        }
    }
}

static enum status replay_batch(struct replay *replay, struct view batch,
                                const struct batch_header *header)
{
    struct record record;
    struct GROUP_OFFSET value;
    bool commits;
    int32_t epoch;
    if (batch_has(header, BATCH_CONTROL)) {
        if (batch_read_marker(batch, &commits, &epoch) == STATUS_OK) {
            end_transaction(replay, header->producer_id, commits);
        }
        return STATUS_OK;
    }
    struct batch_header checked;
    enum status status = batch_validate(batch, &checked) == STATUS_OK ? STATUS_OK : STATUS_CORRUPT;
    replay->cursor.max_record_bytes = MAX_BYTES;
    record_cursor_start(&replay->cursor, batch, header);
    while (status == STATUS_OK && replay->bytes <= MAX_BYTES &&
           (status = record_cursor_next(&replay->cursor, NULL, &record)) == STATUS_OK) {
        if (record.key.data == NULL ||
            !(replay->is_share ? read_share : read_commit)(replay, &record, &value)) {
            continue;
        }
        struct entry *entry = entry_new(replay, &record, value);
        entry->producer_id = header->producer_id;
        if (batch_has(header, BATCH_TRANSACTIONAL)) {
            list_push_back(&replay->pending, &entry->link);
        } else {
            apply(replay, entry);
        }
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return store_fail(&replay->operation->job.error, STATUS_CORRUPT, "a batch is corrupt");
    }
    return replay->bytes <= MAX_BYTES ? STATUS_OK
                                      : store_fail(&replay->operation->job.error, STATUS_LIMIT,
                                                   "the group offsets take more than 32 MiB");
}

/* Turns a lost object into a loss. */
static enum status tolerate(struct replay *replay, const char *folder, enum status status)
{
    struct operation *operation = replay->operation;
    if (!object_is_lost(operation_store(operation), folder, status)) {
        return status;
    }
    losses_add(&operation->losses, "Group offsets may be missing or old: %s.",
               operation->job.error.text);
    end_transaction(replay, -1, false);
    return STATUS_OK;
}

static enum status replay_segment(struct replay *replay, const char *folder,
                                  const struct manifest_log *log, size_t number)
{
    const struct manifest_gap range = manifest_log_range(log, number);
    struct buffer batches = {0};
    struct view batch;
    struct batch_header header;
    struct manifest_gap gap;
    if (number > 0 &&
        manifest_log_find_gap(log, manifest_log_at(log, number - 1)->end_offset, &gap) &&
        gap.from < range.to) {
        end_transaction(replay, -1, false);
    }
    enum status status = remote_segment_download(operation_store(replay->operation), folder,
                                                 manifest_log_at(log, number), &batches,
                                                 &replay->operation->job.error);
    for (struct view rest = buffer_view(&batches);
         status == STATUS_OK && batch_next(&rest, &batch, &header) == STATUS_OK;) {
        if (batch_last_offset(&header) >= range.from && header.base_offset < range.to) {
            status = replay_batch(replay, batch, &header);
        }
    }
    buffer_free(&batches);
    return tolerate(replay, folder, status);
}

static void collect(struct replay *replay)
{
    struct operation *operation = replay->operation;
    struct entry *next = replay->committed;
    end_transaction(replay, -1, false);
    HASH_CLEAR(hh, replay->committed);
    while (next != NULL) {
        struct entry *entry = next;
        struct GROUP_OFFSET value = entry->commit.value;
        if (value.offset >= 0 && value.partition >= 0 &&
            value.partition < replay->topic->partition_count) {
            value.group = arena_copy(&operation->report, value.group);
            value.metadata = arena_copy(&operation->report, value.metadata);
            buffer_append(&operation->offsets, &value, sizeof value);
            replay->bytes += sizeof value + value.group.length + value.metadata.length;
        }
        next = entry->hh.next;
        entry_free(replay, entry);
    }
}

static enum status replay_topic(struct replay *replay, const char *name)
{
    struct operation *operation = replay->operation;
    const struct backup_metadata_topic *topic =
        backup_find_topic(&operation->metadata, view_text(name));
    enum status status = STATUS_OK;
    if (topic == NULL) {
        return STATUS_OK;
    }
    const struct restore_source source = inspect_source(&operation->summary, topic);
    if (topic->is_partial) {
        losses_add(&operation->losses,
                   "Group offsets may be missing or old: the backup of %s is partial.", name);
    }
    for (int32_t p = 0; p < topic->partition_count && status == STATUS_OK; p++) {
        const struct object_name folder = object_name("%s%d/", source.folder.text, p);
        struct partition_manifest manifest = {0};
        status = restore_source_manifest(operation_store(operation), &source, p, &manifest,
                                         &operation->job.error);
        for (size_t i = 0; i < manifest_log_count(manifest.logs) && status == STATUS_OK; i++) {
            status = replay_segment(replay, folder.text, manifest.logs, i);
        }
        status = tolerate(replay, folder.text, status);
        partition_manifest_free(&manifest);
        collect(replay);
    }
    return status;
}

enum status restore_read_offsets(struct operation *operation,
                                 const struct backup_metadata_topic *topic)
{
    struct replay replay = {operation, topic};
    assert(operation->offsets.length == 0);
    list_init(&replay.pending);
    if (operation->summary.name.text[0] == '\0') {
        losses_add(&operation->losses, "Group offsets are missing: the topic is in no backup.");
    }
    enum status status = replay_topic(&replay, TOPIC_CONSUMER_OFFSETS);
    replay.is_share = true;
    status = status == STATUS_OK ? replay_topic(&replay, TOPIC_SHARE_GROUP_STATE) : status;
    record_cursor_free(&replay.cursor);
    return status;
}
