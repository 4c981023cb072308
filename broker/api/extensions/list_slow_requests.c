/* ListSlowRequests: each shard copies its table. */
#include "broker/api/extensions/handlers.h"
#include "broker/diagnostics/diagnostics.h"
#include "broker/diagnostics/slow_requests.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/authorize.h"
#include "broker/request/fan_out.h"
#include "io/clock.h"
#include "messages/steering.h"

struct slow_part {
    struct part part;
    struct slow_requests table;
};

static void sample(struct shard *shard, struct part *base)
{
    if (shard->broker->diagnostics != NULL && *diagnostics_slow_requests(shard) != NULL) {
        container_of(base, struct slow_part, part)->table = **diagnostics_slow_requests(shard);
    }
    part_done(shard, base);
}

static void add_request(struct request *request, const struct slow_request *slow,
                        struct list_slow_requests_response *response)
{
    const struct topic_image *topic = metadata_topic_by_id(request->home->metadata, slow->topic_id);
    if (topic != NULL &&
        !request_may_quietly(request, request->home, ACL_DESCRIBE, ACL_TOPIC, topic->name)) {
        return;
    }
    response->requests[response->requests_count++] = (struct list_slow_requests_response_request){
        .time_ms = slow->time_ms,
        .api_key = slow->api_key,
        .error = slow->error,
        .client_id = view_text(slow->client_id),
        .user = view_text(slow->user),
        .address = view_text(slow->address),
        .topic = topic != NULL ? topic->name : VIEW_NULL,
        .partition = topic != NULL ? slow->partition : -1,
        .queue_us = (int64_t)slow->phases_us[TIME_QUEUE],
        .handling_us = (int64_t)slow->phases_us[TIME_HANDLING],
        .sync_us = (int64_t)slow->phases_us[TIME_SYNC],
        .replication_us = (int64_t)slow->phases_us[TIME_REPLICATION],
        .throttle_us = (int64_t)slow->phases_us[TIME_THROTTLE]};
}

static void respond(struct request *request)
{
    const struct slow_part *parts = request->state;
    size_t count = (size_t)request->home->broker->shard_count;
    uint64_t period = clock_monotonic_ms() / SLOW_PERIOD_MS;
    struct list_slow_requests_response response = {
        .requests = request_take(request, count * 2 * SLOW_OF_PERIOD, sizeof *response.requests)};
    for (const struct slow_part *part = parts; part < parts + count; part++) {
        for (int i = 0; i < 2 * SLOW_OF_PERIOD; i++) {
            const struct slow_request *slow = &part->table.entries[i];
            if (slow->rank_us > 0 && slow->period + 1 >= period) {
                add_request(request, slow, &response);
            }
        }
    }
    request_answer(request, request->home, &response);
}

void list_slow_requests_handle(struct request *request)
{
    fan_out_go(fan_out_to_shards(request, sizeof(struct slow_part), sample, respond));
}
