/* Routes requests to consumer, share and streams groups, and lists and deletes these. */
#include <assert.h>

#include "broker/coordinator/group/answers.h"
#include "broker/coordinator/group/modern/consumer.h"
#include "broker/coordinator/group/modern/heartbeat.h"
#include "broker/coordinator/group/seek.h"
#include "broker/coordinator/group/share/share.h"
#include "broker/coordinator/group/streams/streams.h"
#include "messages/delete_groups.h"
#include "messages/list_groups.h"
#include "protocol/api_table.h"
#include "protocol/codec.h"

static void join_group(struct modern_call *call, struct modern_group *group);
static void delete_group(struct modern_call *call, struct modern_group *group);

static const struct route {
    enum api_key api;
    bool only_reads;
    void (*run)(struct modern_call *call);
    /* For a classic API, if the group is one of these. */
    void (*run_on)(struct modern_call *call, struct modern_group *group);
} routes[] = {
    {API_CONSUMER_GROUP_HEARTBEAT, .run = consumer_heartbeat},
    {API_SHARE_GROUP_HEARTBEAT, .run = share_heartbeat},
    {API_STREAMS_GROUP_HEARTBEAT, .run = streams_heartbeat},
    {API_CONSUMER_GROUP_DESCRIBE, true, consumer_describe},
    {API_SHARE_GROUP_DESCRIBE, true, share_describe},
    {API_STREAMS_GROUP_DESCRIBE, true, streams_describe_groups},
    {API_DESCRIBE_SHARE_GROUP_OFFSETS, true, share_list_partitions},
    {API_ALTER_SHARE_GROUP_OFFSETS, .run = share_alter_offsets},
    {API_DELETE_SHARE_GROUP_OFFSETS, .run = share_delete_offsets},
    {API_JOIN_GROUP, .run_on = join_group},
    {API_SYNC_GROUP, .run_on = classic_member_sync},
    {API_HEARTBEAT, .run_on = classic_member_heartbeat},
    {API_LEAVE_GROUP, .run_on = classic_member_leave},
    {API_DELETE_GROUPS, .run_on = delete_group},
    {API_SEEK_GROUP, .run_on = seek_modern_group},
};

static const struct route *route_of(enum api_key api)
{
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++) {
        if (routes[i].api == api) {
            return &routes[i];
        }
    }
    return NULL;
}

bool modern_serves(enum api_key api)
{
    return route_of(api) != NULL && route_of(api)->run != NULL;
}

/* The group that a request changes. All but DeleteGroups, which the caller splits into single
 * groups, start with its id. */
static struct modern_group *group_of(const struct modern_groups *all, const struct route *route,
                                     const void *request)
{
    const struct message_field *first = &api_find(route->api)->request->body->fields[0];
    const struct delete_groups_request *deletion = request;
    if (route->only_reads || all->groups == NULL) {
        return NULL;
    }
    if (route->api == API_DELETE_GROUPS) {
        return deletion->groups_names_count == 1 ? modern_find(all, deletion->groups_names[0])
                                                 : NULL;
    }
    assert(first->kind == FIELD_STRING && first->offset == 0);
    return modern_find(all, *(const struct view *)request);
}

/* A classic member takes over an empty group, with its offsets. */
static void join_group(struct modern_call *call, struct modern_group *group)
{
    assert(call->api == API_JOIN_GROUP && !group->is_ending);
    const struct join_group_request *request = call->request;
    const struct coordinator_config *config = &call->all->coordinator->config;
    if (request->session_timeout_ms < config->min_session_timeout_ms ||
        request->session_timeout_ms > config->max_session_timeout_ms) {
        modern_fail(call, KAFKA_INVALID_SESSION_TIMEOUT, NULL);
    } else if (group->members != NULL || !modern_has_offsets(group)) {
        classic_member_join(call, group);
    } else if (request->member_id.length > 0) {
        modern_fail(call, KAFKA_UNKNOWN_MEMBER_ID, NULL);
    } else {
        modern_end(group);
        list_push_back(&group->deferred, &call->link);
    }
}

/* The group's records go first. The request then runs again, for the offsets. */
static void delete_group(struct modern_call *call, struct modern_group *group)
{
    assert(call->api == API_DELETE_GROUPS && !group->is_ending);
    if (group->members != NULL) {
        modern_fail(call, KAFKA_NON_EMPTY_GROUP, NULL);
    } else if (group->share == NULL || share_delete_state(call, group)) {
        call->has_ended_group = true;
        modern_end(group);
        list_push_back(&group->deferred, &call->link);
    }
}

static void run_as_classic(struct modern_call *call)
{
    assert(!modern_serves(call->api));
    struct coordinator *coordinator = call->all->coordinator;
    const struct request_context request = {coordinator, &call->context, call->api};
    if (call->has_ended_group) {
        struct view id = ((const struct delete_groups_request *)call->request)->groups_names[0];
        if (coordinator_group(coordinator, id) == NULL) {
            (void)coordinator_group_make(coordinator, id);
        }
    }
    coordinator_handle_classic(&request, call->request);
}

