/* The steps of an ordered share partition's handover. */
#include "features/queues/handover.h"

#include "features/queues/leader.h"
#include "features/queues/shard_state.h"
#include "broker/replica/read.h"

/* ElectLeaders waits 5 s, and a controlled shutdown has 700 ms for all transfers. */
enum { DRAIN_MS = 3000, STOP_DRAIN_MS = 200, STOP_MAX_HOLD_MS = 400, POLL_MS = 50 };

bool share_handover_has_begun(const struct share_leader *leader, const struct partition *partition)
{
    return share_partition_is_ordered(&leader->machine) && transfer_planned_ms(partition) != 0;
}

void share_handover_hold(struct share_leader *leader, struct partition *partition)
{
    if (!leader->holds_leadership && share_partition_is_ordered(&leader->machine)) {
        leader->holds_leadership = true;
        transfer_hold(partition);
    }
}

void share_handover_release(struct share_leader *leader)
{
    struct shard *shard = leader->shard;
    if (leader->holds_leadership && !shard->share->is_stopped) {
        leader->holds_leadership = false;
        transfer_release(
            replicas_partition(shard->replicas, leader->partition_group, leader->partition),
            leader->leader_epoch);
    }
}

/* It polls during a transfer, because neither its failure nor a shutdown wakes the task. */
uint64_t share_handover_run(struct share_leader *leader, struct partition *partition,
                            uint64_t now_ms)
{
    struct share_partition *machine = &leader->machine;
    bool has_begun = share_handover_has_begun(leader, partition);
    if (has_begun && leader->holds_leadership && !machine->stores_locks) {
        share_partition_store_locks(machine);
    }
    bool is_stopping = atomic_load(&leader->shard->broker->stopping);
    uint64_t began_ms = has_begun ? transfer_planned_ms(partition) : now_ms;
    bool is_drained =
        machine->locked_count == 0 || now_ms >= began_ms + (is_stopping ? STOP_DRAIN_MS : DRAIN_MS);
    if ((is_drained && machine->version == machine->durable_version) ||
        now_ms >= began_ms + (is_stopping ? STOP_MAX_HOLD_MS : TRANSFER_MAX_HOLD_MS) ||
        !share_partition_is_ordered(machine)) {
        share_handover_release(leader);
    }
    return has_begun ? now_ms + POLL_MS : UINT64_MAX;
}
