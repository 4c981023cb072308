/* ListDelayed: the waiting records of the topics that the client may describe. It visits only the
 * partitions that have a delay store and are led here. */
#include <assert.h>

#include "broker/api/extensions/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/status.h"
#include "broker/request/authorize.h"
#include "broker/request/fan_out.h"
#include "messages/extensions.h"

struct delayed_part {
    struct part part;
    struct buffer
        found; /* struct partition_figure; the request's arena is for its home shard only */
    bool is_loading;
};

static void sample(struct shard *shard, struct part *base)
{
    struct delayed_part *part = container_of(base, struct delayed_part, part);
    part->is_loading = !replicas_delayed_records(shard->replicas, &part->found);
    part_done(shard, base);
}

static void add_topics(struct request *request, const struct buffer *found,
                       struct list_delayed_response *response)
{
    const struct partition_figure *all = (const void *)found->data;
    assert(found->length % sizeof *all == 0);
    for (size_t i = 0; i < found->length / sizeof *all; i++) {
        const struct topic_image *topic =
            metadata_topic_by_id(request->home->metadata, all[i].topic_id);
        if (topic != NULL &&
            request_may_quietly(request, request->home, ACL_DESCRIBE, ACL_TOPIC, topic->name)) {
            response->topics[response->topics_count++] =
                (struct list_delayed_response_topic){topic->name, all[i].value, all[i].partition};
        }
    }
}

static void respond(struct request *request)
{
    struct delayed_part *parts = request->state;
    int count = request->home->broker->shard_count;
    struct list_delayed_response response = list_delayed_response_default;
    size_t total = 0;
    for (int i = 0; i < count; i++) {
        total += parts[i].found.length / sizeof(struct partition_figure);
    }
    response.topics = request_take(request, total + 1, sizeof *response.topics);
    for (int i = 0; i < count; i++) {
        add_topics(request, &parts[i].found, &response);
        response.is_loading |= parts[i].is_loading;
        buffer_free(&parts[i].found);
    }
    request_answer(request, request->home, &response);
}

void list_delayed_handle(struct request *request)
{
    fan_out_go(fan_out_to_shards(request, sizeof(struct delayed_part), sample, respond));
}
