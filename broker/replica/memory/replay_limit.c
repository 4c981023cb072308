/* The limit on entries above the checkpoints. Checkpoints start at half of it, so appends wait only
 * if the disk does not keep up. */
#include "broker/replica/memory/replay_limit.h"

#include <assert.h>

#include "broker/replica/core/shard_replicas.h"
#include "storage/space/disk_space.h"

/* Recovery has a journal record, a Raft slot and a log tail slot for each entry, and the log tail
 * copies small batches. */
enum { ENTRY_BYTES = 256, COPIED_BELOW_BYTES = 8 * 1024 };

static void checkpoint_if_near(struct group *group)
{
    struct replicas *replicas = group->shard->replicas;
    if (replay_limit_is_near(group->dir) && !replicas->is_closing) {
        shard_defer(group->shard, &replicas->shorten_replay);
    }
}

void replay_limit_add(struct group *group, size_t payload_bytes)
{
    int64_t copies = payload_bytes < COPIED_BELOW_BYTES ? 2 : 1;
    int64_t bytes = ENTRY_BYTES + copies * (int64_t)payload_bytes;
    group->replay_bytes += bytes;
    memory_usage_add(&group->dir->replay, bytes);
    checkpoint_if_near(group);
}

int64_t replay_limit_cover(struct group *group)
{
    int64_t bytes = group->replay_bytes;
    group->replay_bytes = 0;
    group->dir->covered_bytes += bytes;
    return bytes;
}

void replay_limit_release(struct group *group, int64_t bytes)
{
    assert(group->dir->covered_bytes >= bytes);
    bool was_reached = replay_limit_is_reached(group->dir);
    group->dir->covered_bytes -= bytes;
    memory_usage_add(&group->dir->replay, -bytes);
    checkpoint_if_near(group);
    if (was_reached) {
        admission_wake(group->shard->replicas);
    }
}

void replay_limit_forget(struct group *group)
{
    memory_usage_add(&group->dir->replay, -group->replay_bytes);
    group->replay_bytes = 0;
}

bool replay_limit_is_near(const struct shard_dir *dir)
{
    return memory_usage_exceeds(&dir->replay, 0.5) && dir->covered_bytes < dir->replay.bytes / 4;
}

/* On a full disk the checkpoints may wait for an entry that deletes records. */
bool replay_limit_is_reached(const struct shard_dir *dir)
{
    return dir->covered_bytes > 0 && memory_usage_exceeds(&dir->replay, 1) && !dir->is_detached &&
           !disk_space_is_full(dir->data->disk_space);
}
