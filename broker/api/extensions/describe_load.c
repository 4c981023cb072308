/* DescribeLoad: the sums of the shards' counters. Its cost is independent of the topic count. */
#include <assert.h>

#include "broker/api/extensions/handlers.h"
#include "broker/net/connection.h"
#include "broker/node.h"
#include "broker/request/fan_out.h"
#include "io/clock.h"
#include "io/process.h"
#include "messages/api_keys.h"
#include "messages/extensions.h"
#include "storage/log_dir.h"
#include "storage/space/pinned_bytes.h"

struct load_part {
    struct part part;
    struct client_traffic traffic;
    struct histogram produce_latency;
    uint64_t connections;
};

static void sample(struct shard *shard, struct part *base)
{
    struct load_part *part = container_of(base, struct load_part, part);
    assert(part_shard(base) == shard);
    part->traffic = shard->counters.traffic;
    part->produce_latency = shard->counters.requests[API_PRODUCE];
    part->connections = atomic_load(&shard->connections->count);
    part_done(shard, base);
}

static void respond(struct request *request)
{
    const struct broker *broker = request->home->broker;
    const struct load_part *parts = request->state;
    struct describe_load_response response = describe_load_response_default;
    int64_t latency[HISTOGRAM_BOUNDS + 1] = {0};
    assert(parts != NULL);
    for (const struct load_part *part = parts; part < parts + broker->shard_count; part++) {
        response.records_in += (int64_t)part->traffic.records_in;
        response.bytes_in += (int64_t)part->traffic.bytes_in;
        response.bytes_out += (int64_t)part->traffic.bytes_out;
        response.connections += (int64_t)part->connections;
        for (int i = 0; i <= HISTOGRAM_BOUNDS; i++) {
            latency[i] += (int64_t)part->produce_latency.counts[i];
        }
    }
    response.produce_latency = latency;
    response.produce_latency_count = HISTOGRAM_BOUNDS + 1;
    response.time_ms = clock_wall_ms();
    response.resident_bytes = process_resident_bytes();
    response.pinned_bytes = pinned_bytes_read(broker->data_path);
    bool has_space = false;
    for (int i = 0; i < broker->dir_count; i++) { /* the one with the least free space */
        uint64_t free_bytes;
        uint64_t size_bytes;
        if ((i == METADATA_DIR || !data_dir_is_offline(&broker->dirs[i])) &&
            log_dir_space(broker->dirs[i].log_dir, &free_bytes, &size_bytes) == STATUS_OK &&
            (!has_space || (int64_t)free_bytes < response.disk_free_bytes)) {
            has_space = true;
            response.disk_free_bytes = (int64_t)free_bytes;
            response.disk_size_bytes = (int64_t)size_bytes;
        }
    }
    request_answer(request, request->home, &response);
}

void describe_load_handle(struct request *request)
{
    int count = request->home->broker->shard_count;
    struct load_part *parts = request_take(request, (size_t)count, sizeof *parts);
    struct fan_out *fan = fan_out_begin(request, sample, respond);
    request->state = parts;
    for (int i = 0; i < count; i++) {
        fan_out_add_shard(fan, &parts[i].part, i);
    }
    fan_out_go(fan);
}
