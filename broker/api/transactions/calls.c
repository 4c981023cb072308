/* Each part has an arena of its own, because parts run on several shards at once. */
#include "broker/api/transactions/calls.h"

#include <assert.h>

#include "broker/metadata/topic_image.h"

enum { PART_ARENA_BYTES = 64 * 1024 * 1024 };

bool transaction_calls_exceed(struct request *request, int64_t count)
{
    if (count > TRANSACTION_CALLS_MOST) {
        request_refuse(request, "more than 100,000 transactions or partitions in one request");
    }
    return count > TRANSACTION_CALLS_MOST;
}

static void answered(struct coordinator_call *call, enum api_key api, const void *response)
{
    struct transaction_part *part = container_of(call, struct transaction_part, call.call);
    assert(response == &part->call.request);
    (void)api;
    (void)response; /* the result is in the part */
    part_done(call->shard, &part->part);
}

static void run_part(struct shard *shard, struct part *base)
{
    struct transaction_part *part = container_of(base, struct transaction_part, part);
    coordinators_call(shard, base->group_id, base->partition, &part->call.call);
}

static void release(struct request *request)
{
    struct transaction_calls *calls = request->state;
    for (int32_t i = 0; i < calls->count; i++) {
        arena_free(&calls->parts[i].arena);
    }
}

struct transaction_calls *transaction_calls_begin(struct request *request, int32_t count,
                                                  void (*respond)(struct request *request))
{
    assert(count >= 0 && request->state == NULL);
    struct transaction_calls *calls = request_take(request, 1, sizeof *calls);
    calls->parts = request_take(request, (size_t)count, sizeof *calls->parts);
    calls->count = count;
    calls->fan = fan_out_begin(request, run_part, respond);
    request->state = calls;
    request->release = release;
    for (int32_t i = 0; i < count; i++) {
        struct transaction_part *part = &calls->parts[i];
        arena_init(&part->arena, PART_ARENA_BYTES);
        part->call.call = (struct coordinator_call){.type = &transaction_coordinator_type,
                                                    .api = (enum api_key)request->api_key,
                                                    .request = &part->call.request,
                                                    .arena = &part->arena,
                                                    .answered = answered,
                                                    .client = request};
    }
    return calls;
}

void transaction_calls_go(struct request *request)
{
    struct transaction_calls *calls = request->state;
    const struct topic_image *topic = transaction_topic(request->home);
    for (int32_t i = 0; i < calls->count; i++) {
        struct transaction_request *asked = &calls->parts[i].call.request;
        bool is_list = asked->operation == TRANSACTION_LIST;
        if (asked->error != KAFKA_NONE) {
            continue;
        }
        if (!is_list && asked->id.length == 0) {
            asked->error = KAFKA_INVALID_REQUEST;
        } else if (topic == NULL) {
            asked->error = KAFKA_NOT_COORDINATOR;
        } else {
            fan_out_add(
                calls->fan, &calls->parts[i].part, topic,
                is_list ? i
                        : coordinator_partition_for_transaction(asked->id, topic->partition_count));
        }
    }
    fan_out_go(calls->fan);
}

int16_t transaction_error(const struct request *request, enum kafka_error error,
                          int16_t first_version)
{
    bool is_unknown = error == KAFKA_PRODUCER_FENCED && request->api_version < first_version;
    return (int16_t)(is_unknown ? KAFKA_INVALID_PRODUCER_EPOCH : error);
}
