/* The administrators' requests for a share group's state. One that changes state runs in steps: it
 * notes its intent and is deferred until that is committed, calls the share coordinators, and
 * responds once their result is committed. */
#include <assert.h>

#include "broker/coordinator/group/modern/heartbeat.h"
#include "broker/coordinator/group/modern/migration.h"
#include "broker/coordinator/group/share/state.h"
#include "messages/alter_share_group_offsets.h"
#include "messages/delete_share_group_offsets.h"
#include "messages/describe_share_group_offsets.h"
#include "messages/initialize_share_group_state.h"

#define ALTER_IN alter_share_group_offsets_request_alter_share_group_offsets_request_topic
#define ALTER_OUT alter_share_group_offsets_response_alter_share_group_offsets_response_topic
#define DELETE_OUT delete_share_group_offsets_response_delete_share_group_offsets_response_topic
#define LIST_GROUP describe_share_group_offsets_response_describe_share_group_offsets_response_group
#define LIST_TOPIC describe_share_group_offsets_response_describe_share_group_offsets_response_topic
#define LIST_PARTITION \
    describe_share_group_offsets_response_describe_share_group_offsets_response_partition
#define INITIALIZE_TOPIC initialize_share_group_state_request_initialize_state_data

/* The call stays in the list of deferred ones, so that it gets an error with them. */
static void await_remote(struct modern_call *call, struct modern_group *group)
{
    assert(group->ticket != 0 && group->share->admin == NULL);
    group->share->admin = call;
    list_push_back(&group->deferred, &call->link);
}

/* False if the call was deferred until the group's changes are committed. */
static bool is_committed(struct modern_call *call, struct modern_group *group)
{
    if (!modern_is_committed(group)) {
        list_push_back(&group->deferred, &call->link);
    }
    return modern_is_committed(group);
}

static bool is_empty(struct modern_call *call, const struct modern_group *group)
{
    if (group->members != NULL) {
        modern_fail(call, KAFKA_NON_EMPTY_GROUP, "Share group %.*s has members.",
                    VIEW_PRINT(group->id));
    }
    return group->members == NULL;
}

static void list_topic(struct modern_call *call, const struct share_topic *topic,
                       struct LIST_GROUP *out)
{
    const struct coordinator_host *host = &call->all->coordinator->host;
    struct coordinator_topic known;
    if (topic->is_deleting || !modern_topic_by_id(call->all, topic->id, &known) ||
        !host->modern->may_describe(host->owner, call->context.token, known.name)) {
        return;
    }
    int32_t room;
    struct LIST_TOPIC one = {
        modern_copy(call, known.name), topic->id,
        modern_list_of(call, topic->count, NULL, sizeof *one.partitions, &room)};
    for (int32_t p = 0; p < room; p++) {
        if (topic->partitions[p] == SHARE_INITIALIZED) {
            one.partitions[one.partitions_count++] =
                (struct LIST_PARTITION){.partition_index = p, .start_offset = -1, .lag = -1};
        }
    }
    if (one.partitions_count > 0) {
        out->topics[out->topics_count++] = one;
    }
}

static void list_named(
    struct modern_call *call,
    const struct describe_share_group_offsets_request_describe_share_group_offsets_request_topic
        *in,
    struct LIST_TOPIC *out)
{
    struct coordinator_topic known;
    enum kafka_error error = modern_find_allowed(call, in->topic_name, (struct uuid){{0}}, &known);
    error = error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION ? KAFKA_NONE : error;
    out->topic_name = in->topic_name;
    out->topic_id = known.id;
    out->partitions = modern_list_of(call, in->partitions_count, NULL, sizeof *out->partitions,
                                     &out->partitions_count);
    for (int32_t i = 0; i < out->partitions_count; i++) {
        out->partitions[i] = (struct LIST_PARTITION){.partition_index = in->partitions[i],
                                                     .start_offset = -1,
                                                     .lag = -1,
                                                     .error_code = (int16_t)error};
    }
}

void share_list_partitions(struct modern_call *call)
{
    const struct describe_share_group_offsets_request *request = call->request;
    struct describe_share_group_offsets_response *response = call->response;
    response->groups = modern_list_of(call, request->groups_count, NULL, sizeof *response->groups,
                                      &response->groups_count);
    for (int32_t g = 0; g < response->groups_count; g++) {
        struct LIST_GROUP *out = &response->groups[g];
        const struct modern_group *group = modern_find(call->all, request->groups[g].group_id);
        const struct share_topic *topics = group && group->share ? group->share->topics : NULL;
        bool names_topics = request->groups[g].topics_count >= 0;
        int32_t room;
        out->group_id = request->groups[g].group_id;
        out->topics = modern_list_of(
            call, names_topics ? request->groups[g].topics_count : (int64_t)HASH_COUNT(topics),
            NULL, sizeof *out->topics, &room);
        for (int32_t t = 0; t < room && names_topics; t++) {
            list_named(call, &request->groups[g].topics[t], &out->topics[out->topics_count++]);
        }
        for (; topics != NULL && room > 0 && !names_topics; topics = topics->hh.next) {
            list_topic(call, topics, out);
        }
    }
    modern_respond(call, NULL);
}

