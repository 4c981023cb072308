/* The replica is opened first, because its latest records may be only in the journal. */
#include "broker/replica/grants/superseded.h"

#include "base/log.h"
#include "broker/node.h"
#include "broker/replica/dirs/dir_assign.h"
#include "broker/replica/divergence/aside.h"
#include "broker/replica/group_journal.h"
#include "broker/replica/recovery/boot.h"

bool superseded_or_assigned(struct replicas *replicas, const struct partition_group *place)
{
    return partition_group_has(place, replicas->shard->broker->node_id) ||
           (place->grant.unclean_term > 0 && !replicas->has_image &&
            boot_find(dir_assign_find(replicas, place->id)->data->boot, place->id) != NULL);
}

static void failed(struct group *group, enum status status)
{
    log_error("replica",
              "Cannot move the diverged replica of %s aside: %s. Remove old copies from "
              "%s/diverged, and restart this broker.",
              GROUP_LABEL(group), status_text(status), group->dir->data->path);
}

bool superseded_keep(struct group *group, struct topic_image *topic)
{
    const struct raft_grant grant = topic_image_find_group(topic, group->id)->grant;
    if (raft_last_index(group->raft) == 0 || raft_last_term(group->raft) >= grant.unclean_term ||
        group->dir->is_detached) {
        return false;
    }
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_WITHDRAW});
    if (topic != group->topic) {
        group_update_topic(group, topic);
    }
    if (!group->grants.is_leaving) {
        group->grants.is_leaving = true;
        aside_start(group, failed);
    }
    return true;
}
