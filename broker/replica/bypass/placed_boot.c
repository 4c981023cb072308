/* The journal may also hold references of entries that Raft discards, whose bytes have been
 * overwritten. So a bad reference is an error only once Raft has taken its entry. */
#include "broker/replica/bypass/placed_boot.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/bypass/placing.h"
#include "broker/replica/bypass/run_record.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/recovery/boot.h"
#include "io/file_whole.h"
#include "storage/log_epochs.h"

struct boot_place {
    uint64_t index;
    struct run_reference reference;
    enum log_place_state state;
    const uint8_t *payload; /* of its record, once the batch is read; null: it is lost */
};

static bool is_reference(const struct journal_record *record)
{
    return record->kind == JOURNAL_ENTRY && record->tag != RUN_TAG_WHOLE;
}

static enum status read_batch(struct group *group, struct journal_record *record,
                              struct boot_place *place)
{
    const struct log_identity identity = topic_log_identity(
        &(struct partition){.group = group, .number = place->reference.partition});
    struct slice payload;
    place->state = record->tag == RUN_TAG_HEADERLESS ? LOG_PLACE_HEADERLESS
                   : record->tag == RUN_TAG_UNSEALED ? LOG_PLACE_UNSYNCED
                                                     : LOG_PLACE_DURABLE;
    enum status status = run_reference_read(record, &identity, &payload);
    if (status == STATUS_OK) {
        block_unref(record->payload.block);
        record->payload = payload;
        record->tag = RUN_TAG_WHOLE;
        place->payload = payload.data;
    }
    return status;
}

/* A segment is deleted only after a checkpoint has covered its places. The mark that says so may
 * have been lost with the power, and then only that checkpoint knew it. */
static enum status skip_deleted(struct group *group, struct journal_boot *boot)
{
    int32_t listed = -1; /* the partition whose first segment is known */
    int64_t first = -1;
    uint64_t covered = 0;
    for (size_t i = 0; i < boot->count; i++) {
        const struct journal_record *record = &boot->records[i];
        struct run_reference reference;
        if (!is_reference(record) || !run_reference_load(record, &reference)) {
            continue;
        }
        if (reference.partition != listed) {
            listed = reference.partition;
            const struct log_identity identity =
                topic_log_identity(&(struct partition){.group = group, .number = listed});
            enum status status = log_first_segment(&identity, &first);
            if (status != STATUS_OK) {
                return status;
            }
        }
        covered = reference.location.segment < first ? record->index : covered;
    }
    if (covered > 0) {
        log_warn("replica",
                 "The journal of %s refers to a deleted segment. Its entries up to Raft index "
                 "%" PRIu64 " are taken from the logs.",
                 GROUP_LABEL(group), covered);
        boot_raise_mark(boot, covered);
    }
    return STATUS_OK;
}

