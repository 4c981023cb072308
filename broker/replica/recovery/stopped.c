/* Restores a Raft log as the opening of a replica does, and splits its entries by partition log. */
#include "broker/replica/stopped.h"

#include <assert.h>

#include "base/bytes.h"
#include "broker/replica/bypass/placing.h"
#include "broker/replica/bypass/run_record.h"
#include "broker/replica/delay/multi_entry.h"
#include "protocol/records.h"

_Static_assert(STOPPED_INTAKE == (int)LOG_INTAKE && STOPPED_SCHEDULE == (int)LOG_SCHEDULE &&
                   STOPPED_TIERS == (int)LOG_TIERS,
               "the same roles");

enum { ROLE_SHIFT = 24, RESTORE_HEAD_BYTES = 9 };

static bool is_reference(const struct journal_record *record)
{
    return record->kind == JOURNAL_ENTRY && record->tag != RUN_TAG_WHOLE;
}

/* A reference whose batch is not there stays: Raft may discard its entry. */
static enum status read_placed(struct journal_boot *part, struct log_identity identity,
                               uint64_t checkpoint_index)
{
    for (size_t i = 0; i < part->count; i++) {
        struct journal_record *record = &part->records[i];
        struct run_reference reference;
        struct slice payload;
        if (!is_reference(record) || record->index <= checkpoint_index ||
            !run_reference_load(record, &reference)) {
            continue;
        }
        identity.partition = reference.partition;
        enum status status = run_reference_read(record, &identity, &payload);
        if (status == STATUS_OK) {
            block_unref(record->payload.block);
            record->payload = payload;
            record->tag = RUN_TAG_WHOLE;
        } else if (status != STATUS_CORRUPT) {
            return status;
        }
    }
    return STATUS_OK;
}

static enum status truncate_torn(const struct journal_boot *part, struct raft *raft)
{
    for (size_t i = 0; i < part->count; i++) {
        const struct journal_record *record = &part->records[i];
        if (!is_reference(record) ||
            placing_entry_with(raft, record->index, record->payload.data) == NULL) {
            continue;
        }
        if (record->tag != RUN_TAG_UNSEALED) {
            return STATUS_CORRUPT;
        }
        raft_restore_truncate(raft, record->index);
    }
    return STATUS_OK;
}

static enum status read_checkpoint(const struct log_dir *dir, const struct journal_boot *part,
                                   uint64_t group, struct checkpoint *checkpoint)
{
    enum status status = checkpoint_store_read(log_dir_checkpoints(dir), group, checkpoint);
    if (status == STATUS_OK) {
        return part != NULL && part->mark > checkpoint->index ? STATUS_CORRUPT : STATUS_OK;
    }
    *checkpoint = (struct checkpoint){.group = group};
    if (status == STATUS_NOT_FOUND) {
        return boot_lacks_entries(part) ? STATUS_CORRUPT : STATUS_OK;
    }
    return status == STATUS_CORRUPT && boot_is_whole(part) ? STATUS_OK : status;
}

enum status stopped_replica_open(const struct log_dir *dir, const struct boot *boot, uint64_t group,
                                 const char *topic, struct stopped_replica *replica)
{
    struct journal_boot *part = boot_find(boot, group);
    const char *groups_path = log_dir_groups_path(dir);
    *replica = (struct stopped_replica){.has_journal = part != NULL};
    enum status status = part != NULL ? boot_read_kept(part, groups_path) : STATUS_OK;
    if (status == STATUS_OK && (part != NULL ? part->damaged : boot->all_damaged)) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK) {
        status = read_checkpoint(dir, part, group, &replica->checkpoint);
    }
    if (status != STATUS_OK) {
        return status;
    }
    const struct raft_member self = {.id = log_dir_identity(dir)->node_id, .flags = RAFT_VOTER};
    struct raft_config config = {
        .id = self.id, .voted_for = RAFT_NO_NODE, .members = &self, .member_count = 1};
    cached_boot_merge(part, replica->checkpoint.index);
    boot_start_window(part, &replica->checkpoint, &config);
    replica->raft = raft_create(&config);
    replica->is_recovering = log_dir_is_incomplete(dir);
    if (part == NULL) {
        return STATUS_OK;
    }
    replica->is_recovering = part->loss != BOOT_NOTHING_LOST;
    status = read_placed(part, (struct log_identity){log_dir_path(dir), topic}, config.start_index);
    status = status == STATUS_OK ? boot_restore(part, replica->raft) : status;
    return status == STATUS_OK ? truncate_torn(part, replica->raft) : status;
}

