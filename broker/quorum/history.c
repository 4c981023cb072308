/* The checkpoint of the metadata has members as soon as there ever was another one than this node
 * (group_members.h). */
#include "broker/quorum/history.h"

#include <assert.h>

#include "base/log.h"
#include "broker/metadata/image.h"
#include "broker/node.h"
#include "broker/quorum/quorum_file.h"
#include "raft/raft.h"
#include "storage/checkpoint.h"

enum history history_of(const struct log_dir *dir)
{
    struct checkpoint checkpoint;
    assert(dir != NULL);
    if (!log_dir_has_data(log_dir_path(dir))) {
        return HISTORY_NONE;
    }
    enum status status =
        checkpoint_read(log_dir_groups_path(dir), METADATA_GROUP_ID, &checkpoint);
    if (status != STATUS_OK) {
        return HISTORY_UNTOLD;
    }
    enum history history = checkpoint.member_count == 0 ? HISTORY_ALONE : HISTORY_MEMBER;
    checkpoint_free(&checkpoint);
    return history;
}

enum status history_check(const struct broker *broker)
{
    const char *path = log_dir_path(broker->log_dir);
    bool votes_alone = broker->voter_count == 1 && broker->voters[0].node_id == broker->node_id;
    assert(broker->cluster_id != NULL);
    if (!broker->in_cluster || votes_alone || quorum_file_exists(path)) {
        return STATUS_OK;
    }
    bool was_alone = history_of(broker->log_dir) == HISTORY_ALONE;
    if (was_alone) {
        log_error("cluster", "%s has the data of a broker in single-node mode, which the other "
                  "nodes lack. To make it the first node of a cluster, set "
                  "controller.quorum.bootstrap.servers, and not controller.quorum.voters, on all "
                  "nodes, run ottla format --standalone --cluster-id %s with this node's "
                  "properties, and start the others with empty directories (docs/quorum.md, "
                  "From one broker to a cluster).", path, broker->cluster_id);
    }
    return was_alone ? STATUS_INVALID : STATUS_OK;
}

/* Whether it voted on metadata, by its last checkpoint. */
static bool has_voted(const struct broker *broker)
{
    struct checkpoint checkpoint;
    bool found = false;
    if (checkpoint_read(log_dir_groups_path(broker->log_dir), METADATA_GROUP_ID, &checkpoint) !=
        STATUS_OK) {
        return false;
    }
    for (size_t i = 0; i < checkpoint.member_count; i++) {
        const struct checkpoint_member *member = &checkpoint.members[i];
        found |= member->id == broker->node_id && (member->flags & RAFT_VOTER) != 0;
    }
    checkpoint_free(&checkpoint);
    return found;
}

enum status history_fits(const struct broker *broker, struct quorum_list found)
{
    bool votes = false;
    assert(found.count > 0 && broker->changes_voters);
    for (int i = 0; i < found.count; i++) {
        votes |= found.voters[i].node_id == broker->node_id;
    }
    if (votes || !has_voted(broker)) {
        return STATUS_OK;
    }
    log_error("cluster", "%s has the data of a voter of a static quorum, but the quorum at "
              "controller.quorum.bootstrap.servers does not list this node, so it has a different "
              "metadata log. Restore controller.quorum.voters, or start with an empty directory.",
              log_dir_path(broker->log_dir));
    return STATUS_INVALID;
}
