/* PeerConfirm: a node that lost its part of a group asks whether this one leads it. The others
 * confirm it, without that node (group_loss.h). */
#include <assert.h>

#include "broker/replica/append.h"
#include "broker/replica/machine.h"
#include "broker/replica/peer_service.h"
#include "broker/replica/replicas.h"
#include "broker/request/fan_out.h"
#include "broker/api/handlers.h"
#include "broker/peer/liveness.h"
#include "messages/errors.h"
#include "messages/peer.h"
#include "raft/raft.h"

struct confirm_part {
    struct part part;
    struct confirm confirm;
    struct shard *shard;         /* of the group */
    int32_t asker;
    struct peer_confirm_response response;
};

static void still_leads(struct confirm *confirm, bool leads)
{
    struct confirm_part *part = container_of(confirm, struct confirm_part, confirm);
    struct group *group = replicas_group(part->shard->replicas, part->part.group_id);
    assert(part->part.error == KAFKA_NONE);
    if (leads && group != NULL) {
        part->response = group_confirmed_position(group, confirm->asker);
    } else {
        part->part.error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    part->response.is_voter = group != NULL && (group_member_flags(group, confirm->asker) &
                                                (RAFT_VOTER | RAFT_OLD_VOTER)) != 0;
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
    struct confirm_part *part = request->state;
    assert(part->response.term > 0 || part->part.error != KAFKA_NONE);
    part->response.error_code = part->part.error;
    request_answer(request, request->home, &part->response);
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
