/* SampleReplicas: the size and the write counter of each local replica, for the balancer. */
#include <assert.h>

#include "features/balance/api/handlers.h"
#include "base/min_max.h"
#include "broker/node.h"
#include "broker/replica/status.h"
#include "broker/request/fan_out.h"
#include "messages/balance.h"
#include "messages/errors.h"
#include "storage/log_dir.h"

struct sample_part {
    struct part part;
    struct buffer reports; /* struct sample_replicas_response_group */
};

static void sample(struct shard *shard, struct part *base)
{
    struct sample_part *part = container_of(base, struct sample_part, part);
    assert(part_shard(base) == shard);
    replicas_sample_loads(shard->replicas, &part->reports);
    part_done(shard, base);
}

static void respond(struct request *request)
{
    const struct broker *broker = request->home->broker;
    struct sample_part *parts = request->state;
    struct sample_replicas_response response = {0};
    struct buffer all = {0};
    for (int i = 0; i < broker->shard_count; i++) {
        struct view reports = buffer_view(&parts[i].reports);
        buffer_append(&all, reports.data, reports.length);
        buffer_free(&parts[i].reports);
    }
    assert(all.length % sizeof *response.groups == 0);
    response.groups = (void *)all.data;
    response.groups_count = (int32_t)(all.length / sizeof *response.groups);
    for (int i = 0; i < broker->dir_count; i++) {
        uint64_t free_bytes;
        uint64_t size_bytes;
        if (!data_dir_is_offline(&broker->dirs[i]) &&
            log_dir_space(broker->dirs[i].log_dir, &free_bytes, &size_bytes) == STATUS_OK &&
            size_bytes < INT64_MAX / DATA_DIRS_MAX && free_bytes <= size_bytes) {
            response.disk_free_bytes += (int64_t)free_bytes;
            response.disk_size_bytes += (int64_t)size_bytes;
            response.limit_bytes +=
                min_i64(atomic_load(&broker->dirs[i].limit_bytes), (int64_t)size_bytes);
        }
    }
    if (broker->storage_failure != STATUS_OK) {
        response.error_code = KAFKA_KAFKA_STORAGE_ERROR;
    }
    request_answer(request, request->home, &response);
    buffer_free(&all);
}

void sample_replicas_handle(struct request *request)
{
    fan_out_go(fan_out_to_shards(request, sizeof(struct sample_part), sample, respond));
}