enum status placed_boot_read(struct group *group, struct journal_boot *boot,
                             uint64_t checkpoint_index)
{
    if (boot != NULL && boot->mark > 0 && checkpoint_index == 0 && group->members.count == 0 &&
        skip_deleted(group, boot) != STATUS_OK) {
        return STATUS_IO;
    }
    for (size_t i = 0; boot != NULL && i < boot->count; i++) {
        struct journal_record *record = &boot->records[i];
        struct boot_place place = {.index = record->index};
        if (!is_reference(record) || record->index <= checkpoint_index ||
            !run_reference_load(record, &place.reference)) {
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

/* A sole replica that has lost its checkpoint or journal cannot tell which batches are committed,
 * and no other node can have replaced them. */
void placed_boot_keep(const struct group *group, const struct journal_boot *boot, int32_t partition,
                      struct log_recovery *recovery)
{
    size_t count;
    const struct boot_place *places = places_of(boot, &count);
    assert(recovery->placed_bytes == 0);
    /* A new journal has a vote before the checkpoint that covers the records of the lost one. */
    bool lacks_records =
        group->dir->data->has_lost_journal && count == 0 && recovery->journal_epochs->count == 0;
    recovery->is_only_copy =
        group->members.count == 0 &&
        (recovery->next_offset < 0 || boot == NULL || boot->damaged || lacks_records);
    for (size_t i = 0; i < count; i++) {
        const struct run_reference *reference = &places[i].reference;
        int64_t segment = reference->location.segment;
        uint64_t end = reference->location.position + reference->length;
        if (reference->partition == partition &&
            (segment > recovery->placed_segment ||
             (segment == recovery->placed_segment && end > recovery->placed_bytes))) {
            recovery->placed_segment = segment;
            recovery->placed_bytes = end;
        }
    }
}

static enum status restore(struct group *group, const struct boot_place *place,
                           const struct raft_entry *entry)
{
    const struct run_reference *reference = &place->reference;
    struct partition *partition = group_partition(group, reference->partition);
    const struct log_place_request request = {.batch = {entry->payload.block,
                                                        entry->payload.data + GROUP_PAYLOAD_PREFIX,
                                                        reference->length},
                                              .index = entry->index,
                                              .location = reference->location};
    struct log_location planned;
    if (partition == NULL || partition->log == NULL) {
        return STATUS_CORRUPT;
    }
    bool is_in_log = (int64_t)load_be64(request.batch.data) < partition_log_end(partition->log);
    bool fits = is_in_log || (placing_locate(partition, entry, UINT64_MAX, &planned) &&
                              planned.position == reference->location.position);
    return fits ? log_place_restore(partition->log, &request, place->state) : STATUS_CORRUPT;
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

static bool is_unresolved(const struct journal_record *record, const struct raft *raft)
{
    return is_reference(record) &&
           placing_entry_with(raft, record->index, record->payload.data) != NULL;
}

/* A group's writes complete in order, so no entry after a torn one was acknowledged either. */
static enum status truncate_torn(struct group *group, const struct journal_boot *boot)
{
    for (size_t i = 0; i < boot->count; i++) {
        const struct journal_record *record = &boot->records[i];
        if (!is_unresolved(record, group->raft)) {
            continue;
        }
        if (record->tag != RUN_TAG_UNSEALED) {
            return lost(group, record->index, "is missing or corrupt");
        }
        log_warn("replica",
                 "Truncated a torn write of %s at Raft index %" PRIu64 ". This is normal after a "
                 "crash.",
                 GROUP_LABEL(group), record->index);
        raft_restore_truncate(group->raft, record->index);
        group->placing.truncated_from = record->index;
    }
    return STATUS_OK;
}

enum status placed_boot_restore(struct group *group, const struct journal_boot *boot, bool has_logs)
{
    size_t count;
    const struct boot_place *places = places_of(boot, &count);
    enum status status = truncate_torn(group, boot);
    if (!has_logs) {
        return status;
    }
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        const struct raft_entry *entry =
            placing_entry_with(group->raft, places[i].index, places[i].payload);
        status = entry != NULL ? restore(group, &places[i], entry) : STATUS_OK;
        if (status == STATUS_CORRUPT) {
            return lost(group, places[i].index, "does not follow the batches before it");
        }
    }
    for (int32_t i = 0; i < group->partition_count && status == STATUS_OK; i++) {
        status = log_place_restored(group->partitions[i]->log);
    }
    return status;
}

static int by_index(const void *index, const void *place)
{
    uint64_t wanted = *(const uint64_t *)index;
    uint64_t found = ((const struct boot_place *)place)->index;
    return (wanted > found) - (wanted < found);
}

bool placed_boot_reference(const struct journal_boot *boot, const struct journal_record *entry,
                           uint8_t *reference)
{
    size_t count;
    const struct boot_place *places = places_of(boot, &count);
    const struct boot_place *place =
        places != NULL ? bsearch(&entry->index, places, count, sizeof *places, by_index) : NULL;
    if (place == NULL || place->payload != entry->payload.data) {
        return false;
    }
    run_reference_store(&place->reference, reference);
    return true;
}

void placed_boot_settle(struct group *group, const struct journal_boot *boot)
{
    size_t count;
    const struct boot_place *places = places_of(boot, &count);
    assert(group->placing.truncations == 0);
    if (!group_is_online(group)) {
        return;
    }
    if (count > 0) {
        placing_hold(group);
    }
    if (group->placing.truncated_from > 0) {
        group_journal_truncate_places(group, group->placing.truncated_from);
    }
    if (count > 0 && places[count - 1].state == LOG_PLACE_UNSYNCED) {
        group_journal_seal(group);
    }
}

struct search {
    const struct journal_record *record;
    struct log_identity identity;
    enum status status; /* STATUS_CORRUPT until a log has the batch or cannot be read */
};

static bool search_in(void *context, const char *name, bool is_directory)
{
    struct search *search = context;
    char suffix[sizeof "-2147483647"];
    char topic[FILE_PATH_MAX];
    const char *dash = strrchr(name, '-');
    snprintf(suffix, sizeof suffix, "-%d", search->identity.partition);
    if (is_directory && dash != NULL && strcmp(dash, suffix) == 0) {
        struct log_identity identity = search->identity;
        struct slice payload = {0};
        snprintf(topic, sizeof topic, "%.*s", (int)(dash - name), name);
        identity.topic = topic;
        search->status = run_reference_read(search->record, &identity, &payload);
        block_unref(payload.block);
    }
    return search->status == STATUS_CORRUPT;
}

enum status placed_boot_find_torn(const struct journal_boot *boot, const struct raft *raft,
                                  const char *data_path, uint64_t *index)
{
    *index = 0;
    for (size_t i = 0; i < boot->count; i++) {
        const struct journal_record *record = &boot->records[i];
        struct run_reference reference;
        if (record->tag != RUN_TAG_UNSEALED || !is_unresolved(record, raft) ||
            !run_reference_load(record, &reference)) {
            continue;
        }
        struct search search = {
            record, {.data_path = data_path, .partition = reference.partition}, STATUS_CORRUPT};
        enum status status = file_list(data_path, search_in, &search);
        status = status == STATUS_OK ? search.status : status;
        if (status != STATUS_OK) {
            *index = record->index;
            return status == STATUS_CORRUPT ? STATUS_OK : status;
        }
    }
    return STATUS_OK;
}
