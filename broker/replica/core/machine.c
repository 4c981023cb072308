/* The operations of machine.h that no other part of a replica has, mostly for the metadata log. */
#include "base/min_max.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/machine.h"
#include "broker/replica/startup.h"

void *group_machine_state(const struct group *group, const struct group_machine *machine)
{
    return group->machine == machine ? group->machine_state : NULL;
}

struct partition_log *partition_log_of(const struct partition *partition)
{
    return partition->log;
}

void partition_prefetch_begin(const struct partition *partition, struct log_prefetch *prefetch,
                              void (*loaded)(struct log_prefetch *prefetch))
{
    log_prefetch_begin(prefetch, partition->group->dir->logs, loaded);
}

const struct raft *group_raft(const struct group *group)
{
    return group->raft;
}

struct writer_queue replicas_metadata_writer(const struct replicas *replicas)
{
    const struct shard_dir *dir = &replicas->dirs[METADATA_DIR];
    return (struct writer_queue){dir->writer, dir->logs};
}

void metadata_group_open(struct shard *shard, struct group_start *start, struct group **group)
{
    start->id = METADATA_GROUP_ID;
    start->dir = &shard->replicas->dirs[METADATA_DIR];
    start->boot = start->is_discarded ? NULL : boot_find(start->dir->data->boot, start->id);
    start->existed = true; /* until group_loss_none */
    group_open(shard, start, group);
}

bool metadata_group_is_current(const struct group *group)
{
    uint64_t index = group->shard->replicas->current_metadata_index;
    return index > 0 && group->applied_index + 1 >= index;
}

/* Until a leader has sent its last index, an empty log says nothing about the metadata. */
bool metadata_group_has_caught_up(const struct group *group, uint64_t opened_index)
{
    uint64_t last = raft_last_index(group->raft);
    uint64_t wanted = last < opened_index ? last : opened_index;
    bool is_told = group->recovery.catch_up_to != UINT64_MAX;
    if (is_told ? group->applied_index < group->recovery.catch_up_to : opened_index == 0) {
        return false;
    }
    return raft_leader(group->raft) != RAFT_NO_NODE && group->applied_index >= wanted &&
           metadata_group_is_current(group);
}

struct metadata_position metadata_group_position(const struct group *group)
{
    const struct broker *broker = group->shard->broker;
    uint64_t stored = min_u64(group->applied_index, raft_durable_index(group->raft));
    struct metadata_position position = {
        max_u64(raft_commit_index(group->raft), group->shard->replicas->lag.leader_commit), stored,
        stored};
    if (claims_is_held(&group->claims, CLAIM_CATCH_UP)) {
        position.work = (uint64_t)replica_end(group->partitions[0], READ_UNCOMMITTED);
    }
    for (int i = 0; i < broker->shard_count; i++) {
        position.round_steps += atomic_load(&broker->shards[i].replicas->lag.round_steps);
    }
    return position;
}

void metadata_group_note_progress(const struct group *group, bool has_advanced, bool is_current)
{
    struct metadata_lag *lag = &group->shard->replicas->lag;
    atomic_fetch_add(&lag->advances, has_advanced);
    atomic_fetch_add(&lag->catch_ups, is_current);
}

void partition_pass_epoch(struct partition *partition, int32_t epoch)
{
    if (epoch > partition_epoch(partition) && (uint32_t)epoch < RAFT_MIN_TERM_MAX) {
        group_skip_to_term(partition->group, (uint64_t)epoch);
    }
}

bool metadata_group_reset(struct group *group)
{
    bool is_due = repair_action_of(group) != REPAIR_WAIT && group->io_pending == 0;
    if (is_due) {
        repair_reset(group);
    }
    return is_due;
}
