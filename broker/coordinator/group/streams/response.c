/* The tasks, the statuses and the endpoints' partitions in a heartbeat response. */
#include "broker/coordinator/group/streams/response.h"

#include <assert.h>

#define RESPONSE_PARTITIONS streams_group_heartbeat_response_topic_partition

enum { STATUSES_MAX = 4 };

struct RESPONSE_TASKS *streams_list_tasks(struct modern_call *call,
                                          const struct modern_group *group,
                                          const struct assignment *set, enum task_role role,
                                          int32_t *count)
{
    const struct SUBTOPOLOGY *subtopologies = group->streams->topology.value.subtopologies;
    int32_t all;
    const struct topic_run *runs = modern_runs(call, set, &all);
    struct RESPONSE_TASKS *list = modern_list_of(call, all, NULL, sizeof *list, &all);
    *count = 0;
    for (int32_t i = 0; i < all; i++) {
        if (task_role(runs[i].topic) == role) {
            list[(*count)++] = (struct RESPONSE_TASKS){
                modern_copy(call, subtopologies[task_subtopology(runs[i].topic)].subtopology_id),
                runs[i].partitions, runs[i].count};
        }
    }
    return list;
}

/* The input partitions of a member's tasks of one role. */
static struct RESPONSE_PARTITIONS *list_partitions(struct modern_call *call,
                                                   const struct modern_member *member,
                                                   enum task_role role, int32_t *count)
{
    const struct SUBTOPOLOGY *subtopologies = member->group->streams->topology.value.subtopologies;
    int32_t all;
    const struct topic_run *runs = modern_runs(call, &member->assigned, &all);
    int64_t wanted = 0;
    for (int32_t i = 0; i < all; i++) {
        wanted += topology_input_count(&subtopologies[task_subtopology(runs[i].topic)]);
    }
    struct RESPONSE_PARTITIONS *list = modern_list_of(call, wanted, NULL, sizeof *list, count);
    *count = 0;
    for (int32_t i = 0; i < all && list != NULL; i++) {
        const struct SUBTOPOLOGY *at = &subtopologies[task_subtopology(runs[i].topic)];
        for (int32_t k = 0; k < topology_input_count(at) && task_role(runs[i].topic) == role; k++) {
            struct coordinator_topic topic = {0};
            int32_t within = 0;
            (void)modern_topic(call->all, topology_input(at, k), &topic);
            while (within < runs[i].count && runs[i].partitions[within] < topic.partition_count) {
                within++;
            }
            if (within > 0) {
                list[(*count)++] = (struct RESPONSE_PARTITIONS){modern_copy(call, topic.name),
                                                                runs[i].partitions, within};
            }
        }
    }
    return list;
}

static void put_endpoints(struct modern_call *call, const struct modern_group *group)
{
    struct streams_group_heartbeat_response *response = call->response;
    int32_t room;
    struct streams_group_heartbeat_response_endpoint_to_partitions *list =
        modern_list_of(call, (int64_t)modern_member_count(group), NULL, sizeof *list, &room);
    int32_t count = 0;
    for (const struct modern_member *at = group->members; at != NULL && room > 0;
         at = at->hh.next) {
        const struct streams_group_member_metadata_value_endpoint *endpoint =
            at->streams->value.user_endpoint;
        if (endpoint != NULL) {
            struct streams_group_heartbeat_response_endpoint_to_partitions *out = &list[count++];
            out->user_endpoint.host = modern_copy(call, endpoint->host);
            out->user_endpoint.port = endpoint->port;
            out->active_partitions =
                list_partitions(call, at, ROLE_ACTIVE, &out->active_partitions_count);
            out->standby_partitions =
                list_partitions(call, at, ROLE_STANDBY, &out->standby_partitions_count);
        }
    }
    response->partitions_by_user_endpoint = list;
    response->partitions_by_user_endpoint_count = count;
}

static void add_status(struct modern_call *call, enum streams_status status, struct view detail)
{
    struct streams_group_heartbeat_response *response = call->response;
    assert(response->status_count < STATUSES_MAX);
    response->status[response->status_count++] =
        (struct streams_group_heartbeat_response_status){(int8_t)status, heartbeat_text(detail)};
}

