/* StreamsGroupDescribe. */
#include <assert.h>

#include "broker/coordinator/group/streams/response.h"
#include "messages/streams_group_describe.h"

#define DESCRIBED_GROUP streams_group_describe_response_described_group
#define DESCRIBED_TASKS streams_group_describe_response_task_ids
#define DESCRIBED_TOPIC streams_group_describe_response_topic_info

enum { TOPOLOGY_DESCRIPTION_NOT_STORED = 1 };

static struct DESCRIBED_TASKS *describe_tasks(struct modern_call *call,
                                              const struct modern_group *group,
                                              const struct assignment *set, enum task_role role,
                                              int32_t *count)
{
    const struct streams_group_heartbeat_response_task_ids *tasks =
        streams_list_tasks(call, group, set, role, count);
    struct DESCRIBED_TASKS *list = modern_list_of(call, *count, NULL, sizeof *list, count);
    for (int32_t i = 0; i < *count; i++) {
        list[i] = (struct DESCRIBED_TASKS){tasks[i].subtopology_id, tasks[i].partitions,
                                           tasks[i].partitions_count};
    }
    return list;
}

static void describe_assignment(struct modern_call *call, const struct modern_group *group,
                                const struct assignment *set,
                                struct streams_group_describe_response_assignment *out)
{
    out->active_tasks = describe_tasks(call, group, set, ROLE_ACTIVE, &out->active_tasks_count);
    out->standby_tasks = describe_tasks(call, group, set, ROLE_STANDBY, &out->standby_tasks_count);
}

static struct streams_group_describe_response_task_offset *
describe_offsets(struct modern_call *call, const struct modern_group *group,
                 const struct task_offsets *offsets, int32_t *count)
{
    const struct SUBTOPOLOGY *subtopologies = group->streams->topology.value.subtopologies;
    struct streams_group_describe_response_task_offset *list =
        modern_list_of(call, offsets->count, NULL, sizeof *list, count);
    for (int32_t i = 0; i < *count; i++) {
        const struct task_offset *at = &offsets->items[i];
        list[i] = (struct streams_group_describe_response_task_offset){
            modern_copy(call, subtopologies[at->subtopology].subtopology_id), at->partition,
            at->offset};
    }
    return list;
}

static void describe_member(struct modern_call *call, const struct modern_member *member,
                            struct streams_group_describe_response_member *out)
{
    const struct streams_group_member_metadata_value *own = &member->streams->value;
    int32_t count;
    out->member_id = modern_copy(call, member->id);
    out->member_epoch = member->epoch;
    out->instance_id = modern_copy(call, own->instance_id);
    out->rack_id = modern_copy(call, own->rack_id);
    out->client_id = modern_copy(call, own->client_id);
    out->client_host = modern_copy(call, own->client_host);
    out->topology_epoch = own->topology_epoch;
    out->process_id = modern_copy(call, own->process_id);
    if (own->user_endpoint != NULL) {
        out->user_endpoint = modern_list_of(call, 1, NULL, sizeof *out->user_endpoint, &count);
        if (out->user_endpoint != NULL) {
            out->user_endpoint->host = modern_copy(call, own->user_endpoint->host);
            out->user_endpoint->port = own->user_endpoint->port;
        }
    }
    out->client_tags = modern_list_of(call, own->client_tags_count, NULL, sizeof *out->client_tags,
                                      &out->client_tags_count);
    for (int32_t i = 0; i < out->client_tags_count; i++) {
        out->client_tags[i].key = modern_copy(call, own->client_tags[i].key);
        out->client_tags[i].value = modern_copy(call, own->client_tags[i].value);
    }
    out->task_offsets =
        describe_offsets(call, member->group, &member->streams->offsets, &out->task_offsets_count);
    out->task_end_offsets = describe_offsets(call, member->group, &member->streams->end_offsets,
                                             &out->task_end_offsets_count);
    describe_assignment(call, member->group, &member->assigned, &out->assignment);
    describe_assignment(call, member->group, &member->target, &out->target_assignment);
}

