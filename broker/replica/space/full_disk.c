/* A dropped message is a lost one to Raft, which probes the follower again after each heartbeat. */
#include "broker/replica/space/full_disk.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peers.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/read/deletions.h"
#include "messages/errors.h"
#include "storage/space/disk_space.h"

struct voters {
    int32_t count;
    int32_t full;
    int32_t usable; /* reachable, with space */
};

/* Nodes with several directories whose replica is in a full one. */
struct full_members {
    size_t count;
    int32_t nodes[];
};

static int32_t *find_full(const struct group *group, int32_t node)
{
    for (size_t i = 0; group->full != NULL && i < group->full->count; i++) {
        if (group->full->nodes[i] == node) {
            return &group->full->nodes[i];
        }
    }
    return NULL;
}

void full_disk_note(struct group *group, const struct raft_message *message)
{
    int32_t *found = find_full(group, message->from);
    size_t count = group->full != NULL ? group->full->count : 0;
    if (found != NULL && !message->dir_full) {
        assert(count > 0);
        *found = group->full->nodes[--group->full->count];
    } else if (found == NULL && message->dir_full && count < RAFT_MEMBERS_MAX) {
        group->full =
            memory_resize(group->full, 1, sizeof *group->full + (count + 1) * sizeof(int32_t));
        group->full->nodes[count] = message->from;
        group->full->count = count + 1;
    }
}

bool full_disk_on(const struct group *group, int32_t node)
{
    const struct broker *broker = group->shard->broker;
    if (node == broker->node_id) {
        return disk_space_is_full(group->dir->data->disk_space);
    }
    const struct liveness_node *peer = liveness_find(broker->liveness, node);
    return find_full(group, node) != NULL ||
           (peer != NULL && atomic_load_explicit(&peer->is_disk_full, memory_order_relaxed));
}

static bool is_reachable(const struct group *group, int32_t node)
{
    return node == raft_id(group->raft) || peers_is_alive(group->shard->broker, node);
}

static bool has_full_member(const struct group *group)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    size_t at = 0;
    while (at < count && !full_disk_on(group, members[at].id)) {
        at++;
    }
    return at < count;
}

static struct voters count_voters(const struct group *group)
{
    struct voters voters = {0};
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        if ((members[i].flags & RAFT_VOTER) == 0) {
            continue;
        }
        voters.count++;
        if (is_reachable(group, members[i].id)) {
            *(full_disk_on(group, members[i].id) ? &voters.full : &voters.usable) += 1;
        }
    }
    assert(voters.full + voters.usable <= voters.count);
    return voters;
}

static bool has_usable_majority(const struct voters *voters)
{
    return voters->usable > voters->count / 2;
}

static void transfer_leadership(struct group *group)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        int32_t node = members[i].id;
        if (!full_disk_on(group, node) && is_reachable(group, node) &&
            group_hand_to(group, node) == KAFKA_NONE) {
            return;
        }
    }
}

static void refreshed(struct confirm *confirm, bool leads)
{
    (void)leads; /* only the followers' responses matter */
    free(confirm);
}

/* A quiesced group would never learn that its followers have space again. */
static void refresh_followers(struct group *group)
{
    if (group_is_replicated(group) && list_is_empty(&group->confirms.waiting)) {
        struct confirm *confirm = memory_new_zero(1, sizeof *confirm);
        confirm->done = refreshed;
        group_confirm(group, confirm);
    }
}

bool full_disk_rejects_produce(struct group *group, int32_t min_in_sync)
{
    assert(group->leads);
    if (!has_full_member(group)) {
        return false;
    }
    struct voters voters = count_voters(group);
    bool is_full_here = full_disk_on(group, raft_id(group->raft));
    bool has_enough = has_usable_majority(&voters) && voters.usable >= min_in_sync;
    if (!is_full_here && (has_enough || voters.full == 0)) {
        return false;
    }
    if (has_usable_majority(&voters) && is_full_here) {
        transfer_leadership(group);
    } else {
        refresh_followers(group);
    }
    return true;
}

static bool holds_user_records(const struct group *group)
{
    return group->topic != NULL && group->machine == NULL;
}

static bool deletes_records_after(const struct group *group, uint64_t index)
{
    uint64_t last = raft_last_index(group->raft);
    index = index > raft_start_index(group->raft) ? index : raft_start_index(group->raft);
    for (index++; index <= last; index++) {
        const struct raft_entry *entry = raft_entry_at(group->raft, index);
        if (entry->kind == RAFT_ENTRY_DATA && (entry->payload.data[0] == PAYLOAD_LOG_START ||
                                               entry->payload.data[0] == PAYLOAD_TIER)) {
            return true;
        }
    }
    return false;
}

bool full_disk_drops(const struct group *group, const struct raft_message *message)
{
    if (message->entry_count == 0 || !holds_user_records(group) ||
        !full_disk_on(group, message->to)) {
        return false;
    }
    assert(message->kind == RAFT_APPEND);
    struct voters voters = count_voters(group);
    return has_usable_majority(&voters) && !deletes_records_after(group, message->index);
}

bool full_disk_stops_catch_up(struct group *group, const struct install_order *order)
{
    if (!holds_user_records(group) || !full_disk_on(group, raft_id(group->raft))) {
        return false;
    }
    for (size_t i = 0; i < order->partition_count; i++) {
        const struct install_partition *wanted = &order->partitions[i];
        struct partition *partition = group_log(group, wanted->number, false);
        if (partition != NULL && partition->log != NULL && !partition->damaged) {
            int64_t end = partition_log_end(partition->log);
            deletions_note_unknown(partition, wanted->log_start);
            enum status status = partition_log_delete_records(
                partition->log, wanted->log_start < end ? wanted->log_start : end);
            assert(status == STATUS_OK);
            (void)status;
        }
    }
    return true;
}