static void put_statuses(struct modern_call *call, const struct modern_member *member,
                         const char *delay)
{
    assert(member->streams != NULL);
    struct streams_group_heartbeat_response *response = call->response;
    const struct streams_group *streams = member->group->streams;
    const struct topology *topology = &streams->topology;
    struct arena *arena = call->context.arena;
    int32_t room;
    response->status = modern_list_of(call, STATUSES_MAX, NULL, sizeof *response->status, &room);
    if (room == 0) {
        return;
    }
    if (member->streams->value.topology_epoch < topology->value.epoch) {
        add_status(call, STREAMS_STALE_TOPOLOGY,
                   arena_format(arena, "The member has topology epoch %d, and the group has %d.",
                                member->streams->value.topology_epoch, topology->value.epoch));
    }
    if (delay != NULL) {
        add_status(call, STREAMS_ASSIGNMENT_DELAYED, view_text(delay));
    }
    if (topology->status != STREAMS_READY) {
        bool has_cause = topology->status == STREAMS_MISSING_INTERNAL_TOPICS &&
                         streams->creation_error.data != NULL;
        add_status(call, topology->status,
                   arena_format(arena, "%s%s%.*s", topology->detail, has_cause ? " " : "",
                                VIEW_PRINT(has_cause ? streams->creation_error : VIEW_EMPTY)));
    }
    if (streams->shutdown_by.data != NULL) {
        add_status(call, STREAMS_SHUTDOWN_APPLICATION,
                   arena_format(arena, "Member %.*s asked the whole application to shut down.",
                                VIEW_PRINT(streams->shutdown_by)));
    }
}

/* Whether the member lists other tasks than it has, as after a lost response. */
static bool is_out_of_step(const struct heartbeat *heartbeat)
{
    const struct assignment *assigned = &heartbeat->member->assigned;
    bool differs = heartbeat->owned.has_others;
    for (size_t i = 0; i < assigned->count && heartbeat->owned.is_given && !differs; i++) {
        differs = !assigned->items[i].is_reported;
    }
    return differs;
}

/* Kafka Streams waits two heartbeat intervals for a missing source topic and then fails, so the
 * interval is short only while the group itself is about to change something. */
static int32_t interval_ms(const struct modern_group *group)
{
    enum streams_status status = group->streams->topology.status;
    bool is_creating =
        status == STREAMS_MISSING_INTERNAL_TOPICS && group->streams->creation_error.data == NULL;
    return status == STREAMS_READY || is_creating
               ? heartbeat_interval_ms(group, is_creating)
               : (int32_t)modern_number(group->all, group->id, group->type->heartbeat_interval);
}

void streams_fill_response(const struct heartbeat *heartbeat, bool has_new_tasks, const char *delay)
{
    assert(heartbeat->group->streams->topology.is_configured);
    struct modern_call *call = heartbeat->call;
    const struct streams_group_heartbeat_request *request = call->request;
    struct streams_group_heartbeat_response *response = call->response;
    const struct modern_group *group = heartbeat->group;
    const struct modern_member *member = heartbeat->member;
    response->member_epoch = member->epoch;
    response->heartbeat_interval_ms = interval_ms(group);
    response->task_offset_interval_ms =
        (int32_t)modern_number(call->all, group->id, GROUP_CONFIG_STREAMS_TASK_OFFSET_INTERVAL_MS);
    response->acceptable_recovery_lag =
        modern_number(call->all, group->id, GROUP_CONFIG_STREAMS_ACCEPTABLE_RECOVERY_LAG);
    response->endpoint_information_epoch = group->streams->endpoints_epoch;
    if (has_new_tasks || heartbeat->epoch == EPOCH_JOIN || is_out_of_step(heartbeat)) {
        response->active_tasks = streams_list_tasks(call, group, &member->assigned, ROLE_ACTIVE,
                                                    &response->active_tasks_count);
        response->standby_tasks = streams_list_tasks(call, group, &member->assigned, ROLE_STANDBY,
                                                     &response->standby_tasks_count);
        response->warmup_tasks_count = 0;
    }
    if (request->endpoint_information_epoch != group->streams->endpoints_epoch) {
        put_endpoints(call, group);
    }
    put_statuses(call, member, delay);
}
