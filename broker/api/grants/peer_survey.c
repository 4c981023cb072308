/* PeerSurvey: the state of this broker's replicas, for survey.c on any node. */
#include <stdlib.h>
#include <string.h>

#include "broker/api/grants/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/replica/peer_service.h"
#include "broker/replica/replicas.h"
#include "broker/request/fan_out.h"
#include "messages/peer_placement.h"

struct survey_part {
    struct part part;
    struct peer_survey_response_replica *state;
};

static void describe(struct shard *shard, struct part *part)
{
    *container_of(part, struct survey_part, part)->state =
        replica_state_of(replicas_group(shard->replicas, part->group_id));
    part_done(shard, part);
}

/* Moves an array of another shard into the request's arena. */
static void *adopt(struct request *request, void *items, int32_t count, size_t size)
{
    void *copy = count > 0 ? request_take(request, (size_t)count, size) : NULL;
    if (copy != NULL) {
        memcpy(copy, items, (size_t)count * size);
    }
    free(items);
    return copy;
}

static void respond(struct request *request)
{
    struct peer_survey_response *response = request->state;
    for (int32_t i = 0; i < response->replicas_count; i++) {
        struct peer_survey_response_replica *state = &response->replicas[i];
        state->end_offsets =
            adopt(request, state->end_offsets, state->end_offsets_count, sizeof(int64_t));
        state->members =
            adopt(request, state->members, state->members_count, sizeof *state->members);
    }
    request_answer(request, request->home, response);
}

void peer_survey_handle(struct request *request)
{
    const struct peer_survey_request *message = request->message;
    const struct shard *home = request->home;
    size_t count = (size_t)message->groups_count;
    for (size_t i = 1; i < count; i++) {
        if (message->groups[i] <= message->groups[i - 1]) {
            request_refuse(request, "the partition groups do not ascend");
            return;
        }
    }
    struct peer_survey_response *response = request_take(request, 1, sizeof *response);
    struct survey_part *parts = request_take(request, count + 1, sizeof *parts);
    struct fan_out *fan = fan_out_begin(request, describe, respond);
    request->state = response;
    response->broker_epoch =
        cluster_image_find(home->metadata->cluster, home->broker->node_id)->epoch;
    response->replicas = request_take(request, count + 1, sizeof *response->replicas);
    response->replicas_count = message->groups_count;
    for (size_t i = 0; i < count; i++) {
        parts[i].state = &response->replicas[i];
        fan_out_add_group(fan, &parts[i].part, (uint64_t)message->groups[i]);
    }
    fan_out_go(fan);
}
