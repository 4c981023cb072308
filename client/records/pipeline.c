/* A ring of contexts for each broker, in step with its channel's requests in flight. */
#include "client/records/pipeline.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/memory.h"
#include "client/login.h"
#include "io/clock.h"

enum {
    WARNING_INTERVAL_MS = 5000,
    /* Lets the broker's own timeout, which has a more precise error, come first. */
    RESPONSE_GRACE_MS = 1000,
    SHORT_THROTTLE_MS = 1000,
};

struct pipeline_node *pipeline_node(struct pipeline *pipeline, int32_t id)
{
    assert(id >= 0);
    for (int32_t i = 0; i < pipeline->node_count; i++) {
        if (pipeline->nodes[i]->id == id) {
            return pipeline->nodes[i];
        }
    }
    struct pipeline_node *node = memory_new_zero(1, sizeof *node);
    node->id = id;
    pipeline->nodes =
        memory_resize(pipeline->nodes, (size_t)pipeline->node_count + 1, sizeof(void *));
    pipeline->nodes[pipeline->node_count++] = node;
    return node;
}

static bool is_open(const struct pipeline_node *node)
{
    return node->channel != NULL && channel_is_open(node->channel);
}

bool pipeline_connect(struct pipeline *pipeline, struct pipeline_node *node, bool *has_failed)
{
    const struct client_config *config = client_settings(pipeline->client);
    uint64_t now = clock_monotonic_ms();
    *has_failed = false;
    if (is_open(node) || node->in_flight > 0 || now < node->retry_ms) {
        return is_open(node) && (node->in_flight == 0 || !login_is_due(node->channel));
    }
    /* A lane for each node, in case two nodes advertise the same address. */
    int lane = node->id < INT32_MAX ? node->id + 1 : INT32_MAX;
    node->channel = client_connect(pipeline->client, TO_NODE(node->id), lane,
                                   now + (uint64_t)config->connect_timeout_ms);
    node->retry_ms = clock_monotonic_ms() + (uint64_t)config->backoff_ms;
    *has_failed = node->channel == NULL;
    return !*has_failed;
}

bool pipeline_send(struct pipeline *pipeline, struct pipeline_node *node,
                   const struct channel_request *request, int32_t wait_ms, void *context)
{
    assert(is_open(node) && node->in_flight == node->channel->in_flight);
    if (!channel_send(node->channel, request)) {
        *client_last_failure(pipeline->client) = node->channel->failure;
        return false;
    }
    if (!request->has_no_response) {
        int at = (node->first + node->in_flight++) % CHANNEL_MAX_IN_FLIGHT;
        node->pending[at].context = context;
        node->pending[at].deadline =
            clock_monotonic_ms() + (uint64_t)client_settings(pipeline->client)->request_timeout_ms +
            (uint64_t)wait_ms + RESPONSE_GRACE_MS;
    }
    return true;
}

/* The process may have been stopped or blocked on its output, so the socket is read first. */
static bool is_over(struct pipeline_node *node)
{
    assert(node->in_flight > 0);
    if (channel_is_ready(node->channel)) {
        return true;
    }
    if (clock_monotonic_ms() < node->pending[node->first].deadline) {
        return false;
    }
    channel_wait(&node->channel, 1, NULL, 0, clock_monotonic_ms() + RESPONSE_GRACE_MS);
    return true;
}

enum pipeline_event pipeline_receive(struct pipeline *pipeline, struct arena *arena, void *response,
                                     void **context)
{
    for (int32_t i = 0; i < pipeline->node_count; i++) {
        struct pipeline_node *node = pipeline->nodes[i];
        if (node->in_flight == 0 || !is_over(node)) {
            continue;
        }
        *context = node->pending[node->first].context;
        node->first = (node->first + 1) % CHANNEL_MAX_IN_FLIGHT;
        node->in_flight--;
        if (channel_receive(node->channel, 0, arena, response)) {
            pipeline->responder = node;
            return PIPELINE_RESPONSE;
        }
        assert(!is_open(node));
        *client_last_failure(pipeline->client) = node->channel->failure;
        client_forget(pipeline->client, TO_NODE(node->id));
        return PIPELINE_LOST;
    }
    return PIPELINE_NOTHING;
}

void pipeline_defer_throttle(struct pipeline *pipeline, int32_t throttle_ms)
{
    client_note_throttle(pipeline->client, throttle_ms);
    if (throttle_ms > SHORT_THROTTLE_MS && pipeline->responder->in_flight == 0) {
        channel_close(pipeline->responder->channel);
    }
}

bool pipeline_wait(struct pipeline *pipeline, int fd, uint64_t deadline, bool *is_readable)
{
    struct channel **channels = memory_new_zero((size_t)pipeline->node_count, sizeof(void *));
    for (int32_t i = 0; i < pipeline->node_count; i++) {
        const struct pipeline_node *node = pipeline->nodes[i];
        channels[i] = node->channel;
        if (node->in_flight > 0) {
            uint64_t due = is_open(node) ? node->pending[node->first].deadline : 0;
            deadline = due < deadline ? due : deadline;
        }
    }
    struct pollfd others[] = {{.fd = fd, .events = POLLIN},
                              {client_settings(pipeline->client)->interrupt_fd, POLLIN}};
    channel_wait(channels, pipeline->node_count, others, 2, deadline);
    free(channels);
    if (is_readable != NULL) {
        *is_readable = others[0].revents != 0;
    }
    return others[1].revents == 0 ||
           failure_set(client_last_failure(pipeline->client), FAILURE_INTERRUPTED, "Interrupted.");
}

bool pipeline_is_written(const struct pipeline *pipeline)
{
    for (int32_t i = 0; i < pipeline->node_count; i++) {
        if (is_open(pipeline->nodes[i]) && channel_unsent_bytes(pipeline->nodes[i]->channel) > 0) {
            return false;
        }
    }
    return true;
}

void pipeline_abandon(struct pipeline *pipeline)
{
    for (int32_t i = 0; i < pipeline->node_count; i++) {
        struct pipeline_node *node = pipeline->nodes[i];
        if (node->in_flight > 0) {
            channel_close(node->channel);
            node->retry_ms = 0;
        }
    }
}

bool pipeline_tolerates(struct pipeline *pipeline)
{
    struct failure failure = client_failure(pipeline->client);
    assert(failure.code != KAFKA_NONE);
    uint64_t now = clock_monotonic_ms();
    if (failure.code == KAFKA_NETWORK_EXCEPTION && now >= pipeline->next_warning_ms &&
        client_settings(pipeline->client)->proxy == NULL) {
        fprintf(stderr, "WARN %s. Retrying.\n", failure.message);
        pipeline->next_warning_ms = now + WARNING_INTERVAL_MS;
    }
    return kafka_error_is_retriable(failure.code);
}

void pipeline_free(struct pipeline *pipeline)
{
    for (int32_t i = 0; i < pipeline->node_count; i++) {
        free(pipeline->nodes[i]);
    }
    free(pipeline->nodes);
}
