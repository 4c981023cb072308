/* The position of a batch follows from the unapplied entries before it, which are looked up in
 * Raft's log; small batches therefore cost nothing here. */
#include "broker/replica/bypass/placing.h"

#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "broker/replica/delay/multi_entry.h"
#include "broker/replica/group_journal.h"
#include "broker/replica/partition.h"
#include "broker/replica/replicas.h"

enum { SEARCHED_ENTRIES_MOST = 4096 };

_Static_assert(PLACED_HEAD_BYTES == GROUP_PAYLOAD_PREFIX + BATCH_HEADER_BYTES, "head");

static void written(struct log_place_owner *owner, enum status status)
{
    struct group *group = container_of(owner, struct group, placing.owner);
    group_journal_release(group, status == STATUS_OK);
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        group_fail(group, status);
    }
}

void placing_init(struct group *group)
{
    group->placing.owner.written = written;
    list_init(&group->placing.held);
}

/* Whether the entry has a whole batch for a partition's own log; the number and the header. */
static bool is_batch(const struct raft_entry *entry, int32_t *number, struct batch_header *header)
{
    struct view payload = slice_view(entry->payload);
    if (entry->kind != RAFT_ENTRY_DATA || payload.length < PLACED_HEAD_BYTES) {
        return false;
    }
    struct view batch = payload_batch(payload, LOG_RECORDS);
    *number = (int32_t)(load_be32(payload.data) & 0xffffff);
    return batch_read_header(batch, header) == STATUS_OK &&
           batch_size_bytes(header) == batch.length;
}

bool placing_locate(const struct partition *partition, const struct raft_entry *entry,
                    uint64_t most_entries, struct log_location *location)
{
    const struct group *group = partition->group;
    struct batch_header header;
    struct log_plan plan;
    int32_t number;
    assert(entry->index > group->applied_index);
    if (!log_place_plan(partition->log, &plan) ||
        raft_start_index(group->raft) > group->applied_index) {
        return false;
    }
    uint64_t after = plan.index > group->applied_index ? plan.index : group->applied_index;
    if (after >= entry->index || entry->index - after > most_entries) {
        return false;
    }
    for (uint64_t index = after + 1; index < entry->index; index++) {
        if (!is_batch(raft_entry_at(group->raft, index), &number, &header) ||
            number != partition->number || header.base_offset < partition_log_end(partition->log)) {
            continue;
        }
        if (header.base_offset != plan.offset) {
            return false;
        }
        plan.offset = batch_last_offset(&header) + 1;
        plan.location.position += batch_size_bytes(&header);
    }
    *location = plan.location;
    return is_batch(entry, &number, &header) && header.base_offset == plan.offset;
}

static bool may_place(const struct group *group)
{
    return group->machine == NULL && group->topic != NULL && group->storage == STATUS_OK &&
           !group->installing && !group->copying && group->loss == NULL &&
           group->placing.truncations == 0 &&
           group->shard->replicas->cluster->format_level >= FORMAT_LEVEL_PLACED_BATCHES;
}

/* A checkpoint releases places, so that new batches can have some. */
static void make_room(const struct shard_dir *dir)
{
    struct log_place_owner *owner = log_place_owner_to_release(dir->logs);
    struct group *oldest = owner != NULL ? container_of(owner, struct group, placing.owner) : NULL;
    if (oldest != NULL && !oldest->checkpointing) {
        group_checkpoint(oldest);
    }
}

struct slice placing_begin(struct group *group, const struct raft_entry *entry)
{
    struct slice payload = entry->payload;
    struct batch_header header;
    int32_t number;
    if (!may_place(group) || !is_batch(entry, &number, &header) ||
        payload.data[0] != PAYLOAD_BATCH) {
        return (struct slice){0};
    }
    make_room(group->dir);
    struct partition *partition = group_partition(group, number);
    struct log_place_request request = {.batch = {payload.block,
                                                  payload.data + GROUP_PAYLOAD_PREFIX,
                                                  payload.length - GROUP_PAYLOAD_PREFIX},
                                        .index = entry->index,
                                        .owner = &group->placing.owner};
    if (partition == NULL || partition->log == NULL ||
        !placing_locate(partition, entry, SEARCHED_ENTRIES_MOST, &request.location)) {
        return (struct slice){0};
    }
    partition_log_expect_readers(partition->log, raft_role(group->raft) == RAFT_LEADER);
    if (!log_place_write(partition->log, &request)) {
        return (struct slice){0};
    }
    struct block *block = block_new(PLACED_REFERENCE_BYTES);
    memcpy(block->bytes, payload.data, PLACED_HEAD_BYTES);
    store_be64(block->bytes + PLACED_HEAD_BYTES, (uint64_t)request.location.segment);
    store_be64(block->bytes + PLACED_HEAD_BYTES + 8, request.location.position);
    return slice_of(block, 0, PLACED_REFERENCE_BYTES);
}

bool placing_is_writing(const struct group *group, struct view reference, uint64_t index)
{
    assert(reference.length == PLACED_REFERENCE_BYTES);
    const struct partition *partition =
        group_partition(group, (int32_t)(load_be32(reference.data) & 0xffffff));
    assert(partition != NULL && partition->log != NULL);
    return log_place_is_writing(partition->log, index);
}

bool placing_exists(const struct group *group, uint64_t index)
{
    bool exists = group->placing.truncations > 0;
    for (int32_t i = 0; i < group->partition_count && !exists; i++) {
        const struct partition_log *log = group->partitions[i]->log;
        exists = log != NULL && log_place_exists(log, index);
    }
    return exists;
}

void placing_drop(struct group *group, uint64_t index)
{
    for (int32_t i = 0; i < group->partition_count; i++) {
        if (group->partitions[i]->log != NULL) {
            log_place_drop(group->partitions[i]->log, index);
        }
    }
}

void placing_release(struct group *group, uint64_t index)
{
    for (int32_t i = 0; i < group->partition_count; i++) {
        if (group->partitions[i]->log != NULL) {
            log_place_release(group->partitions[i]->log, index);
        }
    }
}
