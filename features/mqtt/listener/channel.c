/* Operations stay queued until their result arrives. */
#include "features/mqtt/listener/channel.h"

#include <assert.h>

#include "base/list_each.h"
#include "broker/config/topic_name.h"
#include "features/mqtt/writer.h"
#include "io/clock.h"
#include "io/random.h"
#include "messages/api_keys.h"
#include "messages/errors.h"

enum { MAX_OPERATIONS = 1024, MAX_BYTES = 1024 * 1024, RETRY_MS = 10 };

static void complete_first(struct mqtt_channel *channel,
                           const struct mqtt_state_response_result *result)
{
    struct list_link *link = list_pop_front(&channel->operations);
    assert(link != NULL);
    struct mqtt_operation *operation = container_of(link, struct mqtt_operation, link);
    operation->done(operation, result);
}

static void responded(struct node_call *call, const void *message)
{
    struct mqtt_channel *channel = container_of(call, struct mqtt_channel, call);
    const struct mqtt_state_response *response = message;
    assert(channel->sent >= 0);
    bool is_valid = response != NULL && response->error_code == KAFKA_NONE &&
                    response->results_count <= channel->sent;
    channel->sent = -1;
    if (is_valid) {
        channel->attached = response->attached;
        channel->responded_ms = clock_monotonic_ms();
        channel->waiting_since_ms = 0;
        for (int32_t i = 0; i < response->results_count; i++) {
            complete_first(channel, &response->results[i]);
        }
    }
    if (!is_valid && !mqtt_local(channel->shard)->is_stopped) {
        shard_timer_set(channel->shard, &channel->timer, RETRY_MS);
    } else if (!list_is_empty(&channel->operations)) {
        mqtt_channel_poll(channel);
    }
}

static void send_request(struct mqtt_channel *channel)
{
    const struct topic_image *topic =
        mqtt_require_topic(channel->shard, VIEW_LITERAL(TOPIC_MQTT_STATE));
    struct buffer operations = {0};
    size_t bytes = 0;
    assert(channel->sent < 0);
    channel->sent = 0;
    channel->call.node = topic != NULL ? node_call_leader(channel->shard, topic, 0) : -1;
    LIST_EACH(struct mqtt_operation, operation, &channel->operations, link) {
        if (channel->sent == MAX_OPERATIONS || bytes >= MAX_BYTES || channel->call.node < 0) {
            break;
        }
        const struct mqtt_state_request_operation *request = &operation->request;
        buffer_append(&operations, request, sizeof *request);
        bytes += request->name.length + request->body.length + request->subscriptions.length;
        for (int32_t i = 0; i < request->shares_count; i++) {
            bytes += request->shares[i].taken.length + (size_t)request->shares[i].offers_count *
                                                           sizeof(struct mqtt_state_request_offer);
        }
        channel->sent++;
    }
    const struct mqtt_state_request request = {.lease = channel->lease,
                                               .sequence = ++channel->sequence,
                                               .operations = (void *)operations.data,
                                               .operations_count = channel->sent};
    node_call(channel->shard, &channel->call, &request);
    buffer_free(&operations);
}

static void run(struct shard_task *task)
{
    struct mqtt_channel *channel = container_of(task, struct mqtt_channel, task);
    if (channel->sent >= 0) {
        return;
    }
    if (mqtt_local(channel->shard)->is_stopped) {
        shard_timer_stop(&channel->timer);
        while (!list_is_empty(&channel->operations)) {
            complete_first(channel,
                           &(struct mqtt_state_response_result){.reason = MQTT_UNAVAILABLE});
        }
    } else if (!channel->timer.set) {
        if (channel->waiting_since_ms == 0) {
            channel->waiting_since_ms = clock_monotonic_ms();
        }
        send_request(channel);
    }
}

static void retry_due(struct shard_timer *timer)
{
    mqtt_channel_poll(container_of(timer, struct mqtt_channel, timer));
}

void mqtt_channel_init(struct mqtt_channel *channel, struct shard *shard, uint64_t attempt_ms)
{
    assert(attempt_ms > 0);
    *channel = (struct mqtt_channel){
        .shard = shard,
        .lease = 1 + (int64_t)random_below(INT64_MAX),
        .sent = -1,
        .call = {.api_key = API_MQTT_STATE, .timeout_ms = attempt_ms, .done = responded},
        .task.run = run,
        .timer.run = retry_due};
    list_init(&channel->operations);
}

void mqtt_channel_add(struct mqtt_channel *channel, struct mqtt_operation *operation)
{
    assert(operation->done != NULL && operation->request.name.data != NULL);
    list_push_back(&channel->operations, &operation->link);
    mqtt_channel_poll(channel);
}

void mqtt_channel_poll(struct mqtt_channel *channel)
{
    if (!mqtt_local(channel->shard)->is_stopped) {
        shard_background(channel->shard, &channel->task);
        return;
    }
    if (list_contains(&channel->task.link)) { /* background tasks no longer run */
        list_remove(&channel->task.link);
    }
    shard_defer(channel->shard, &channel->task);
}
