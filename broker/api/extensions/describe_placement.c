/* DescribePlacement: the input of a reassignment plan, from this shard's images. Metadata shows
 * neither cordons nor partition groups. Like DescribeLogDirs, it names all topics to a client that
 * may describe the cluster; a plan that omitted some would not empty a broker. */
#include <assert.h>

#include "broker/api/extensions/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/cluster_image.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/request.h"
#include "messages/extensions.h"

static struct describe_placement_response_topic describe_topic(struct request *request,
                                                               const struct topic_image *topic)
{
    struct describe_placement_response_group *groups =
        request_take(request, topic->group_count + 1, sizeof *groups);
    int32_t *numbers = request_take(request, (size_t)topic->partition_count + 1, sizeof *numbers);
    for (int32_t p = 0; p < topic->partition_count; p++) {
        assert(topic->slots[p] < topic->group_count);
        groups[topic->slots[p]].partitions_count++;
    }
    for (uint32_t g = 0; g < topic->group_count; g++) {
        groups[g].partitions = numbers;
        numbers += groups[g].partitions_count;
        groups[g].partitions_count = 0;
        /* The codec only reads them. */
        groups[g].replicas = (int32_t *)(uintptr_t)partition_group_target(
            &topic->groups[g], &groups[g].replicas_count);
    }
    for (int32_t p = 0; p < topic->partition_count; p++) {
        struct describe_placement_response_group *group = &groups[topic->slots[p]];
        group->partitions[group->partitions_count++] = p;
    }
    return (struct describe_placement_response_topic){
        .name = topic->name, .groups = groups, .groups_count = (int32_t)topic->group_count};
}

void describe_placement_handle(struct request *request)
{
    const struct cluster_image *cluster = request->home->metadata->cluster;
    const struct topic_index *topics = &request->home->metadata->topics_by_name;
    struct describe_placement_response response = describe_placement_response_default;
    assert(cluster->broker_count > 0);
    response.brokers =
        request_take(request, (size_t)cluster->broker_count, sizeof *response.brokers);
    for (int32_t i = 0; i < cluster->broker_count; i++) {
        const struct cluster_broker *broker = &cluster->brokers[i];
        response.brokers[response.brokers_count++] = (struct describe_placement_response_broker){
            .broker_id = broker->id,
            .rack = broker->rack,
            .is_fenced = broker->is_fenced || broker->is_stopping,
            .is_cordoned = broker->is_cordoned};
    }
    response.topics = request_take(request, topics->count + 1, sizeof *response.topics);
    uint32_t cursor = 0;
    const struct topic_image *topic;
    while ((topic = topic_index_next(topics, &cursor)) != NULL) {
        response.topics[response.topics_count++] = describe_topic(request, topic);
    }
    request_answer(request, request->home, &response);
}
