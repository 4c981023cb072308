/* StreamsGroupHeartbeat: checks the request and updates the group. */
#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/group/modern/heartbeat.h"

#include <assert.h>

#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/streams/response.h"

#define REQUEST_TASKS streams_group_heartbeat_request_task_ids
#define STORED_TAG streams_group_member_metadata_value_key_value

/* The request's topology and tags have the fields of the stored ones, in the same order. */
#define SAME_SIZE(a, b) _Static_assert(sizeof(struct a) == sizeof(struct b), "the same layout")
SAME_SIZE(streams_group_heartbeat_request_subtopology, SUBTOPOLOGY);
SAME_SIZE(streams_group_heartbeat_request_topic_info, TOPIC_INFO);
SAME_SIZE(streams_group_heartbeat_request_key_value, STORED_TAG);

static const char *invalid_field(const struct streams_group_heartbeat_request *request)
{
    int given = (request->active_tasks_count >= 0) + (request->standby_tasks_count >= 0) +
                (request->warmup_tasks_count >= 0);
    if (request->member_epoch != EPOCH_JOIN) {
        return given % 3 != 0              ? "The three lists of tasks must be given together."
               : request->topology != NULL ? "A member may give Topology only when it joins."
                                           : NULL;
    }
    if (request->rebalance_timeout_ms == -1 || request->topology == NULL) {
        return "A member must give RebalanceTimeoutMs and Topology when it joins.";
    }
    if (request->active_tasks_count != 0 || request->standby_tasks_count != 0 ||
        request->warmup_tasks_count != 0) {
        return "The lists of tasks must be empty when a member joins.";
    }
    for (int32_t s = 0; s < request->topology->subtopologies_count; s++) {
        if (request->topology->subtopologies[s].source_topic_regex_count > 0) {
            return "The streams protocol does not support patterns for source topics.";
        }
    }
    return NULL;
}

/* Reads the topology of a joining member. */
static bool read_topology(struct modern_call *call, struct topology *topology)
{
    assert(topology->record.bytes.data == NULL);
    const struct streams_group_heartbeat_request *request = call->request;
    struct streams_group_topology_value value = {
        request->topology->epoch, (struct SUBTOPOLOGY *)(void *)request->topology->subtopologies,
        request->topology->subtopologies_count};
    struct buffer record = {0};
    topology_sort(&value);
    record_value_encode(&record, &streams_group_topology_value_type, &value);
    topology_take(topology, buffer_view(&record));
    buffer_free(&record);
    const char *problem = topology_problem(topology);
    if (problem != NULL) {
        modern_fail(call, KAFKA_STREAMS_INVALID_TOPOLOGY, "%s", problem);
        return false;
    }
    if (!topology_is_visible(topology, call)) {
        modern_fail(call, KAFKA_TOPIC_AUTHORIZATION_FAILED, NULL);
        return false;
    }
    return true;
}

static bool fits_group(const struct heartbeat *heartbeat, const struct topology *given)
{
    const struct topology *own =
        heartbeat->group != NULL ? &heartbeat->group->streams->topology : NULL;
    if (own == NULL || own->record.bytes.data == NULL || given->record.bytes.data == NULL ||
        own->value.epoch > given->value.epoch ||
        view_equal(own->record.bytes, given->record.bytes)) {
        return true;
    }
    modern_fail(heartbeat->call, KAFKA_INVALID_REQUEST,
                "The topology differs from that of streams group %.*s. To change it, stop all "
                "members and use a new application.id, or delete the group.",
                VIEW_PRINT(heartbeat->group_id));
    return false;
}

static bool report(struct heartbeat *heartbeat, enum task_role role,
                   const struct REQUEST_TASKS *tasks, int32_t count)
{
    assert(count <= 0 || heartbeat->member != NULL);
    for (int32_t i = 0; i < count; i++) {
        const struct topology *topology = &heartbeat->group->streams->topology;
        int32_t s = topology_find(topology, tasks[i].subtopology_id);
        bool is_ready = topology->is_configured && topology->status == STREAMS_READY;
        bool is_valid = s >= 0 || !is_ready;
        for (int32_t k = 0; k < tasks[i].partitions_count && is_valid && is_ready; k++) {
            int32_t p = tasks[i].partitions[k];
            is_valid = p >= 0 && p < topology->task_counts[s];
        }
        if (!is_valid) {
            modern_fail(heartbeat->call, KAFKA_INVALID_REQUEST,
                        "The topology lacks a task that is listed for subtopology %.*s.",
                        VIEW_PRINT(tasks[i].subtopology_id));
            return false;
        }
        modern_report(heartbeat->member, &heartbeat->owned, task_topic(s, role),
                      tasks[i].partitions, tasks[i].partitions_count);
    }
    return true;
}

