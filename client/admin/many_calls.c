/* Each node gets a window of requests on a connection of its own. */
#include "client/admin/many_calls.h"

#include "io/clock.h"

enum { LANE = 1000 };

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
