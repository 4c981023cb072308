/* DescribeSurvivors: what an unclean election of all partitions would do. It changes nothing. */
#include "broker/api/grants/handlers.h"
#include "broker/api/grants/survey.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "messages/extensions.h"

static void add_topic(void *context, struct topic_image *topic)
{
    struct survey *survey = context;
    const struct broker *broker = survey->request->home->broker;
    for (uint32_t i = 0; i < topic->group_count; i++) {
        int32_t leader = directory_get(broker->directory, topic->groups[i].id).leader;
        if (leader < 0 || !peers_is_alive(broker, leader)) {
            survey_add(survey, topic, &topic->groups[i]);
        }
    }
}

static void add_rows(struct request *request, const struct surveyed_group *group,
                     struct buffer *rows)
{
    const struct surveyed_replica *survivor = group->survivor;
    struct describe_survivors_response_partition row = {
        .topic = arena_copy(&request->arena, group->topic->name),
        .error_message = survivor == NULL ? view_text(group->obstacle) : VIEW_NULL,
        .survivor = survivor != NULL ? survivor->node : -1,
        .lost = request_take(request, (size_t)group->place->replica_count, sizeof(int32_t))};
    for (int32_t i = 0; group->replicas != NULL && i < group->place->replica_count; i++) {
        if (!group->replicas[i].state.can_vote) {
            row.lost[row.lost_count++] = group->replicas[i].node;
        }
    }
    for (int32_t at = 0; row.partition_index < group->topic->partition_count;
         row.partition_index++) {
        if (topic_image_group(group->topic, row.partition_index) == group->place) {
            bool is_known = survivor != NULL && at < survivor->state.end_offsets_count;
            row.end_offset = is_known ? survivor->state.end_offsets[at++] : -1;
            buffer_append(rows, &row, sizeof row);
        }
    }
}

static void respond(struct survey *survey)
{
    struct request *request = survey->request;
    struct buffer rows = {0};
    for (size_t i = 0; i < survey->count; i++) {
        add_rows(request, &survey->groups[i], &rows);
    }
    survey_free(survey);
    const struct describe_survivors_response response = {
        .partitions = (void *)rows.data,
        .partitions_count = (int32_t)(rows.length / sizeof *response.partitions)};
    request_answer(request, request->home, &response);
    buffer_free(&rows);
}

void describe_survivors_handle(struct request *request)
{
    struct survey *survey = request_take(request, 1, sizeof *survey);
    survey->request = request;
    metadata_each_topic(request->home->metadata, add_topic, survey);
    survey_run(survey, respond);
}
