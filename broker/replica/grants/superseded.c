/* The replica is opened first, because its latest records may be only in the journal. */
#include "broker/replica/grants/superseded.h"

#include "base/log.h"
#include "broker/replica/divergence/aside.h"
#include "broker/replica/core/partition.h"

static void failed(struct group *group, enum status status)
{
    log_error("replica",
              "Cannot move the diverged replica of %s aside: %s. Remove old copies from "
              "%s/diverged, and restart this broker.",
              GROUP_LABEL(group), status_text(status), group->dir->data->path);
}

/* Without a checkpoint, the Raft log is empty and the partition logs are not. */
static bool may_have_records(const struct group *group)
{
    bool has_records =
        raft_last_index(group->raft) > 0 || group_is_offline_for(group, OFFLINE_CORRUPT);
    for (int32_t i = 0; i < group->partition_count && !has_records; i++) {
        const struct partition_log *log = group->partitions[i]->log;
        has_records = log != NULL && partition_log_end(log) > 0;
    }
    return has_records;
}

/* Such a replica waits until it opens, because a move would lose what is only in the journal. The
 * operator gives up a directory by removing it from log.dirs. A replica whose path belongs to
 * another topic (STATUS_BUSY) may never open, so it waits only if the journal knows it. */
static bool may_have_unread_records(const struct group *group)
{
    if (group->dir->is_detached) {
        return group->dir->data->is_listed;
    }
    return group_is_offline_for(group, OFFLINE_UNREADABLE) &&
           (group_failure(group) != STATUS_BUSY || group->offline.boot != NULL);
}

bool superseded_keep(struct group *group)
{
    const struct raft_grant grant = grants_latest(group);
    bool has_entry = raft_log_unclean_term(group->raft, UINT64_MAX) >= grant.unclean_term;
    if (!has_entry && may_have_unread_records(group)) {
        return true;
    }
    if (!may_have_records(group) || has_entry || group->dir->is_detached) {
        return false;
    }
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_WITHDRAW});
    if (grants_begin_leaving(group)) {
        aside_start(group, failed);
    }
    return true;
}
