/* The checkpoint of the metadata has members as soon as there ever was another one than this node
 * (group_members.h). */
#include "broker/quorum/history.h"

#include <assert.h>

#include "base/log.h"
#include "broker/config/listeners.h"
#include "broker/metadata/image.h"
#include "broker/node.h"
#include "broker/quorum/quorum_file.h"
#include "raft/raft.h"
#include "storage/checkpoint.h"

/* A checkpoint that is missing or invalid is not an error here. */
static enum status read_error_of(enum status status)
{
    return status == STATUS_IO || status == STATUS_NO_FILES ? status : STATUS_OK;
}

enum status history_of(const struct log_dir *dir, enum history *history)
{
    struct checkpoint checkpoint;
    struct log_dir_state state;
    enum status status = log_dir_inspect(log_dir_path(dir), &state);
    *history = state.has_data ? HISTORY_UNTOLD : HISTORY_NONE;
    if (status != STATUS_OK || !state.has_data) {
        return status;
    }
    status = checkpoint_read(log_dir_groups_path(dir), METADATA_GROUP_ID, &checkpoint);
    if (status != STATUS_OK) {
        return read_error_of(status);
    }
    *history = checkpoint.member_count == 0 ? HISTORY_ALONE : HISTORY_MEMBER;
    checkpoint_free(&checkpoint);
    return STATUS_OK;
}

enum status history_check(const struct broker *broker)
{
    const char *path = log_dir_path(broker->log_dir);
    bool votes_alone = broker->voter_count == 1 && broker->voters[0].node_id == broker->node_id;
    assert(broker->cluster_id != NULL);
    if (!broker->in_cluster || votes_alone) {
        return STATUS_OK;
    }
    bool has_file;
    enum history history = HISTORY_MEMBER;
    enum status status = quorum_file_exists(path, &has_file);
    if (status == STATUS_OK && !has_file) {
        status = history_of(broker->log_dir, &history);
    }
    bool was_alone = history == HISTORY_ALONE;
    if (was_alone) {
        log_error(
            "cluster",
            "%s has the data of a broker in single-node mode, which the other "
            "nodes lack. To make it the first node of a cluster, set "
            "controller.quorum.bootstrap.servers, and not controller.quorum.voters, on all "
            "nodes, run ottla format --standalone --cluster-id %s with this node's "
            "properties, and start the others with empty directories (docs/reference/cluster.md, "
            "From one broker to a cluster).",
            path, broker->cluster_id);
    }
    return was_alone ? STATUS_INVALID : status;
}

/* Whether it voted on metadata, by its last checkpoint. */
static enum status has_voted(const struct broker *broker, bool *found)
{
    struct checkpoint checkpoint;
    enum status status =
        checkpoint_read(log_dir_groups_path(broker->log_dir), METADATA_GROUP_ID, &checkpoint);
    if (status != STATUS_OK) {
        return read_error_of(status);
    }
    for (size_t i = 0; i < checkpoint.member_count; i++) {
        const struct checkpoint_member *member = &checkpoint.members[i];
        *found |= member->id == broker->node_id && (member->flags & RAFT_VOTER) != 0;
    }
    checkpoint_free(&checkpoint);
    return STATUS_OK;
}

enum status history_fits(const struct broker *broker, struct quorum_list found)
{
    assert(found.count > 0 && broker->changes_voters);
    bool votes = quorum_voter_find(found.voters, found.count, broker->node_id) != NULL;
    bool was_voter = false;
    enum status status = votes ? STATUS_OK : has_voted(broker, &was_voter);
    if (!was_voter) {
        return status;
    }
    log_error("cluster", "%s has the data of a voter of a static quorum, but the quorum at "
              "controller.quorum.bootstrap.servers does not list this node, so it has a different "
              "metadata log. Restore controller.quorum.voters, or start with an empty directory.",
              log_dir_path(broker->log_dir));
    return STATUS_INVALID;
}