static bool report_all(struct heartbeat *heartbeat)
{
    const struct streams_group_heartbeat_request *request = heartbeat->call->request;
    if (request->active_tasks_count >= 0) {
        modern_report_begin(heartbeat->member, &heartbeat->owned);
    }
    return report(heartbeat, ROLE_ACTIVE, request->active_tasks, request->active_tasks_count) &&
           report(heartbeat, ROLE_STANDBY, request->standby_tasks, request->standby_tasks_count) &&
           report(heartbeat, ROLE_WARMUP, request->warmup_tasks, request->warmup_tasks_count);
}

/* A null field keeps its value, except the endpoint of a member that joins. */
static void update_member(const struct heartbeat *heartbeat)
{
    struct modern_call *call = heartbeat->call;
    const struct streams_group_heartbeat_request *request = call->request;
    struct modern_member *member = heartbeat->member;
    struct streams_group_member_metadata_value value =
        member->streams != NULL ? member->streams->value
                                : streams_group_member_metadata_value_default;
    struct streams_group_member_metadata_value_endpoint endpoint;
    if (member->streams == NULL) {
        value.instance_id = value.rack_id = VIEW_NULL;
    }
    value.instance_id = heartbeat_field(request->instance_id, value.instance_id);
    value.rack_id = heartbeat_field(request->rack_id, value.rack_id);
    value.process_id = heartbeat_field(request->process_id, value.process_id);
    value.client_id = heartbeat_text(call->context.client_id);
    value.client_host = heartbeat_text(call->context.client_host);
    if (request->rebalance_timeout_ms != -1) {
        value.rebalance_timeout_ms = request->rebalance_timeout_ms;
    }
    if (request->topology != NULL) {
        value.topology_epoch = request->topology->epoch;
        value.user_endpoint = NULL;
    }
    if (request->user_endpoint != NULL) {
        endpoint.host = request->user_endpoint->host;
        endpoint.port = request->user_endpoint->port;
        value.user_endpoint = &endpoint;
    }
    if (request->client_tags_count >= 0) {
        value.client_tags = (struct STORED_TAG *)(void *)request->client_tags;
        value.client_tags_count = request->client_tags_count;
    }
    (void)modern_member_update(member, &streams_group_member_metadata_value_type, &value);
}

static void keep_offsets(const struct topology *topology, struct task_offsets *kept,
                         const struct streams_group_heartbeat_request_task_offset *given,
                         int32_t count)
{
    if (count < 0) {
        return;
    }
    kept->items = state_resize(kept->items, (size_t)count + 1, sizeof *kept->items);
    kept->count = 0;
    for (int32_t i = 0; i < count; i++) {
        int32_t s = topology_find(topology, given[i].subtopology_id);
        if (s >= 0) {
            kept->items[kept->count++] =
                (struct task_offset){s, given[i].partition, given[i].offset};
        }
    }
}

/* Null, or why the group's assignment is not current. */
static const char *assign(struct modern_group *group)
{
    assert(!group->needs_refresh);
    struct streams_group *streams = group->streams;
    int64_t waited_ms = modern_now(group) - streams->first_join_ms;
    if (streams->first_join_ms != 0 && waited_ms >= 0 &&
        waited_ms <
            modern_number(group->all, group->id, GROUP_CONFIG_STREAMS_INITIAL_REBALANCE_DELAY_MS)) {
        return "The assignment waits for the initial rebalance delay.";
    }
    streams->first_join_ms = 0;
    return heartbeat_assign(group) ? NULL : "The assignment waits for the assignment interval.";
}

