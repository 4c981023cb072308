/* The share coordinator (broker/coordinator/share/) as the runtime hosts it on each partition of
 * __share_group_state. */
#ifndef OTTLA_BROKER_SHARE_STATE_STATE_HOST_H
#define OTTLA_BROKER_SHARE_STATE_STATE_HOST_H

#include "broker/coordinator/runtime.h"
#include "broker/coordinator/share/coordinator.h"

struct controller_call;

/* The `request` of its calls is the `operation` of a struct share_coordinator_call. */
extern const struct coordinator_type share_coordinator_type;

/* The result is in `operation` when `call.answered` runs. */
struct share_coordinator_call {
    struct coordinator_call call;
    struct share_operation operation;
};

/* __share_group_state as this shard knows it; null before it exists or share groups are enabled. */
struct topic_image *share_state_topic(const struct shard *shard);

/* The partition of __share_group_state that holds a share partition's state, as in Kafka. */
int32_t share_state_partition(const struct topic_image *state_topic, struct view group,
                              struct uuid topic_id, int32_t partition);

/* The loaded coordinator of a partition of that topic on this shard, or null. */
struct share_coordinator *share_coordinator_at(struct shard *shard, uint64_t group_id,
                                               int32_t partition);

/* Asks the active controller to create __share_group_state unless it exists. The caller sets
 * call->done, and frees `body` afterwards. */
void share_state_topic_create(struct shard *shard, struct controller_call *call,
                              struct buffer *body);

#endif
