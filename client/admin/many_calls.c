/* Each node gets a window of requests on a connection of its own. */
#include "client/admin/many_calls.h"

#include "io/clock.h"
#include "messages/find_coordinator.h"

enum { LANE = 1000, FIRST_BATCHED_VERSION = 4, KEY_TYPE_TRANSACTION = 1 };

struct found_key {
    const char *key;
    int32_t node;
};

int32_t *admin_find_coordinators(struct client *client, struct arena *arena, enum target_kind kind,
                                 struct strings keys)
{
    struct find_coordinator_request request = find_coordinator_request_default;
    struct find_coordinator_response response = {0};
    struct {
        struct found_key *items;
        int32_t count;
    } found = {0};
    request.key_type = kind == TARGET_TRANSACTION ? KEY_TYPE_TRANSACTION : 0;
    request.coordinator_keys = text_views(arena, keys);
    request.coordinator_keys_count = keys.count;
    uint64_t deadline = client_retry_start(client).deadline;
    struct channel *channel = keys.count > 0 ? client_connect(client, TO_ANY, 0, deadline) : NULL;
    const struct channel_request call = {API_FIND_COORDINATOR, &request, FIRST_BATCHED_VERSION};
    if (channel != NULL && channel_send(channel, &call) &&
        channel_receive(channel, deadline, arena, &response)) {
        EACH_FIELD(one, response.coordinators) {
            *ARRAY_PUSH(arena, found) = (struct found_key){
                text_of(arena, one->key), one->error_code == KAFKA_NONE ? one->node_id : -1};
        }
    }
    ARRAY_SORT(found, array_compare_names);
    int32_t *nodes = ARRAY_NEW(arena, keys.count, int32_t);
    for (int32_t i = 0; i < keys.count; i++) {
        const struct found_key *one = ARRAY_FIND(found, keys.items[i]);
        nodes[i] = one != NULL ? one->node : -1;
    }
    return nodes;
}

struct pipe {
    struct channel *channel; /* null after a failure */
    struct ints calls;       /* indexes */
    int32_t sent;
    int32_t received;
};

/* Fills the window, or if it was filled takes a response. False when the pipe is done. */
static bool step(struct pipe *pipe, struct piped_calls calls, struct arena *arena, int32_t wait_ms)
{
    bool has_sent = pipe->sent > 0;
    while (pipe->sent < pipe->calls.count && pipe->channel->in_flight < CHANNEL_MAX_IN_FLIGHT) {
        if (!channel_send(pipe->channel, &calls.items[pipe->calls.items[pipe->sent]].request)) {
            channel_close(pipe->channel);
            return false;
        }
        pipe->sent++;
    }
    if (!has_sent) {
        return true;
    }
    struct piped_call *call = &calls.items[pipe->calls.items[pipe->received++]];
    call->has_response = channel_receive(pipe->channel, clock_monotonic_ms() + (uint64_t)wait_ms,
                                         arena, call->response);
    return call->has_response && pipe->received < pipe->calls.count;
}

void admin_call_many(struct client *client, struct arena *arena, struct piped_calls calls)
{
    struct ints nodes = {0};
    EACH(call, calls) {
        if (call->node >= 0 && !ints_contain(nodes, call->node)) {
            ints_add(arena, &nodes, call->node);
        }
    }
    struct pipe *pipes = ARRAY_NEW(arena, nodes.count, struct pipe);
    for (int32_t n = 0; n < nodes.count; n++) {
        pipes[n].channel = client_connect(client, TO_NODE(nodes.items[n]), LANE,
                                          client_retry_start(client).deadline);
        for (int32_t i = 0; i < calls.count; i++) {
            if (calls.items[i].node == nodes.items[n]) {
                ints_add(arena, &pipes[n].calls, i);
            }
        }
    }
    for (bool is_busy = true; is_busy;) {
        is_busy = false;
        EACH_OF(pipe, pipes, nodes.count) {
            if (pipe->channel != NULL &&
                !step(pipe, calls, arena, client_settings(client)->api_timeout_ms)) {
                pipe->channel = NULL;
            }
            is_busy |= pipe->channel != NULL;
        }
    }
}