/* Fills the topic's part of the response, and of the request to the share coordinators. Returns
 * whether the group's record needs a change. */
static bool plan_alter(struct modern_call *call, struct modern_group *group,
                       const struct ALTER_IN *in, struct ALTER_OUT *out,
                       struct INITIALIZE_TOPIC *remote)
{
    assert(group->members == NULL && group->ticket == 0);
    struct coordinator_topic known;
    enum kafka_error error = modern_find_allowed(call, in->topic_name, (struct uuid){{0}}, &known);
    bool has_changed = false;
    int32_t room;
    *out = (struct ALTER_OUT){in->topic_name, known.id};
    out->partitions = modern_list_of(call, in->partitions_count, NULL, sizeof *out->partitions,
                                     &out->partitions_count);
    *remote =
        (struct INITIALIZE_TOPIC){known.id, modern_list_of(call, in->partitions_count, NULL,
                                                           sizeof *remote->partitions, &room)};
    for (int32_t i = 0; i < out->partitions_count && i < room; i++) {
        int32_t p = in->partitions[i].partition_index;
        out->partitions[i].partition_index = p;
        if (error != KAFKA_NONE || p < 0 || p >= known.partition_count) {
            out->partitions[i].error_code =
                (int16_t)(error != KAFKA_NONE ? error : KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
            continue;
        }
        struct share_topic *topic = share_topic_make(group, known.id, known.name, p + 1);
        if (topic->partitions[p] == SHARE_ABSENT) {
            topic->partitions[p] = SHARE_INITIALIZING;
            has_changed = true;
        }
        remote->partitions[remote->partitions_count++] =
            (struct initialize_share_group_state_request_partition_data){
                p, group->epoch, in->partitions[i].start_offset};
    }
    return has_changed;
}

static struct modern_group *group_to_alter(struct modern_call *call, struct view id)
{
    if (id.length == 0) {
        modern_fail(call, KAFKA_INVALID_GROUP_ID, NULL);
        return NULL;
    }
    if (modern_find(call->all, id) == NULL &&
        coordinator_group(call->all->coordinator, id) == NULL) {
        if (!modern_admits(call, GROUP_BYTES + 2 * id.length, GROWTH_LASTING)) {
            return NULL;
        }
        struct modern_group *created = migration_create(call->all, &share_group_type, id);
        call->epoch = created->epoch; /* no leader has state of a new group to fence */
        return created;
    }
    struct modern_group *group = modern_require(call, &share_group_type, id);
    return group != NULL && is_empty(call, group) ? group : NULL;
}

/* The new group epoch is the new state epoch, which fences the partition leaders' cached state. */
void share_alter_offsets(struct modern_call *call)
{
    const struct alter_share_group_offsets_request *request = call->request;
    struct alter_share_group_offsets_response *response = call->response;
    struct modern_group *group = group_to_alter(call, request->group_id);
    if (group == NULL) {
        return;
    }
    int32_t room;
    bool was_committed = modern_is_committed(group);
    bool has_changed = false;
    struct initialize_share_group_state_request remote = {
        group->id, modern_list_of(call, request->topics_count, NULL, sizeof *remote.topics, &room)};
    response->responses =
        modern_list_of(call, room, NULL, sizeof *response->responses, &response->responses_count);
    for (int32_t t = 0; t < response->responses_count; t++) {
        struct INITIALIZE_TOPIC *topic = &remote.topics[remote.topics_count];
        has_changed |= plan_alter(call, group, &request->topics[t], &response->responses[t], topic);
        remote.topics_count += topic->partitions_count > 0;
    }
    if (has_changed) {
        share_state_save(group);
    }
    if (remote.topics_count == 0 || call->is_out_of_space) {
        modern_respond(call, group);
        return;
    }
    /* Two resets would raise the epoch in turn for ever, so the later one waits. */
    if (call->epoch != group->epoch && was_committed) {
        modern_bump_epoch(group, "its offsets are reset", VIEW_NULL);
        modern_set_assignment_epoch(group, group->epoch, 0);
        group->is_logged_stable = true;
        call->epoch = group->epoch;
    }
    if (is_committed(call, group)) {
        group->share->remote_api = API_INITIALIZE_SHARE_GROUP_STATE;
        modern_call_remote(group, API_INITIALIZE_SHARE_GROUP_STATE, &remote, call->context.token);
        await_remote(call, group);
    }
}

static void altered(struct modern_call *call,
                    const struct initialize_share_group_state_response *result)
{
    assert(call->api == API_ALTER_SHARE_GROUP_OFFSETS);
    struct alter_share_group_offsets_response *response = call->response;
    int32_t next = 0;
    for (int32_t t = 0; t < response->responses_count; t++) {
        const struct ALTER_OUT *out = &response->responses[t];
        int32_t taken = 0;
        for (int32_t i = 0; i < out->partitions_count; i++) {
            if (out->partitions[i].error_code != KAFKA_NONE) {
                continue;
            }
            assert(result == NULL || taken < result->results[next].partitions_count);
            out->partitions[i].error_code = result != NULL
                                                ? result->results[next].partitions[taken].error_code
                                                : KAFKA_COORDINATOR_NOT_AVAILABLE;
            taken++;
        }
        next += taken > 0;
    }
}

/* A deletion skips the state of partitions that do not exist. So it fails while this node may only
 * be late to learn of them. The record of an interrupted deletion has no partitions, so their
 * count is unknown after a load. */
static bool knows_partitions(struct modern_call *call, const struct modern_group *group)
{
    const struct coordinator_host *host = &call->all->coordinator->host;
    for (const struct share_topic *at = group->share->topics; at != NULL; at = at->hh.next) {
        struct coordinator_topic known;
        bool is_known = at->count > 0 && modern_topic_by_id(call->all, at->id, &known) &&
                        known.partition_count >= at->count;
        if (!is_known && host->passes_barrier != NULL && !host->passes_barrier(host->owner)) {
            modern_fail(call, KAFKA_COORDINATOR_LOAD_IN_PROGRESS, NULL);
            return false;
        }
    }
    return true;
}

/* Returns whether the topic has state. */
static bool plan_delete(struct modern_call *call, struct modern_group *group, struct view name,
                        struct DELETE_OUT *out, bool *has_changed)
{
    assert(group->members == NULL && group->ticket == 0);
    struct coordinator_topic known;
    enum kafka_error error = modern_find_allowed(call, name, (struct uuid){{0}}, &known);
    struct share_topic *topic = error == KAFKA_NONE ? share_topic(group, known.id) : NULL;
    *out = (struct DELETE_OUT){.topic_name = name, .error_code = (int16_t)error};
    if (topic != NULL) {
        out->topic_id = topic->id;
        *has_changed |= !topic->is_deleting;
        topic->is_deleting = true;
    } else if (error == KAFKA_NONE) {
        out->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        out->error_message = VIEW_LITERAL("The group has no offsets of this topic.");
    }
    return topic != NULL;
}

static void start_deletion(struct modern_call *call, struct modern_group *group, bool has_changed)
{
    assert(group->share->topics != NULL);
    if (has_changed) {
        share_state_save(group);
    }
    if (is_committed(call, group)) {
        share_state_delete(group);
        await_remote(call, group);
    }
}

void share_delete_offsets(struct modern_call *call)
{
    const struct delete_share_group_offsets_request *request = call->request;
    struct delete_share_group_offsets_response *response = call->response;
    if (request->group_id.length == 0) {
        modern_fail(call, KAFKA_INVALID_GROUP_ID, NULL);
        return;
    }
    struct modern_group *group = modern_require(call, &share_group_type, request->group_id);
    if (group == NULL || !is_empty(call, group) || !knows_partitions(call, group)) {
        return;
    }
    bool has_state = false;
    bool has_changed = false;
    response->responses = modern_list_of(call, request->topics_count, NULL,
                                         sizeof *response->responses, &response->responses_count);
    for (int32_t t = 0; t < response->responses_count; t++) {
        has_state |= plan_delete(call, group, request->topics[t].topic_name,
                                 &response->responses[t], &has_changed);
    }
    if (has_state) {
        start_deletion(call, group, has_changed);
    } else {
        modern_respond(call, group);
    }
}

bool share_delete_state(struct modern_call *call, struct modern_group *group)
{
    bool has_changed = false;
    struct share_topic *next;
    assert(group->members == NULL && group->ticket == 0);
    if (!knows_partitions(call, group)) {
        return false;
    }
    for (struct share_topic *at = group->share->topics; at != NULL; at = next) {
        struct coordinator_topic known;
        next = at->hh.next;
        has_changed |= !at->is_deleting;
        at->is_deleting = true;
        if (!modern_topic_by_id(call->all, at->id, &known)) {
            share_topic_remove(group, at);
        }
    }
    if (group->share->topics == NULL) {
        return true;
    }
    start_deletion(call, group, has_changed);
    return false;
}

void share_admin_done(struct modern_group *group, struct modern_call *call, const void *response)
{
    assert(list_contains(&call->link) && group->members == NULL);
    if (call->api == API_DELETE_GROUPS && group->share->topics == NULL) {
        return; /* it runs again */
    }
    list_remove(&call->link);
    if (call->api == API_DELETE_GROUPS) {
        modern_fail(call, KAFKA_COORDINATOR_NOT_AVAILABLE, NULL);
        return;
    }
    if (call->api == API_ALTER_SHARE_GROUP_OFFSETS) {
        altered(call, response);
    } else {
        const struct delete_share_group_offsets_response *own = call->response;
        for (int32_t t = 0; t < own->responses_count; t++) {
            struct DELETE_OUT *out = &own->responses[t];
            if (out->error_code == KAFKA_NONE && share_topic(group, out->topic_id) != NULL) {
                out->error_code = KAFKA_COORDINATOR_NOT_AVAILABLE;
            }
        }
    }
    modern_respond(call, group);
}
