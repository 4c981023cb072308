/* Which members may commit and fetch offsets, and which offsets must stay. */
#include <assert.h>

#include "broker/coordinator/group/modern/subscriptions.h"
#include "broker/coordinator/group/streams/streams.h"

enum { MEMBER_EPOCH_VERSION = 9, TXN_STALE_EPOCH_VERSION = 6 };

bool modern_has_offsets(const struct modern_group *group)
{
    return group->share == NULL;
}

bool modern_is_subscribed(const struct modern_group *group, struct view topic)
{
    if (group->is_ending) {
        return true; /* its members may be those of a classic group in a moment */
    }
    return group->streams != NULL ? group->members != NULL && streams_reads(group, topic, NULL)
                                  : subscribed_name(group, topic) != NULL;
}

/* An older epoch is valid for a partition that the member has owned since then (KIP-1251). */
static bool has_owned_since(const struct modern_member *member, int32_t epoch,
                            const struct coordinator_topic *topic, int32_t partition)
{
    struct uuid id = topic->id;
    if (member->group->streams != NULL && !streams_reads(member->group, topic->name, &id)) {
        return false;
    }
    const struct assigned *item = assigned_find(&member->assigned, id, partition);
    item = item != NULL ? item : assigned_find(&member->revoking, id, partition);
    return item != NULL && item->epoch <= epoch && epoch < member->epoch;
}

enum kafka_error modern_check_commit(const struct modern_group *group,
                                     const struct committer *committer,
                                     const struct coordinator_topic *topic, int32_t partition)
{
    assert(topic->name.data != NULL);
    if (!modern_has_offsets(group)) {
        return KAFKA_GROUP_ID_NOT_FOUND;
    }
    if (group->is_ending) { /* clients of TxnOffsetCommit v0 and v1 fail on the second error */
        return committer->is_transactional && committer->version < 2
                   ? KAFKA_COORDINATOR_NOT_AVAILABLE
                   : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    bool is_anonymous = committer->epoch == -1 && committer->member_id.length == 0 &&
                        committer->instance_id.data == NULL;
    if ((committer->epoch < 0 && group->members == NULL) ||
        (committer->is_transactional && is_anonymous)) {
        return KAFKA_NONE;
    }
    const struct modern_member *member = modern_member(group, committer->member_id);
    if (member == NULL) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    bool is_classic = modern_is_classic(member);
    if (!committer->is_transactional && !is_classic && committer->version < MEMBER_EPOCH_VERSION) {
        return KAFKA_UNSUPPORTED_VERSION;
    }
    if (committer->epoch == member->epoch ||
        has_owned_since(member, committer->epoch, topic, partition)) {
        return KAFKA_NONE;
    }
    bool knows_stale =
        !committer->is_transactional || committer->version >= TXN_STALE_EPOCH_VERSION;
    return !is_classic && knows_stale ? KAFKA_STALE_MEMBER_EPOCH : KAFKA_ILLEGAL_GENERATION;
}

enum kafka_error modern_check_fetch(const struct modern_group *group, struct view member_id,
                                    int32_t epoch)
{
    if (!modern_has_offsets(group) || group->is_ending || (member_id.data == NULL && epoch < 0)) {
        return KAFKA_NONE;
    }
    const struct modern_member *member = modern_member(group, member_id);
    if (member == NULL) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (epoch == member->epoch) {
        return KAFKA_NONE;
    }
    return modern_is_classic(member) ? KAFKA_ILLEGAL_GENERATION : KAFKA_STALE_MEMBER_EPOCH;
}
