/* SkipShareRecord, on the shard of its partition. Dispatch has checked Read on the group. With Read
 * on the topic too, the client could accept the record as a member. */
#include "broker/api/access.h"
#include "features/queues/api/handlers.h"
#include "features/queues/leader.h"
#include "features/queues/shard_state.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/authorize.h"
#include "broker/request/fan_out.h"
#include "messages/steering.h"

struct skip {
    struct part part;
    struct share_waiter waiter;
    bool has_asked; /* the coordinator, whether the loaded state is current */
    struct skip_share_record_response response;
};

static void attempt(struct shard *shard, struct part *base);

static void finish(struct skip *skip, int16_t error, const char *message)
{
    skip->response.error_code = error;
    skip->response.error_message = view_text(message);
    part_done(part_shard(&skip->part), &skip->part);
}

static void written(struct share_waiter *waiter, int16_t error)
{
    finish(container_of(waiter, struct skip, waiter), error, NULL);
}

static void state_checked(struct share_waiter *waiter, int16_t error)
{
    struct skip *skip = container_of(waiter, struct skip, waiter);
    if (error == KAFKA_UNKNOWN_SERVER_ERROR) {
        finish(skip, KAFKA_GROUP_ID_NOT_FOUND, "The share group does not read this partition.");
    } else if (error != KAFKA_NONE) {
        finish(skip, error, NULL);
    } else {
        attempt(part_shard(&skip->part), &skip->part);
    }
}

static void skip_record(struct skip *skip, struct share_leader *leader,
                        const struct partition *partition)
{
    const struct skip_share_record_request *message = part_request(&skip->part)->message;
    if (message->validate_only) {
        skip->response.complete_count =
            share_partition_complete_from(&leader->machine, message->offset);
        finish(skip, KAFKA_NONE, NULL);
        return;
    }
    if (message->offset >= replica_synced_end(partition, READ_UNCOMMITTED)) {
        finish(skip, KAFKA_INVALID_RECORD_STATE, "The partition has no record at this offset yet.");
        return;
    }
    const char *obstacle = share_partition_skip_record(&leader->machine, message->offset);
    if (obstacle != NULL) {
        finish(skip, KAFKA_INVALID_RECORD_STATE, obstacle);
        return;
    }
    share_leader_changed(leader);
    skip->waiter.wake = written;
    if (!share_leader_await_durable(leader, &skip->waiter)) {
        finish(skip, KAFKA_NONE, NULL);
    }
}

static void attempt(struct shard *shard, struct part *base)
{
    struct skip *skip = container_of(base, struct skip, part);
    const struct skip_share_record_request *message = part_request(base)->message;
    struct partition *partition = part_partition(shard, base);
    struct share_leader *leader = NULL;
    if (partition != NULL && partition_error(partition) == KAFKA_NONE) {
        leader = share_leader_find(shard, message->group_id, partition, true);
    }
    bool asks = !skip->has_asked;
    skip->has_asked = true;
    skip->waiter.wake = state_checked;
    if (leader == NULL) {
        finish(skip, KAFKA_NOT_LEADER_OR_FOLLOWER, NULL);
    } else if (share_leader_is_current(leader, asks)) {
        skip_record(skip, leader, partition);
    } else if (!share_leader_await_current(leader, &skip->waiter)) {
        finish(skip, KAFKA_COORDINATOR_NOT_AVAILABLE, NULL);
    }
}

static void respond(struct request *request)
{
    request_answer(request, request->home, &((struct skip *)request->state)->response);
}

static int16_t check(struct request *request, const struct topic_image *topic)
{
    const struct skip_share_record_request *message = request->message;
    int16_t error = request_authorize_topic(request, ACL_READ, message->topic);
    if (error != KAFKA_NONE) {
        return error;
    }
    if (topic == NULL || !topic_image_has(topic, message->partition)) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return message->offset >= 0 && message->group_id.length > 0 ? KAFKA_NONE
                                                                : KAFKA_INVALID_REQUEST;
}

void skip_share_record_handle(struct request *request)
{
    const struct skip_share_record_request *message = request->message;
    const struct topic_image *topic = metadata_topic(request->home->metadata, message->topic);
    int16_t error = check(request, topic);
    if (error != KAFKA_NONE) {
        access_respond_with_error(request, error);
        return;
    }
    struct skip *skip = request_take(request, 1, sizeof *skip);
    struct fan_out *fan = fan_out_begin(request, attempt, respond);
    request->state = skip;
    fan_out_add(fan, &skip->part, topic, message->partition);
    fan_out_go(fan);
}
