/* Closes a replica, and frees it when its last I/O has ended. */

#include <assert.h>
#include <stdlib.h>

#include "broker/metadata/topic_image.h"
#include "broker/replica/caching/write_cache.h"
#include "broker/replica/core/group.h"
#include "broker/replica/core/group_window.h"
#include "broker/replica/core/linger.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/memory/replay_limit.h"
#include "broker/replica/reassignment/group_removal.h"
#include "broker/replica/reassignment/install.h"
#include "broker/replica/recovery/boot.h"
#include "io/problems.h"

static void group_free(struct group *group)
{
    assert(group->io_pending == 0);
    raft_free(group->raft);
    boot_release(group->offline.boot);
    for (int32_t i = 0; i < group->partition_count; i++) {
        partition_free(group->partitions[i]);
    }
    free(group->partitions);
    topic_image_unref(group->topic);
    free(group->topic_name);
    free(group->members.items);
    free(group->full);
    write_cache_free(group);
    buffer_free(&group->lost_tail.event);
    free(group);
}

void group_io_begin(struct group *group)
{
    group->io_pending++;
}

void group_io_done(struct group *group)
{
    assert(group->io_pending > 0);
    if (--group->io_pending == 0 && group_is_closed(group)) {
        group_free(group);
    }
}

void group_close(struct group *group, bool deleted)
{
    assert(!group_is_closed(group));
    group_started(group);
    group_stop_leading(group, RAFT_WITHDRAWN);
    group_move_end(group);
    unassigned_end(group);
    dir_move_group_closed(group);
    group_loss_end(group);
    offline_end(group);
    repair_end(group);
    divergence_end(group);
    problems_release(group);
    group_keep_time(group, false);
    install_cancel(group);
    if (group->machine != NULL) {
        group->machine->close(group);
        group->machine_state = NULL;
    }
    group_set_closed(group);
    elections_leave(group);
    linger_leave(group);
    group_io_begin(group); /* the logs' callbacks must not free the group meanwhile */
    write_cache_drain(group);
    placing_close(group);
    install_end_pause(group);
    proposals_fail(group, STATUS_CLOSED);
    confirms_end(group);
    admission_count(group);
    group_window_end(group);
    replay_limit_forget(group);
    replicas_drop_group(group->shard->replicas, group);
    if (deleted) {
        group_removal_begin(group);
    }
    for (int32_t i = 0; i < group->partition_count && !deleted; i++) {
        partition_end(group->partitions[i]);
    }
    group_io_done(group);
}
