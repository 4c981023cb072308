/* StreamsGroupDescribe, with tasks translated into partitions. */
#include "client/admin/streams_groups.h"

#include <assert.h>

#include "client/util/pattern.h"

#define INTERNAL_TOPIC_NAMES                                                \
    ".*-(changelog|repartition|subscription-(registration|response)-topic|" \
    "KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\\d+-topic)"

static int compare_members(const void *a, const void *b)
{
    const struct streams_group_describe_response_member *left = a;
    const struct streams_group_describe_response_member *right = b;
    return view_compare(left->member_id, right->member_id);
}

static void add_internal(struct arena *arena, struct streams_description *streams, struct view name)
{
    const char *topic = text_of(arena, name);
    if (ARRAY_FIND(streams->input_topics, topic) == NULL) {
        strings_add(arena, &streams->internal_topics, topic);
    }
}

static void collect_topics(struct arena *arena, struct streams_description *streams)
{
    const struct streams_group_describe_response_topology *topology = streams->response->topology;
    assert(topology != NULL);
    EACH_FIELD(subtopology, topology->subtopologies) {
        EACH_FIELD(topic, subtopology->source_topics) {
            strings_add(arena, &streams->input_topics, text_of(arena, *topic));
        }
    }
    strings_sort_unique(&streams->input_topics);
    EACH_FIELD(subtopology, topology->subtopologies) {
        EACH_FIELD(topic, subtopology->repartition_source_topics) {
            add_internal(arena, streams, topic->name);
        }
        EACH_FIELD(topic, subtopology->state_changelog_topics) {
            add_internal(arena, streams, topic->name);
        }
    }
    strings_sort_unique(&streams->internal_topics);
}

static void add_task_partitions(struct arena *arena,
                                const struct streams_group_describe_response_topology *topology,
                                const struct streams_group_describe_response_task_ids *tasks,
                                struct topic_partitions *partitions)
{
    if (topology == NULL) {
        return;
    }
    EACH_FIELD(subtopology, topology->subtopologies) {
        if (!view_equal(subtopology->subtopology_id, tasks->subtopology_id)) {
            continue;
        }
        EACH_FIELD(topic, subtopology->source_topics) {
            admin_add_partitions(arena, *topic, INTS_OF(tasks->partitions), partitions);
        }
        EACH_FIELD(topic, subtopology->repartition_source_topics) {
            admin_add_partitions(arena, topic->name, INTS_OF(tasks->partitions), partitions);
        }
    }
}

static void collect_members(struct arena *arena, struct streams_description *streams)
{
    assert(streams->group.members.count == 0);
    EACH_FIELD(found, streams->response->members) {
        struct group_member *member = ARRAY_PUSH(arena, streams->group.members);
        *member = (struct group_member){.id = text_of(arena, found->member_id),
                                        .instance_id = text_of(arena, found->instance_id),
                                        .client_id = text_of(arena, found->client_id),
                                        .host = text_of(arena, found->client_host),
                                        .epoch = found->member_epoch,
                                        .protocol = -1};
        EACH_FIELD(tasks, found->assignment.active_tasks) {
            add_task_partitions(arena, streams->response->topology, tasks, &member->assignment);
        }
        admin_sort_unique(&member->assignment);
    }
}

static void take_group(struct arena *arena,
                       struct streams_group_describe_response_described_group *found,
                       struct streams_description *streams)
{
    array_sort(found->members, found->members_count, sizeof *found->members, compare_members);
    streams->group.type = GROUP_TYPE_STREAMS;
    streams->group.state = text_of(arena, found->group_state);
    streams->group.assignor = text_of(arena, found->assignor_name);
    streams->group.epoch = found->group_epoch;
    streams->group.assignment_epoch = found->assignment_epoch;
    streams->response = found;
    if (found->topology != NULL) {
        collect_topics(arena, streams);
    }
    collect_members(arena, streams);
}

struct streams_description *admin_describe_streams_groups(struct client *client,
                                                          struct arena *arena, struct strings ids,
                                                          bool with_nodes)
{
    const struct streams_group_describe_request request = {text_views(arena, ids), ids.count, false,
                                                           with_nodes};
    const struct list_result *results = admin_call_list(
        client, arena, TO_COORDINATOR(NULL),
        (struct channel_request){API_STREAMS_GROUP_DESCRIBE, &request, .min_version = with_nodes});
    struct streams_description *all = ARRAY_NEW(arena, ids.count, struct streams_description);
    for (int32_t i = 0; i < ids.count; i++) {
        all[i].group = admin_begin_description(ids.items[i], &results[i]);
        if (results[i].item != NULL) {
            take_group(arena, results[i].item, &all[i]);
        }
    }
    return all;
}

bool admin_is_streams_internal(struct arena *arena, const char *application, const char *topic)
{
    assert(application != NULL && topic != NULL);
    struct strings matches = {0};
    return text_starts_with(topic, text_format(arena, "%s-", application)) &&
           pattern_select(arena, INTERNAL_TOPIC_NAMES, (struct strings){&topic, 1}, &matches) ==
               NULL &&
           matches.count == 1;
}
