/* The entry of a reassignment epoch. It names the partition group's first partition, which every
 * replica has, and changes no log. */
#include "broker/replica/reassignment/move_epoch.h"

#include "base/bytes.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/peer/peers.h"
#include "broker/replica/core/group.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"

enum { CONTACT_MS = 2000 };

bool move_epoch_is_current(const struct group *group)
{
    return group->move_epoch.applied == group_place(group)->move_epoch;
}

void move_epoch_tick(struct replicas *replicas, uint64_t now_ms)
{
    const struct broker *broker = replicas->shard->broker;
    struct controller_contact *contact = &replicas->controller_contact;
    struct group_leader controller = directory_get(broker->directory, METADATA_GROUP_ID);
    bool was_paused = now_ms - contact->checked_ms > CONTACT_MS;
    if (was_paused || controller.epoch != contact->epoch ||
        !peers_is_alive(broker, controller.leader) || metadata_lags(&replicas->lag)) {
        contact->since_ms = now_ms;
    }
    contact->epoch = controller.epoch;
    contact->checked_ms = now_ms;
}

bool move_epoch_allows_target(const struct group *group)
{
    const struct controller_contact *contact = &group->shard->replicas->controller_contact;
    return group->move_epoch.applied > 0 || contact->checked_ms - contact->since_ms >= CONTACT_MS;
}

static void proposal_ended(struct proposal *proposal, enum status status)
{
    (void)status; /* it is proposed again until it is applied */
    container_of(proposal, struct move_epoch, proposal)->is_proposing = false;
}

void move_epoch_propose(struct group *group)
{
    struct move_epoch *state = &group->move_epoch;
    int32_t epoch = group_place(group)->move_epoch;
    if (state->is_proposing || epoch <= state->applied || group->partition_count == 0) {
        return;
    }
    size_t length = GROUP_PAYLOAD_PREFIX + sizeof(uint32_t);
    struct block *block = block_new(length);
    store_be32(block->bytes,
               (uint32_t)group->partitions[0]->number | (uint32_t)PAYLOAD_MOVE_EPOCH << 24);
    store_be32(block->bytes + GROUP_PAYLOAD_PREFIX, (uint32_t)epoch);
    state->proposal = (struct proposal){.done = proposal_ended};
    state->is_proposing =
        group_propose(group, slice_of(block, 0, length), &state->proposal) == RAFT_OK;
    block_unref(block);
}

enum status move_epoch_apply(struct group *group, struct view body)
{
    if (body.length != sizeof(uint32_t)) {
        return STATUS_CORRUPT;
    }
    move_epoch_raise(group, (int32_t)load_be32(body.data));
    return STATUS_OK;
}

void move_epoch_raise(struct group *group, int32_t epoch)
{
    if (epoch > group->move_epoch.applied) {
        group->move_epoch.applied = epoch;
    }
}
