/* PeerConfirm: a node that lost its part of a group asks whether this one leads it. The others
 * confirm it, without that node (group_loss.h). */
#include <assert.h>

#include "broker/request/fan_out.h"
#include "broker/api/handlers.h"
#include "broker/replica/core/confirm.h"
#include "broker/replica/replicas.h"
#include "broker/peer/liveness.h"
#include "messages/errors.h"
#include "messages/peer.h"
#include "raft/raft.h"

struct confirm_part {
    struct part part;
    struct confirm confirm;
    struct shard *shard;         /* of the group */
    int32_t asker;
    int64_t term;
    int64_t last_index;
};

/* Up to where the asker has to get. What comes behind an entry by which it votes alone is nobody
 * else's to bring: when that entry is committed, this node leads no more. */
static uint64_t last_for(const struct group *group, int32_t asker)
{
    size_t count;
    bool is_alone = true;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        is_alone = is_alone && ((members[i].flags & RAFT_LEARNER) != 0 || members[i].id == asker);
    }
    return is_alone ? raft_members_index(group->raft) : raft_last_index(group->raft);
}

static void still_leads(struct confirm *confirm, bool leads)
{
    struct confirm_part *part = container_of(confirm, struct confirm_part, confirm);
    struct group *group = replicas_group(part->shard->replicas, part->part.group_id);
    assert(part->part.error == KAFKA_NONE);
    if (leads && group != NULL) {
        part->term = (int64_t)raft_term(group->raft);
        part->last_index = (int64_t)last_for(group, confirm->asker);
    } else {
        part->part.error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    part_done(part->shard, &part->part);
}

static void run(struct shard *shard, struct part *base)
{
    struct confirm_part *part = container_of(base, struct confirm_part, part);
    struct group *group = replicas_group(shard->replicas, base->group_id);
    part->shard = shard;
    part->confirm.done = still_leads;
    part->confirm.has_asker = true;
    part->confirm.asker = part->asker;
    if (group == NULL) {
        still_leads(&part->confirm, false);
    } else {
        group_confirm(group, &part->confirm);
    }
}

static void done(struct request *request)
{
    const struct confirm_part *part = request->state;
    assert(part->term > 0 || part->part.error != KAFKA_NONE);
    struct peer_confirm_response response = {
        .error_code = part->part.error, .term = part->term, .last_index = part->last_index};
    request_answer(request, request->home, &response);
}

void peer_confirm_handle(struct request *request)
{
    const struct peer_confirm_request *message = request->message;
    struct confirm_part *part = request_take(request, 1, sizeof *part);
    struct fan_out *fan = fan_out_begin(request, run, done);
    request->state = part;
    part->asker = liveness_id(request->connection->peer);
    fan_out_add_group(fan, &part->part, (uint64_t)message->group);
    fan_out_go(fan);
}
