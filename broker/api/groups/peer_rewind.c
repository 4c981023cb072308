/* PeerRewind, on the shard of the coordinator. A share coordinator changes its state itself. A
 * group coordinator names the groups, and each gets a SeekGroup, which also removes its members. */
#include "broker/api/groups/group_call.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/api/handlers.h"
#include "broker/coordinator/common/rewind.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/features/share/state_host.h"
#include "messages/steering.h"

struct rewind_request {
    struct share_coordinator_call search; /* a group coordinator gets only its `call` */
    struct shard_task task;               /* starts the seeks, outside the coordinator's call */
    struct request *request;
    struct shard *shard;
    uint64_t partition_group;
    struct arena arena;
    struct rewind rewind;
    struct rewind *message;
    unsigned pending;
};

struct seek {
    struct coordinator_call call;
    struct seek_group_request message;
    struct rewind_request *own;
    int32_t first; /* its moves */
    int32_t end;
};

static void release(struct request *request)
{
    arena_free(&((struct rewind_request *)request->state)->arena);
}

/* A failed seek has marked its moves with a null group. */
static void end_step(struct rewind_request *own)
{
    struct peer_rewind_response *response = &own->rewind.response;
    int32_t kept = 0;
    if (--own->pending > 0) {
        return;
    }
    for (int32_t i = 0; i < response->moves_count; i++) {
        if (response->moves[i].group.data != NULL) {
            response->moves[kept++] = response->moves[i];
        }
    }
    response->has_more = response->has_more || kept < response->moves_count;
    response->moves_count = kept;
    request_answer(own->request, own->shard, response);
}

static void seek_ended(struct coordinator_call *call, enum api_key api, const void *message)
{
    struct seek *seek = container_of(call, struct seek, call);
    const struct seek_group_response *response = message;
    (void)api;
    for (int32_t i = seek->first; i < seek->end && response->error_code != KAFKA_NONE; i++) {
        seek->own->rewind.response.moves[i].group = VIEW_NULL;
    }
    end_step(seek->own);
}

/* Takes the moves of one group, from `first` on. Returns where the next group's begin. */
static int32_t start_seek(struct rewind_request *own, int32_t first)
{
    const struct peer_rewind_response *found = &own->rewind.response;
    struct view group = found->moves[first].group;
    int32_t end = first;
    while (end < found->moves_count && view_equal(found->moves[end].group, group)) {
        end++;
    }
    struct seek *seek = arena_take(&own->arena, 1, sizeof *seek);
    struct seek_group_request_topic *topics =
        arena_take(&own->arena, (size_t)(end - first), sizeof *topics);
    *seek = (struct seek){.call = {.type = &group_coordinator_type,
                                   .api = API_SEEK_GROUP,
                                   .request = &seek->message,
                                   .context.is_rewind = true,
                                   .arena = &own->arena,
                                   .answered = seek_ended},
                          .message = {group, topics},
                          .own = own,
                          .first = first,
                          .end = end};
    for (int32_t i = first; i < end && found->moves[i].from_offset >= 0; i++) {
        const struct peer_rewind_request_tail *tail = own->rewind.tails[i];
        struct seek_group_request_partition *to = arena_take(&own->arena, 1, sizeof *to);
        *to = (struct seek_group_request_partition){tail->partition, tail->end_offset};
        topics[seek->message.topics_count++] =
            (struct seek_group_request_topic){tail->topic, to, 1};
    }
    own->pending++;
    coordinators_call(own->shard, own->partition_group, own->rewind.request->partition,
                      &seek->call);
    return end;
}

static void start_seeks(struct shard_task *task)
{
    struct rewind_request *own = container_of(task, struct rewind_request, task);
    for (int32_t i = 0; i < own->rewind.response.moves_count;) {
        i = start_seek(own, i);
    }
    end_step(own);
}

static void searched(struct coordinator_call *call, enum api_key api, const void *message)
{
    struct rewind_request *own = container_of(call, struct rewind_request, search.call);
    struct peer_rewind_response *response = &own->rewind.response;
    (void)api;
    if (own->rewind.request->is_share) {
        response->error_code = own->search.operation.error;
    } else {
        response->error_code = ((const struct peer_rewind_response *)message)->error_code;
    }
    if (response->error_code != KAFKA_NONE) {
        response->moves_count = 0;
    }
    own->pending = 1;
    if (response->moves_count > 0 && !own->rewind.request->is_share) {
        own->task.run = start_seeks;
        shard_defer(own->shard, &own->task);
    } else {
        end_step(own);
    }
}

static void arrived(struct shard *shard, struct mail *mail)
{
    struct rewind_request *own = request_of_mail(mail)->state;
    coordinators_call(shard, own->partition_group, own->rewind.request->partition,
                      &own->search.call);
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
    rewind_sort(message);
    arena_init(&own->arena, SIZE_MAX / 2);
    own->request = request;
    own->partition_group = topic_image_group(topic, message->partition)->id;
    own->shard = broker_shard_of(request->home->broker, own->partition_group);
    own->rewind = (struct rewind){message, &own->arena};
    own->message = &own->rewind;
    own->search.operation =
        (struct share_operation){.api = API_PEER_REWIND, .rewind = own->message};
    own->search.call = (struct coordinator_call){
        .type = message->is_share ? &share_coordinator_type : &group_coordinator_type,
        .api = API_PEER_REWIND,
        .request = (const void *)&own->message,
        .arena = &own->arena,
        .answered = searched};
    request->state = own;
    request->release = release;
    if (own->shard == request->home) {
        arrived(own->shard, &request->mail);
    } else {
        request_send(request, own->shard, arrived);
    }
}
