/* DescribeProducers: the committed producer state of partitions, from any replica as in Kafka. */
#include <assert.h>
#include <stdatomic.h>

#include "broker/api/handlers.h"
#include "broker/api/transactions/calls.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/read.h"
#include "broker/request/authorize.h"
#include "messages/describe_producers.h"
#include "storage/producer_state.h"

#define OUT_PRODUCER describe_producers_response_producer_state
#define OUT_PARTITION describe_producers_response_partition_response

/* Of one response, which then has about 36 MB. */
enum { MOST_PRODUCERS = 1000000 };

struct producers_part {
    struct part part;
    struct buffer producers; /* struct OUT_PRODUCER */
    struct OUT_PARTITION *out;
};

struct producers_state {
    struct producers_part *parts;
    int32_t count;
    atomic_size_t producer_count; /* over all shards */
    struct describe_producers_response response;
};

static void add_producer(void *context, const struct producer_info *info)
{
    const struct OUT_PRODUCER producer = {.producer_id = info->producer_id,
                                          .producer_epoch = info->epoch,
                                          .last_sequence = info->last_sequence,
                                          .last_timestamp = info->timestamp_ms,
                                          .coordinator_epoch = info->coordinator_epoch,
                                          .current_txn_start_offset =
                                              info->transaction_first_offset};
    buffer_append(context, &producer, sizeof producer);
}

static int16_t describe(struct producers_part *part, struct partition *partition)
{
    struct producers_state *state = part_request(&part->part)->state;
    int16_t error = partition_error(partition);
    if (error != KAFKA_NONE && error != KAFKA_NOT_LEADER_OR_FOLLOWER) {
        return error;
    }
    const struct producer_state *producers = replica_producers(partition);
    size_t count = producer_state_count(producers);
    if (atomic_fetch_add(&state->producer_count, count) + count > MOST_PRODUCERS) {
        part->out->error_message = VIEW_LITERAL(
            "The response would have more than 1,000,000 producers; name fewer partitions.");
        return KAFKA_INVALID_REQUEST;
    }
    producer_state_each(producers, add_producer, &part->producers);
    return KAFKA_NONE;
}

static void run_part(struct shard *shard, struct part *base)
{
    struct partition *partition = part_partition(shard, base);
    if (partition != NULL) {
        base->error = describe(container_of(base, struct producers_part, part), partition);
    }
    part_done(shard, base);
}

static void respond(struct request *request)
{
    const struct producers_state *state = request->state;
    for (int32_t i = 0; i < state->count; i++) {
        const struct producers_part *part = &state->parts[i];
        assert(part->producers.length % sizeof(struct OUT_PRODUCER) == 0);
        part->out->error_code = part->part.error;
        part->out->active_producers = (void *)part->producers.data;
        part->out->active_producers_count =
            (int32_t)(part->producers.length / sizeof(struct OUT_PRODUCER));
    }
    request_answer(request, request->home, &state->response);
}

static void release(struct request *request)
{
    struct producers_state *state = request->state;
    for (int32_t i = 0; i < state->count; i++) {
        buffer_free(&state->parts[i].producers);
    }
}

static void add_topic(struct request *request, struct fan_out *fan,
                      const struct describe_producers_request_topic_request *in,
                      struct describe_producers_response_topic_response *out)
{
    struct producers_state *state = request->state;
    const struct topic_image *topic = metadata_topic(request->home->metadata, in->name);
    struct view why = VIEW_NULL;
    bool is_valid = topic != NULL || in->partition_indexes_count == 0 ||
                    topic_name_check(in->name, &request->arena, &why) == STATUS_OK;
    bool is_denied =
        is_valid && !request_may(request, request->home, ACL_READ, ACL_TOPIC, in->name);
    out->name = in->name;
    out->partitions_count = in->partition_indexes_count;
    out->partitions = request_take(request, (size_t)out->partitions_count, sizeof *out->partitions);
    for (int32_t p = 0; p < out->partitions_count; p++) {
        struct producers_part *part = &state->parts[state->count++];
        part->out = &out->partitions[p];
        part->out->partition_index = in->partition_indexes[p];
        if (is_denied) {
            part->part.error = KAFKA_TOPIC_AUTHORIZATION_FAILED;
        } else if (topic != NULL && topic_image_has(topic, in->partition_indexes[p])) {
            fan_out_add(fan, &part->part, topic, in->partition_indexes[p]);
        } else {
            part->part.error =
                is_valid ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_INVALID_TOPIC_EXCEPTION;
            part->out->error_message = why;
        }
    }
}

void describe_producers_handle(struct request *request)
{
    const struct describe_producers_request *message = request->message;
    int64_t count = 0;
    for (int32_t t = 0; t < message->topics_count; t++) {
        count += message->topics[t].partition_indexes_count;
    }
    if (transaction_calls_exceed(request, count)) {
        return;
    }
    struct producers_state *state = request_take(request, 1, sizeof *state);
    request->state = state;
    request->release = release;
    state->parts = request_take(request, (size_t)count, sizeof *state->parts);
    state->response.topics =
        request_take(request, (size_t)message->topics_count, sizeof *state->response.topics);
    state->response.topics_count = message->topics_count;
    struct fan_out *fan = fan_out_begin(request, run_part, respond);
    for (int32_t t = 0; t < message->topics_count; t++) {
        add_topic(request, fan, &message->topics[t], &state->response.topics[t]);
    }
    assert(state->count == count);
    fan_out_go(fan);
}
