/* Gives the group coordinator settings and topics, and runs its calls to the share coordinators and
 * to the controller. A call may outlive the machine that made it. */
#include "broker/api/groups/modern_host.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/gaps/gap_report.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/share_state/state_call.h"
#include "broker/metadata/group_config.h"
#include "broker/node.h"
#include "broker/quorum/controller_call.h"
#include "broker/request/authorize.h"
#include "messages/initialize_share_group_state.h"
#include "protocol/api_table.h"

enum { SHARE_STATE_TIMEOUT_MS = 10000 };

struct remote {
    struct share_state_call share;
    struct controller_call controller;
    struct request_sender sender;
    struct shard *shard;
    struct arena arena;
    struct view group;
    uint64_t ticket;
    int32_t epoch; /* of the coordinator */
};

static int64_t number(void *owner, struct view group, enum config_key key)
{
    const struct shard *shard = hosted_shard(owner);
    return group_config_number(shard->metadata->cluster, shard->broker->config, group, key);
}

static struct view text(void *owner, struct view group, enum config_key key)
{
    const struct shard *shard = hosted_shard(owner);
    return group_config_text(shard->metadata->cluster, shard->broker->config, group, key);
}

static bool find_topic(void *owner, struct view name, struct uuid id, struct coordinator_topic *out)
{
    const struct metadata_cache *metadata = hosted_shard(owner)->metadata;
    const struct topic_image *topic =
        name.data != NULL ? metadata_topic(metadata, name) : metadata_topic_by_id(metadata, id);
    if (topic == NULL || topic->partition_count == 0) {
        return false;
    }
    *out = (struct coordinator_topic){topic->name, topic->id, topic->partition_count,
                                      topic->needs_offset_ids};
    return true;
}

static struct view next_topic(void *owner, uint32_t *cursor)
{
    const struct topic_image *topic =
        topic_index_next(&hosted_shard(owner)->metadata->topics_by_name, cursor);
    return topic != NULL ? topic->name : VIEW_NULL;
}

static uint64_t topics_version(void *owner)
{
    return hosted_shard(owner)->metadata->topics_by_name.changes;
}

static const struct request *request_of(void *token)
{
    const struct coordinator_call *call = token;
    assert(call->client != NULL);
    return call->client;
}

static bool may_describe(void *owner, void *token, struct view topic)
{
    return request_may_quietly(request_of(token), hosted_shard(owner), ACL_DESCRIBE, ACL_TOPIC,
                               topic);
}

static void finish(struct remote *remote, const void *response)
{
    assert(remote->ticket != 0);
    struct coordinator *coordinator = offsets_coordinator_of_group(remote->shard, remote->group);
    if (coordinator != NULL) {
        struct hosted *hosted = coordinator_owner(coordinator);
        coordinator_call_done(coordinator, remote->group, remote->ticket, response,
                              hosted_begin_event(hosted));
        hosted_end_event(hosted);
    }
    arena_free(&remote->arena);
    free(remote);
}

static void share_state_done(struct share_state_call *call, const void *response)
{
    finish(container_of(call, struct remote, share), response);
}

/* A deposed coordinator's retry could bring back state that its successor has deleted. */
static bool is_coordinator(struct share_state_call *call)
{
    const struct remote *remote = container_of(call, struct remote, share);
    struct coordinator *coordinator = offsets_coordinator_of_group(remote->shard, remote->group);
    return coordinator != NULL && hosted_epoch(coordinator_owner(coordinator)) == remote->epoch;
}

static void *decode(struct remote *remote, const struct message_type *type, struct view bytes)
{
    void *message = arena_require(&remote->arena, 1, type->body->size_bytes);
    return message_decode(type, type->last_version, &bytes, &remote->arena, message) == STATUS_OK
               ? message
               : NULL;
}

static void controller_done(struct controller_call *call, int16_t error, struct view body)
{
    struct remote *remote = container_of(call, struct remote, controller);
    finish(remote,
           error == KAFKA_NONE ? decode(remote, api_find(call->api_key)->response, body) : NULL);
}

static void call_controller(struct remote *remote, const struct modern_remote_call *call,
                            struct view body)
{
    assert(call->api == API_CREATE_TOPICS);
    const struct request *request = request_of(call->token);
    remote->sender = request->sender;
    remote->sender.principal = principal_copy(&remote->arena, &request->sender.principal);
    remote->controller =
        (struct controller_call){.api_key = (int16_t)call->api,
                                 .api_version = api_find(call->api)->request->last_version,
                                 .repeatable = true,
                                 .accepts_lag = true,
                                 .client_id = arena_copy(&remote->arena, request->client_id),
                                 .sender = &remote->sender,
                                 .body = body,
                                 .done = controller_done};
    controller_call(remote->shard, &remote->controller);
}

static void name_actor(struct remote *remote,
                       const struct initialize_share_group_state_request *reset,
                       const struct request *request)
{
    struct buffer text = {0};
    gap_describe_actor(request, &text);
    const struct view actor = buffer_move_to_arena(&text, &remote->arena);
    for (int32_t t = 0; t < reset->topics_count; t++) {
        for (int32_t p = 0; p < reset->topics[t].partitions_count; p++) {
            reset->topics[t].partitions[p].actor = actor;
        }
    }
}

static void call_remote(void *owner, const struct modern_remote_call *call)
{
    struct shard *shard = hosted_shard(owner);
    if (atomic_load(&shard->broker->closing)) {
        return; /* the machine is about to go, and fails what waits in it */
    }
    const struct message_type *type = api_find(call->api)->request;
    struct remote *remote = memory_new_zero(1, sizeof *remote);
    struct buffer bytes = {0};
    message_encode_valid(type, type->last_version, call->request, &bytes);
    arena_init(&remote->arena, SIZE_MAX / 2);
    remote->shard = shard;
    remote->group = arena_copy(&remote->arena, call->group);
    remote->ticket = call->ticket;
    struct view body = buffer_move_to_arena(&bytes, &remote->arena);
    if (call->api == API_CREATE_TOPICS) {
        call_controller(remote, call, body);
        return;
    }
    remote->epoch = hosted_epoch(owner);
    remote->share = (struct share_state_call){call->api,        decode(remote, type, body),
                                              &remote->arena,   SHARE_STATE_TIMEOUT_MS,
                                              share_state_done, is_coordinator};
    assert(remote->share.request != NULL);
    if (call->api == API_INITIALIZE_SHARE_GROUP_STATE && call->token != NULL) {
        name_actor(remote, remote->share.request, request_of(call->token));
    }
    share_state_call(shard, &remote->share);
}

const struct modern_host modern_group_host = {
    .number = number,
    .text = text,
    .topic = find_topic,
    .next_topic = next_topic,
    .topics_version = topics_version,
    .may_describe = may_describe,
    .call = call_remote,
};