void stopped_replica_close(struct stopped_replica *replica)
{
    if (replica->raft != NULL) {
        raft_free(replica->raft);
    }
    checkpoint_free(&replica->checkpoint);
    *replica = (struct stopped_replica){0};
}

static enum status apply(struct stopped_log *log, enum payload_kind kind, struct view body)
{
    if (kind == PAYLOAD_LOG_START) {
        if (body.length != sizeof(uint64_t)) {
            return STATUS_CORRUPT;
        }
        int64_t offset = (int64_t)load_be64(body.data);
        log->start_offset = offset > log->start_offset ? offset : log->start_offset;
        return STATUS_OK;
    }
    struct view batch;
    struct batch_header header;
    enum status status;
    log->has_gaps |= kind == PAYLOAD_GAP_BATCH;
    while ((status = batch_next(&body, &batch, &header)) == STATUS_OK) {
        if (header.base_offset >= log->synced_offset) {
            buffer_append(&log->batches, batch.data, batch.length);
        }
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : STATUS_CORRUPT;
}

static enum status apply_entry(struct stopped_log *log, enum log_role role, enum payload_kind kind,
                               struct view body)
{
    struct multi_change change;
    enum status status = STATUS_OK;
    switch (kind) {
    case PAYLOAD_BATCH:
    case PAYLOAD_GAP_BATCH:
    case PAYLOAD_LOG_START:
        return role == LOG_RECORDS ? apply(log, kind, body) : STATUS_OK;
    case PAYLOAD_LOST_TAIL:
    case PAYLOAD_MOVE_EPOCH:
        return STATUS_OK;
    case PAYLOAD_TIER:
        return role == LOG_TIERS ? apply(log, PAYLOAD_BATCH, body) : STATUS_OK;
    case PAYLOAD_MULTI:
        while (status == STATUS_OK && (status = multi_entry_next(&body, &change)) == STATUS_OK) {
            status = change.role == role ? apply(log, change.kind, change.body) : STATUS_OK;
        }
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    case PAYLOAD_RESTORE:
        if (body.length < RESTORE_HEAD_BYTES) {
            return STATUS_CORRUPT;
        }
        if (body.data[0] != role) {
            return STATUS_OK;
        }
        status = apply(log, PAYLOAD_LOG_START, view_slice(body, 1, sizeof(uint64_t)));
        body = view_slice(body, RESTORE_HEAD_BYTES, body.length - RESTORE_HEAD_BYTES);
        return status == STATUS_OK ? apply(log, PAYLOAD_GAP_BATCH, body) : status;
    }
    return STATUS_CORRUPT;
}

enum status stopped_replica_log(const struct stopped_replica *replica, struct uuid topic_id,
                                int32_t partition, enum stopped_role role, struct stopped_log *log)
{
    assert(replica->raft != NULL && log_role_of(partition) == LOG_RECORDS);
    const struct checkpoint_partition *synced =
        checkpoint_find(&replica->checkpoint, topic_id, partition | (int32_t)role << ROLE_SHIFT);
    *log = (struct stopped_log){0};
    if (synced != NULL) {
        *log = (struct stopped_log){synced->log_start, synced->next_offset};
    }
    enum status status = STATUS_OK;
    uint64_t last = raft_last_index(replica->raft);
    for (uint64_t index = replica->checkpoint.index + 1; index <= last && status == STATUS_OK;
         index++) {
        const struct raft_entry *entry = raft_entry_at(replica->raft, index);
        const struct view payload = slice_view(entry->payload);
        if (entry->kind != RAFT_ENTRY_DATA) {
            continue;
        }
        if (payload.length <= GROUP_PAYLOAD_PREFIX) {
            return STATUS_CORRUPT;
        }
        if (log_owner_of((int32_t)load_be32(payload.data)) == partition) {
            status = apply_entry(
                log, (enum log_role)role, (enum payload_kind)payload.data[0],
                view_slice(payload, GROUP_PAYLOAD_PREFIX, payload.length - GROUP_PAYLOAD_PREFIX));
        }
    }
    return status;
}

const char *stopped_role_folder(enum stopped_role role)
{
    return delay_log_name((int32_t)role << ROLE_SHIFT);
}
