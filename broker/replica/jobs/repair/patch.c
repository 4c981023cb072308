/* A pass names its group by id and looks it up at each step, because it may close meanwhile. */
#include "broker/replica/jobs/repair/patch.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/jobs/repair/peer_read.h"
#include "messages/errors.h"
#include "protocol/records.h"
#include "storage/verify/log_repair.h"

/* A range is held in memory until all of it has arrived. A larger one counts as a misfit. */
enum { MAX_RANGE_BYTES = 128 * 1024 * 1024, READ_BYTES = 1024 * 1024 };

struct patch {
    struct peer_read read;
    struct patch **handle; /* null after patch_cancel */
    int32_t partition;     /* its place in the group */
    enum log_role role;
    struct log_corruption range;
    uint32_t member; /* the next one to ask */
    struct buffer batches;
    struct claims *claims; /* of the partition group, whose closing cancels the patch */
    bool is_writing;       /* holds CLAIM_REPAIR, unless it is cancelled */
    bool is_misfit;        /* of this range */
    struct patch_result result;
    void (*done)(void *context, struct patch_result result);
    void *context;
};

static struct group *group_of(const struct patch *patch)
{
    return replicas_group(patch->read.shard->replicas, patch->read.group);
}

static void free_patch(struct patch *patch)
{
    assert(!patch->is_writing);
    buffer_free(&patch->batches);
    free(patch);
}

static bool find_next_range(struct patch *patch, struct group *group)
{
    while (patch->partition < group->partition_count) {
        int32_t number = group->partitions[patch->partition]->number | (int32_t)patch->role << 24;
        const struct partition *partition = group_log(group, number, false);
        if (partition != NULL && partition->log != NULL &&
            log_find_corruption(partition->log, patch->range.next_offset, &patch->range)) {
            patch->read.log = number;
            return true;
        }
        patch->range.next_offset = 0;
        patch->role = (patch->role + 1) % (LOG_TIERS + 1);
        patch->partition += patch->role == LOG_RECORDS ? 1 : 0;
    }
    return false;
}

static void read_from(struct patch *patch, int64_t offset)
{
    assert(patch->batches.length <= patch->range.length_bytes);
    uint64_t missing = patch->range.length_bytes - patch->batches.length;
    patch->read.offset = offset;
    patch->read.max_bytes = missing < READ_BYTES ? (int32_t)missing + 1 : READ_BYTES;
    peer_read_start(&patch->read);
}

static bool ask_next_member(struct patch *patch, struct group *group)
{
    const struct broker *broker = group->shard->broker;
    const struct partition *partition = group_log(group, patch->read.log, false);
    while (partition != NULL && partition->log != NULL && patch->member < group->members.count) {
        int32_t node = group->members.items[patch->member++].id;
        if (node != broker->node_id && peers_is_alive(broker, node)) {
            int64_t start = partition_log_start(partition->log);
            patch->read.node = node;
            patch->batches.length = 0;
            read_from(patch, patch->range.offset > start ? patch->range.offset : start);
            return true;
        }
    }
    return false;
}

static void advance(struct patch *patch)
{
    assert(patch->handle != NULL && *patch->handle == patch);
    assert(!patch->is_writing);
    struct group *group = group_of(patch);
    while (group != NULL && group_is_online(group)) {
        if (ask_next_member(patch, group)) {
            return;
        }
        patch->result.has_misfit = patch->result.has_misfit || patch->is_misfit;
        if (!find_next_range(patch, group)) {
            break;
        }
        patch->is_misfit = patch->range.length_bytes > MAX_RANGE_BYTES;
        patch->member = patch->is_misfit ? UINT32_MAX : 0;
    }
    *patch->handle = NULL;
    patch->done(patch->context, patch->result);
    free_patch(patch);
}

static void written(void *context, enum status status)
{
    struct patch *patch = context;
    patch->is_writing = false;
    if (patch->handle == NULL) {
        free_patch(patch);
        return;
    }
    claims_release(patch->claims, CLAIM_REPAIR);
    patch->result.has_repaired = patch->result.has_repaired || status == STATUS_OK;
    patch->is_misfit = false;
    patch->member = UINT32_MAX;
    advance(patch);
}

static void write_range(struct patch *patch)
{
    assert(!patch->is_writing);
    struct group *group = group_of(patch);
    struct partition *partition = group == NULL ? NULL : group_log(group, patch->read.log, false);
    enum status status = STATUS_NOT_FOUND;
    if (partition != NULL && partition->log != NULL &&
        !claims_must_wait(patch->claims, CLAIM_REPAIR)) {
        status =
            log_repair(partition->log, &patch->range, buffer_view(&patch->batches), written, patch);
    }
    patch->is_writing = status == STATUS_OK;
    patch->is_misfit = patch->is_misfit || status == STATUS_INVALID;
    if (patch->is_writing) {
        claims_take(patch->claims, CLAIM_REPAIR);
    } else {
        advance(patch);
    }
}

static void batches_read(struct peer_read *read, int16_t error, struct view batches)
{
    struct patch *patch = container_of(read, struct patch, read);
    int64_t offset = read->offset;
    struct view batch;
    struct batch_header header;
    while (error == KAFKA_NONE && offset < patch->range.next_offset &&
           batch_next(&batches, &batch, &header) == STATUS_OK &&
           batch_last_offset(&header) >= offset && batch_last_offset(&header) < INT64_MAX) {
        if (header.base_offset < patch->range.next_offset) {
            buffer_append(&patch->batches, batch.data, batch.length);
        }
        offset = batch_last_offset(&header) + 1;
    }
    if (offset == read->offset) {
        patch->is_misfit = patch->is_misfit || error == KAFKA_OFFSET_OUT_OF_RANGE;
        advance(patch);
    } else if (offset < patch->range.next_offset &&
               patch->batches.length <= patch->range.length_bytes) {
        read_from(patch, offset);
    } else {
        write_range(patch);
    }
}

void patch_start(struct group *group, struct patch **handle,
                 void (*done)(void *context, struct patch_result result), void *context)
{
    assert(*handle == NULL && done != NULL);
    struct patch *patch = memory_new_zero(1, sizeof *patch);
    patch->read =
        (struct peer_read){.shard = group->shard, .group = group->id, .done = batches_read};
    patch->handle = handle;
    patch->claims = &group->claims;
    patch->member = UINT32_MAX;
    patch->done = done;
    patch->context = context;
    *handle = patch;
    advance(patch);
}

void patch_cancel(struct patch *patch)
{
    assert(*patch->handle == patch);
    peer_read_cancel(&patch->read);
    *patch->handle = NULL;
    patch->handle = NULL;
    if (patch->is_writing) {
        claims_release(patch->claims, CLAIM_REPAIR);
    } else {
        free_patch(patch);
    }
}
