/* DescribeRemoteLogs: the remote sizes of the partitions that this broker leads. Like
 * DescribeLogDirs, it names all topics to a client that may describe the cluster. */
#include "broker/api/extensions/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/replica/status.h"
#include "broker/request/fan_out.h"
#include "messages/backups.h"

struct sizes_part {
    struct part part;
    struct buffer sizes; /* struct partition_figure */
};

static void sample(struct shard *shard, struct part *base)
{
    replicas_remote_bytes(shard->replicas, &container_of(base, struct sizes_part, part)->sizes);
    part_done(shard, base);
}

static void respond(struct request *request)
{
    struct sizes_part *parts = request->state;
    struct describe_remote_logs_response response = {0};
    struct buffer logs = {0};
    for (int s = 0; s < request->home->broker->shard_count; s++) {
        const struct partition_figure *sizes = (const void *)parts[s].sizes.data;
        for (size_t i = 0; i < parts[s].sizes.length / sizeof *sizes; i++) {
            const struct topic_image *topic =
                metadata_topic_by_id(request->home->metadata, sizes[i].topic_id);
            if (topic != NULL) {
                const struct describe_remote_logs_response_log log = {.topic = topic->name,
                                                                      .partition =
                                                                          sizes[i].partition,
                                                                      .size_bytes = sizes[i].value};
                buffer_append(&logs, &log, sizeof log);
                response.logs_count++;
            }
        }
        buffer_free(&parts[s].sizes);
    }
    response.logs = (void *)logs.data;
    request_answer(request, request->home, &response);
    buffer_free(&logs);
}

void describe_remote_logs_handle(struct request *request)
{
    fan_out_go(fan_out_to_shards(request, sizeof(struct sizes_part), sample, respond));
}