void modern_run(struct modern_call *call)
{
    assert(!list_contains(&call->link));
    const struct route *route = route_of(call->api);
    assert(route != NULL);
    struct modern_group *group = group_of(call->all, route, call->request);
    if (group != NULL && !group->has_failed && (group->is_ending || share_is_busy(group, call))) {
        list_push_back(&group->deferred, &call->link);
        return;
    }
    message_init(api_find(call->api)->response, call->response);
    if (group != NULL && group->has_failed) {
        modern_fail(call, KAFKA_COORDINATOR_NOT_AVAILABLE, NULL);
    } else if (route->run != NULL) {
        route->run(call);
    } else if (group != NULL) {
        route->run_on(call, group);
    } else {
        run_as_classic(call);
    }
}

bool modern_request(const struct request_context *request, const void *message)
{
    struct modern_groups *all = request->coordinator->modern;
    const struct route *route = route_of(request->api);
    if (route == NULL || (route->run == NULL && group_of(all, route, message) == NULL)) {
        return false;
    }
    struct arena *arena = request->context->arena;
    struct modern_call *call = arena_take(arena, 1, sizeof *call);
    void *response = arena_take(arena, 1, api_find(request->api)->response->body->size_bytes);
    assert(call != NULL && response != NULL);
    *call = (struct modern_call){.all = all,
                                 .context = *request->context,
                                 .api = request->api,
                                 .request = message,
                                 .response = response};
    modern_run(call);
    return true;
}

/* A message for a group that is missing or of another type. */
static struct view not_found(struct modern_call *call, const struct modern_type *type,
                             struct view id)
{
    bool exists =
        modern_find(call->all, id) != NULL || coordinator_group(call->all->coordinator, id) != NULL;
    if (id.length == 0) {
        return VIEW_NULL;
    }
    return exists ? arena_format(call->context.arena, "Group %.*s is not a %s group.",
                                 VIEW_PRINT(id), type->name)
                  : arena_format(call->context.arena, "Group %.*s not found.", VIEW_PRINT(id));
}

struct modern_group *modern_require(struct modern_call *call, const struct modern_type *type,
                                    struct view id)
{
    struct modern_group *group = modern_find(call->all, id);
    if (group != NULL && group->type == type) {
        return group;
    }
    struct view message = not_found(call, type, id);
    modern_fail(call, KAFKA_GROUP_ID_NOT_FOUND, "%.*s", VIEW_PRINT(message));
    return NULL;
}

enum kafka_error modern_find_allowed(struct modern_call *call, struct view name, struct uuid id,
                                     struct coordinator_topic *topic)
{
    const struct coordinator_host *host = &call->all->coordinator->host;
    *topic = (struct coordinator_topic){0};
    return host->find_topic(host->owner, call->context.token, call->api, name, id, topic);
}

const struct modern_group *modern_find_described(struct modern_call *call,
                                                 const struct modern_type *type, struct view id,
                                                 int16_t *error, struct view *message)
{
    const struct modern_group *group = modern_find(call->all, id);
    if (group != NULL && group->type == type && !group->is_ending) {
        return group;
    }
    *error = id.length == 0 ? KAFKA_INVALID_GROUP_ID : KAFKA_GROUP_ID_NOT_FOUND;
    *message = not_found(call, type, id);
    return NULL;
}

bool modern_visible_runs(struct modern_call *call, const struct assignment *set,
                         struct topic_run **runs, int32_t *count)
{
    int32_t all;
    *runs = modern_runs(call, set, &all);
    *count = 0;
    for (int32_t i = 0; i < all; i++) {
        struct topic_run run = (*runs)[i];
        struct coordinator_topic topic;
        enum kafka_error error = modern_find_allowed(call, VIEW_NULL, run.topic, &topic);
        if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
            return false;
        }
        if (error == KAFKA_NONE) {
            run.name = heartbeat_text(topic.name);
            (*runs)[(*count)++] = run;
        }
    }
    return true;
}

void modern_list(const struct modern_groups *groups, const struct list_groups_request *request,
                 struct arena *arena, struct list_groups_response *response)
{
    for (const struct modern_group *at = groups->groups; at != NULL; at = at->hh.next) {
        if (coordinator_passes_filters(request, modern_state_name(at), at->type->name)) {
            response->groups[response->groups_count++] = (struct list_groups_response_listed_group){
                .group_id = coordinator_answer_text(arena, at->id),
                .protocol_type = view_text(at->type->name),
                .group_state = view_text(modern_state_name(at)),
                .group_type = view_text(at->type->name)};
        }
    }
}
