/* The holds are only counted, so a holder keeps no pointer into a partition group. */
#include "broker/replica/leadership/planned_transfer.h"

#include "broker/replica/core/group.h"
#include "broker/replica/machine.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/read.h"
#include "io/clock.h"

enum { TRANSFER_MS = 1000 };

static struct planned_transfer *state_of(struct group *group)
{
    int32_t epoch = (int32_t)raft_term(group->raft);
    if (group->transfer.epoch != epoch) {
        group->transfer = (struct planned_transfer){epoch};
    }
    return &group->transfer;
}

bool planned_transfer_prepare(struct group *group)
{
    struct planned_transfer *transfer = state_of(group);
    uint64_t now_ms = clock_monotonic_ms();
    bool is_new = now_ms >= transfer->until_ms;
    bool is_held = transfer->holds > 0;
    transfer->began_ms = is_new ? now_ms : transfer->began_ms;
    transfer->until_ms = now_ms + TRANSFER_MS + (is_held ? TRANSFER_MAX_HOLD_MS : 0);
    for (int32_t i = 0; is_new && is_held && i < group->partition_count; i++) {
        partition_wake(group->partitions[i]);
    }
    return !is_held;
}

void planned_transfer_start(struct group *group, int32_t node)
{
    bool is_ready = planned_transfer_prepare(group);
    group->transfer.is_pending = !is_ready;
    group->transfer.node = node;
    if (is_ready) {
        group_step(group, &(struct raft_event){.kind = RAFT_EVENT_TRANSFER, .node = node});
    }
}

void transfer_hold(struct partition *partition)
{
    state_of(partition->group)->holds++;
}

void transfer_release(struct partition *partition, int32_t epoch)
{
    if (partition == NULL || !group_is_online(partition->group)) {
        return;
    }
    struct planned_transfer *transfer = state_of(partition->group);
    if (transfer->epoch == epoch && transfer->holds > 0 && --transfer->holds == 0 &&
        transfer->is_pending) {
        planned_transfer_start(partition->group, transfer->node);
    }
}

uint64_t transfer_planned_ms(const struct partition *partition)
{
    const struct planned_transfer *transfer = state_of(partition->group);
    return clock_monotonic_ms() < transfer->until_ms ? transfer->began_ms : 0;
}
