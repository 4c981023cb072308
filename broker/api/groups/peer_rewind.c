/* PeerRewind, on the shard of the coordinator: it learns the lost tails, and says whether it has
 * checked its groups against them. */
#include "broker/api/groups/group_call.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/api/handlers.h"
#include "broker/coordinator/known_tails.h"
#include "broker/share_state/state_host.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"

struct rewind_request {
    struct share_coordinator_call check; /* a group coordinator gets only its `call` */
    struct request *request;
    struct shard *shard;
    uint64_t partition_group;
    struct arena arena;
};

static void release(struct request *request)
{
    arena_free(&((struct rewind_request *)request->state)->arena);
}

static void checked(struct coordinator_call *call, enum api_key api, const void *result)
{
    struct rewind_request *own = container_of(call, struct rewind_request, check.call);
    const struct peer_rewind_request *message = own->request->message;
    struct peer_rewind_response response = {own->check.operation.error,
                                            own->check.operation.has_more};
    (void)api;
    if (!message->is_share) {
        response = *(const struct peer_rewind_response *)result;
    }
    if (response.error_code == KAFKA_NONE) {
        known_tails_take_moves(own->shard, message, &own->arena, &response);
    }
    request_answer(own->request, own->shard, &response);
}

static void arrived(struct shard *shard, struct mail *mail)
{
    struct rewind_request *own = request_of_mail(mail)->state;
    const struct peer_rewind_request *message = own->request->message;
    coordinators_call(shard, own->partition_group, message->partition, &own->check.call);
}

void peer_rewind_handle(struct request *request)
{
    struct peer_rewind_request *message = request->message;
    const struct topic_image *topic =
        message->is_share ? share_state_topic(request->home) : group_call_topic(request);
    if (topic == NULL || !topic_image_has(topic, message->partition)) {
        request_answer(request, request->home,
                       &(struct peer_rewind_response){KAFKA_NOT_COORDINATOR});
        return;
    }
    struct rewind_request *own = request_take(request, 1, sizeof *own);
    arena_init(&own->arena, SIZE_MAX / 2);
    own->request = request;
    own->partition_group = topic_image_group(topic, message->partition)->id;
    own->shard = broker_shard_of(request->home->broker, own->partition_group);
    own->check.operation.api = API_PEER_REWIND;
    own->check.call = (struct coordinator_call){.type = message->is_share ? &share_coordinator_type
                                                                          : &group_coordinator_type,
                                                .api = API_PEER_REWIND,
                                                .request = message,
                                                .arena = &own->arena,
                                                .answered = checked};
    request->state = own;
    request->release = release;
    if (own->shard == request->home) {
        arrived(own->shard, &request->mail);
    } else {
        request_send(request, own->shard, arrived);
    }
}
