/* These clients know no coordinator errors, so the broker retries until a deadline. Repeating a
 * commit is safe: the connection's later requests wait for its response. */
#include "broker/api/legacy/zookeeper_offsets.h"

#include <assert.h>

#include "broker/api/auto_create.h"
#include "broker/api/groups/group_call.h"
#include "broker/api/handlers.h"
#include "broker/api/legacy/versions.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/group/coordinator.h"
#include "broker/coordinator/runtime.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "messages/offset_commit.h"
#include "messages/offset_fetch.h"

enum { DEADLINE_MS = 10000, RETRY_MS = 50 };

struct offsets_call {
    struct auto_create create;
    struct request *request;
    struct view group_id;
    struct node_call call;
    struct shard_timer timer;
    uint64_t deadline_ms;
};

static bool is_transient(int16_t error)
{
    return error == KAFKA_NOT_COORDINATOR || error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
           error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

static bool commit_needs_retry(const struct offset_commit_response *response)
{
    bool found = false;
    for (int32_t t = 0; t < response->topics_count; t++) {
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++) {
            found |= is_transient(response->topics[t].partitions[p].error_code);
        }
    }
    return found;
}

/* With ZooKeeper, a partition without a committed offset was an unknown one. Returns whether the
 * request needs a retry. */
static bool adapt_fetched(const struct offset_fetch_response *response)
{
    bool needs_retry = false;
    for (int32_t t = 0; t < response->topics_count; t++) {
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++) {
            struct offset_fetch_response_offset_fetch_response_partition *partition =
                &response->topics[t].partitions[p];
            needs_retry |= is_transient(partition->error_code);
            if (partition->error_code == KAFKA_NONE && partition->committed_offset == -1) {
                partition->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
            }
        }
    }
    return needs_retry;
}

static void client_gone(struct request *request)
{
    struct offsets_call *offsets = request->state;
    assert(offsets->timer.set);
    shard_timer_stop(&offsets->timer);
    request_finish_silently(request, request->home, false);
}

static void responded(struct node_call *call, const void *response)
{
    struct offsets_call *offsets = container_of(call, struct offsets_call, call);
    struct request *request = offsets->request;
    assert(request->cancel == NULL && !offsets->timer.set);
    bool needs_retry =
        response == NULL || (request->api_key == API_OFFSET_COMMIT ? commit_needs_retry(response)
                                                                   : adapt_fetched(response));
    if (!needs_retry) {
        request_answer(request, request->home, response);
    } else if (request->connection->closed || clock_monotonic_ms() >= offsets->deadline_ms) {
        group_call_refuse(request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    } else {
        request->cancel = client_gone;
        shard_timer_set(request->home, &offsets->timer, RETRY_MS);
    }
}

static void call_coordinator(struct auto_create *create)
{
    struct offsets_call *offsets = container_of(create, struct offsets_call, create);
    struct request *request = offsets->request;
    const struct topic_image *topic = group_call_topic(request);
    request->cancel = NULL;
    if (topic == NULL || request->connection->closed) {
        responded(&offsets->call, NULL);
        return;
    }
    int32_t partition =
        coordinator_partition_of_group(request->home, offsets->group_id, topic->partition_count);
    offsets->call = (struct node_call){.node = node_call_leader(request->home, topic, partition),
                                       .api_key = request->api_key,
                                       .api_version = request->api->first_version,
                                       .timeout_ms = DEADLINE_MS,
                                       .done = responded,
                                       .sender = &request->sender};
    node_call(request->home, &offsets->call, request->message);
}

static void attempt(struct shard_timer *timer)
{
    struct offsets_call *offsets = container_of(timer, struct offsets_call, timer);
    offsets->request->cancel = NULL;
    auto_create_begin(&offsets->create, offsets->request);
    if (group_call_topic(offsets->request) == NULL) {
        auto_create_add(&offsets->create, VIEW_LITERAL(TOPIC_CONSUMER_OFFSETS));
    }
    auto_create_go(&offsets->create, call_coordinator);
}

void zookeeper_offsets_handle(struct request *request, struct view group_id)
{
    assert(request->api_version == 0 && request->connection != NULL);
    struct offsets_call *offsets = request_take(request, 1, sizeof *offsets);
    offsets->request = request;
    offsets->group_id = group_id;
    offsets->timer.run = attempt;
    offsets->deadline_ms = clock_monotonic_ms() + DEADLINE_MS;
    request->state = offsets;
    attempt(&offsets->timer);
}