static void enter(struct heartbeat *heartbeat, const struct topology *given)
{
    heartbeat_enter(heartbeat);
    struct modern_group *group = heartbeat->group;
    struct streams_group *streams = group->streams;
    if (heartbeat->has_joined && modern_member_count(group) == 1) {
        streams->first_join_ms = modern_now(group);
    }
    if (streams->topology.record.bytes.data == NULL && given->record.bytes.data != NULL) {
        topology_take(&streams->topology, given->record.bytes);
        modern_save_encoded(group, streams_group_topology_key_type.id, VIEW_NULL,
                            given->record.bytes);
    }
    if (streams->standby_replicas !=
        modern_number(group->all, group->id, GROUP_CONFIG_STREAMS_NUM_STANDBY_REPLICAS)) {
        group->needs_refresh = true;
    }
}

static void note_shutdown(const struct heartbeat *heartbeat)
{
    const struct streams_group_heartbeat_request *request = heartbeat->call->request;
    assert(heartbeat->group != NULL);
    struct streams_group *streams = heartbeat->group->streams;
    if (request->shutdown_application && streams->shutdown_by.data == NULL) {
        streams->shutdown_by = coordinator_text_copy(heartbeat->member_id);
    }
}

static void update(struct heartbeat *heartbeat, const struct topology *given)
{
    const struct streams_group_heartbeat_request *request = heartbeat->call->request;
    enter(heartbeat, given);
    note_shutdown(heartbeat);
    struct modern_group *group = heartbeat->group;
    struct modern_member *member = heartbeat->member;
    struct streams_group *streams = group->streams;
    uint64_t old_process = member->process;
    uint64_t old_changes = group->changes;
    bool had_endpoint = member->streams != NULL && member->streams->value.user_endpoint != NULL;
    update_member(heartbeat);
    assert(member->streams != NULL);
    bool is_updated = group->changes != old_changes;
    keep_offsets(&streams->topology, &member->streams->offsets, request->task_offsets,
                 request->task_offsets_count);
    keep_offsets(&streams->topology, &member->streams->end_offsets, request->task_end_offsets,
                 request->task_end_offsets_count);
    heartbeat_refresh(
        group, heartbeat->has_joined || member->process != old_process ? member : NULL, "joined");
    const char *delay = assign(group);
    bool has_changed = heartbeat_reconcile(heartbeat, false);
    if ((has_changed || is_updated) &&
        (had_endpoint || member->streams->value.user_endpoint != NULL)) {
        streams->endpoints_epoch = streams->endpoints_epoch % INT32_MAX + 1;
    }
    if (streams->topology.status == STREAMS_MISSING_INTERNAL_TOPICS) {
        streams_create_topics(heartbeat->call, group);
    }
    streams_fill_response(heartbeat, has_changed, delay);
}

static void run(struct heartbeat *heartbeat, const struct topology *given)
{
    struct modern_call *call = heartbeat->call;
    struct streams_group_heartbeat_response *response = call->response;
    if (!heartbeat_find(heartbeat) || !fits_group(heartbeat, given)) {
        return;
    }
    bool leaves = heartbeat->epoch < EPOCH_JOIN;
    if (!leaves && (!report_all(heartbeat) || !heartbeat_check_epoch(heartbeat))) {
        return;
    }
    response->member_id = heartbeat->member_id;
    response->member_epoch = heartbeat->epoch;
    response->status_count = 0;
    if (leaves) {
        note_shutdown(heartbeat);
        heartbeat_leave(heartbeat);
    } else {
        update(heartbeat, given);
    }
    assert(heartbeat->group != NULL);
    modern_respond(call, heartbeat->group);
}

void streams_heartbeat(struct modern_call *call)
{
    assert(call->api == API_STREAMS_GROUP_HEARTBEAT);
    const struct streams_group_heartbeat_request *request = call->request;
    struct heartbeat heartbeat = {call,
                                  &streams_group_type,
                                  request->group_id,
                                  request->member_id,
                                  request->instance_id,
                                  request->rack_id,
                                  request->member_epoch};
    if (!heartbeat_validate(&heartbeat)) {
        return;
    }
    const char *problem = invalid_field(request);
    struct topology given = {0};
    if (problem != NULL) {
        modern_fail(call, KAFKA_INVALID_REQUEST, "%s", problem);
    } else if (request->topology == NULL || read_topology(call, &given)) {
        run(&heartbeat, &given);
    }
    kept_value_free(&given.record);
}
