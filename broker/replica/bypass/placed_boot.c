/* The journal may also hold references of entries that Raft discards, whose bytes have been
 * overwritten. So a bad reference is an error only once Raft has taken its entry. */
#include "broker/replica/bypass/placed_boot.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/replica/partition.h"
#include "broker/replica/bypass/placing.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/topic_logs.h"

static bool parse(const struct journal_record *record, struct boot_place *place)
{
    const uint8_t *bytes = record->payload.data;
    if (record->payload.length != PLACED_REFERENCE_BYTES) {
        return false;
    }
    const uint8_t *length_field =
        bytes + GROUP_PAYLOAD_PREFIX + offsetof(struct batch_layout, batch_length);
    *place = (struct boot_place){.index = record->index,
                                 .partition = (int32_t)(load_be32(bytes) & 0xffffff),
                                 .segment = (int64_t)load_be64(bytes + PLACED_HEAD_BYTES),
                                 .position = load_be64(bytes + PLACED_HEAD_BYTES + 8),
                                 .length = load_be32(length_field) +
                                           offsetof(struct batch_layout, leader_epoch)};
    return place->segment >= 0 && place->position <= INT32_MAX &&
           place->length >= BATCH_HEADER_BYTES && place->length <= JOURNAL_PAYLOAD_MAX;
}

static enum status read_batch(struct group *group, struct journal_record *record,
                              struct boot_place *place)
{
    const struct log_identity identity =
        topic_log_identity(&(struct partition){.group = group, .number = place->partition});
    struct block *block = block_new(GROUP_PAYLOAD_PREFIX + place->length);
    memcpy(block->bytes, record->payload.data, PLACED_HEAD_BYTES);
    enum status status =
        log_place_read(&identity, (struct log_location){place->segment, place->position},
                       block->bytes + GROUP_PAYLOAD_PREFIX, place->length);
    if (status != STATUS_OK) {
        block_unref(block);
        return status;
    }
    block_unref(record->payload.block);
    record->payload = slice_of(block, 0, GROUP_PAYLOAD_PREFIX + place->length);
    record->tag = 0;
    place->payload = record->payload.data;
    return STATUS_OK;
}

enum status placed_boot_read(struct group *group, struct journal_boot *boot,
                             uint64_t checkpoint_index)
{
    for (size_t i = 0; boot != NULL && i < boot->count; i++) {
        struct journal_record *record = &boot->records[i];
        struct boot_place place;
        if (record->kind != JOURNAL_ENTRY || record->tag != PLACED_TAG ||
            record->index <= checkpoint_index || !parse(record, &place)) {
            continue;
        }
        enum status status = read_batch(group, record, &place);
        if (status != STATUS_OK && status != STATUS_CORRUPT) {
            return STATUS_IO;
        }
        buffer_append(&boot->places, &place, sizeof place);
    }
    return STATUS_OK;
}

static const struct boot_place *places_of(const struct journal_boot *boot, size_t *count)
{
    *count = boot != NULL ? boot->places.length / sizeof(struct boot_place) : 0;
    return *count > 0 ? (const void *)boot->places.data : NULL;
}

void placed_boot_keep(const struct journal_boot *boot, int32_t partition,
                      struct log_recovery *recovery)
{
    size_t count;
    const struct boot_place *places = places_of(boot, &count);
    assert(recovery->placed_bytes == 0);
    for (size_t i = 0; i < count; i++) {
        const struct boot_place *place = &places[i];
        uint64_t end = place->position + place->length;
        if (place->partition == partition &&
            (place->segment > recovery->placed_segment ||
             (place->segment == recovery->placed_segment && end > recovery->placed_bytes))) {
            recovery->placed_segment = place->segment;
            recovery->placed_bytes = end;
        }
    }
}

/* Raft's entry of that index, if it has this very payload. */
static const struct raft_entry *entry_with(const struct group *group, uint64_t index,
                                           const uint8_t *payload)
{
    bool is_there = index > raft_start_index(group->raft) && index <= raft_last_index(group->raft);
    const struct raft_entry *entry = is_there ? raft_entry_at(group->raft, index) : NULL;
    return entry != NULL && entry->payload.data == payload ? entry : NULL;
}

static bool restore(struct group *group, const struct boot_place *place,
                    const struct raft_entry *entry)
{
    struct partition *partition = group_partition(group, place->partition);
    const struct log_place_request request = {
        .batch = {entry->payload.block, entry->payload.data + GROUP_PAYLOAD_PREFIX, place->length},
        .index = entry->index,
        .location = {place->segment, place->position},
        .owner = &group->placing.owner};
    struct log_location planned;
    if (partition == NULL || partition->log == NULL) {
        return false;
    }
    bool is_in_log = (int64_t)load_be64(request.batch.data) < partition_log_end(partition->log);
    return (is_in_log || (placing_locate(partition, entry, UINT64_MAX, &planned) &&
                          planned.position == place->position)) &&
           log_place_restore(partition->log, &request);
}

static enum status lost(const struct group *group, uint64_t index, const char *what)
{
    log_error("replica",
              "The batch at Raft index %" PRIu64 " of %s is stored only in its partition log, "
              "where it %s. Restore the log from a backup, or empty the data directory if other "
              "nodes have replicas of its partitions.",
              index, GROUP_LABEL(group), what);
    return STATUS_CORRUPT;
}

enum status placed_boot_restore(struct group *group, const struct journal_boot *boot)
{
    size_t count;
    const struct boot_place *places = places_of(boot, &count);
    for (size_t i = 0; i < boot->count; i++) {
        const struct journal_record *record = &boot->records[i];
        if (record->kind == JOURNAL_ENTRY && record->tag == PLACED_TAG &&
            entry_with(group, record->index, record->payload.data) != NULL) {
            return lost(group, record->index, "is missing or corrupt");
        }
    }
    for (size_t i = 0; i < count && group->storage == STATUS_OK; i++) {
        const struct raft_entry *entry = places[i].payload != NULL
                                             ? entry_with(group, places[i].index, places[i].payload)
                                             : NULL;
        if (entry != NULL && !restore(group, &places[i], entry)) {
            return lost(group, entry->index, "does not follow the batches before it");
        }
    }
    for (int32_t i = 0; i < group->partition_count && group->storage == STATUS_OK; i++) {
        log_place_restored(group->partitions[i]->log);
    }
    return STATUS_OK;
}