static struct DESCRIBED_TOPIC *describe_topics(struct modern_call *call,
                                               const struct topology *topology,
                                               const struct TOPIC_INFO *topics, int32_t wanted,
                                               int32_t *count)
{
    bool is_sized = topology->status == STREAMS_READY;
    struct DESCRIBED_TOPIC *list = modern_list_of(call, wanted, NULL, sizeof *list, count);
    for (int32_t i = 0; i < *count; i++) {
        const struct internal_topic *internal = topology_internal(topology, topics[i].name);
        struct DESCRIBED_TOPIC *out = &list[i];
        assert(internal != NULL);
        out->name = modern_copy(call, topics[i].name);
        out->partitions = is_sized ? internal->partition_count : topics[i].partitions;
        out->replication_factor = topics[i].replication_factor;
        out->topic_configs = modern_list_of(call, topics[i].topic_configs_count, NULL,
                                            sizeof *out->topic_configs, &out->topic_configs_count);
        for (int32_t k = 0; k < out->topic_configs_count; k++) {
            out->topic_configs[k].key = modern_copy(call, topics[i].topic_configs[k].key);
            out->topic_configs[k].value = modern_copy(call, topics[i].topic_configs[k].value);
        }
    }
    return list;
}

static void describe_topology(struct modern_call *call, const struct topology *topology,
                              struct streams_group_describe_response_topology *out)
{
    assert(topology->is_configured);
    out->epoch = topology->value.epoch;
    out->subtopologies = modern_list_of(call, topology->value.subtopologies_count, NULL,
                                        sizeof *out->subtopologies, &out->subtopologies_count);
    for (int32_t s = 0; s < out->subtopologies_count; s++) {
        const struct SUBTOPOLOGY *in = &topology->value.subtopologies[s];
        struct streams_group_describe_response_subtopology *at = &out->subtopologies[s];
        at->subtopology_id = modern_copy(call, in->subtopology_id);
        at->source_topics = modern_copy_texts(call, in->source_topics, in->source_topics_count,
                                              &at->source_topics_count);
        at->repartition_sink_topics =
            modern_copy_texts(call, in->repartition_sink_topics, in->repartition_sink_topics_count,
                              &at->repartition_sink_topics_count);
        at->state_changelog_topics =
            describe_topics(call, topology, in->state_changelog_topics,
                            in->state_changelog_topics_count, &at->state_changelog_topics_count);
        at->repartition_source_topics = describe_topics(
            call, topology, in->repartition_source_topics, in->repartition_source_topics_count,
            &at->repartition_source_topics_count);
    }
}

static void describe_group(struct modern_call *call, struct view id, struct DESCRIBED_GROUP *out)
{
    const struct streams_group_describe_request *request = call->request;
    const struct modern_group *group =
        modern_find_described(call, &streams_group_type, id, &out->error_code, &out->error_message);
    out->group_id = id;
    if (group == NULL) {
        return;
    }
    struct topology *topology = &group->streams->topology;
    if (!topology_is_visible(topology, call)) {
        out->error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
        out->error_message = VIEW_LITERAL(MODERN_HIDDEN_TOPICS);
        return;
    }
    if (!topology->is_configured) {
        (void)topology_configure(topology, call->all);
    }
    int32_t count;
    out->group_state = view_text(modern_state_name(group));
    out->group_epoch = group->epoch;
    out->assignment_epoch = group->assignment_epoch;
    out->assignor_name = VIEW_LITERAL("sticky");
    out->topology_description_status =
        request->include_topology_description ? TOPOLOGY_DESCRIPTION_NOT_STORED : 0;
    out->topology = modern_list_of(call, 1, NULL, sizeof *out->topology, &count);
    if (out->topology != NULL) {
        describe_topology(call, topology, out->topology);
    }
    out->members = modern_list_of(call, (int64_t)modern_member_count(group),
                                  &streams_group_describe_response_member_default,
                                  sizeof *out->members, &out->members_count);
    const struct modern_member *member = group->members;
    for (int32_t i = 0; i < out->members_count; i++, member = member->hh.next) {
        assert(member != NULL);
        describe_member(call, member, &out->members[i]);
    }
}

void streams_describe_groups(struct modern_call *call)
{
    assert(call->api == API_STREAMS_GROUP_DESCRIBE);
    const struct streams_group_describe_request *request = call->request;
    struct streams_group_describe_response *response = call->response;
    response->groups = modern_list_of(call, request->group_ids_count,
                                      &streams_group_describe_response_described_group_default,
                                      sizeof *response->groups, &response->groups_count);
    for (int32_t i = 0; i < response->groups_count; i++) {
        describe_group(call, request->group_ids[i], &response->groups[i]);
    }
    modern_respond(call, NULL);
}
