/* A card or link sends one packet at a time, and knows when it is free again. */
#include "tests/sim/cluster/links/cards.h"

#include <string.h>

#include "base/min_max.h"
#include "tests/sim/cluster/network.h"
#include "tests/sim/cluster/world.h"

enum { PACKET_BYTES = 1448, HEADER_BYTES = 66, RETRANSMISSION_MS = 200 };

struct channel {
    uint32_t rate;
    uint64_t free_ns[2]; /* by direction */
};

static struct {
    struct channel cards[NODES_MAX + 1];
    struct channel link;
    int link_ends[2];
    uint32_t queue_ms;
    uint32_t loses_one_in;
    uint64_t sent_bytes;
} state;

void cards_start(void)
{
    memset(&state, 0, sizeof state);
}

void cards_unlimit(void)
{
    memset(state.cards, 0, sizeof state.cards);
    state.link = (struct channel){0};
}

void cards_limit(int node, uint32_t rate)
{
    state.cards[node].rate = rate;
}

void cards_limit_link(int one, int other, uint32_t rate)
{
    state.link.rate = rate;
    state.link_ends[0] = one;
    state.link_ends[1] = other;
}

void cards_set_queue(uint32_t queue_ms, uint32_t loses_one_in)
{
    state.queue_ms = queue_ms;
    state.loses_one_in = loses_one_in;
}

static bool are_nodes(int from, int to)
{
    return from <= NODES_MAX && to <= NODES_MAX;
}

static bool is_link(int from, int to)
{
    return state.link.rate > 0 && ((from == state.link_ends[0] && to == state.link_ends[1]) ||
                                   (from == state.link_ends[1] && to == state.link_ends[0]));
}

size_t cards_packet_bytes(int from, int to)
{
    bool is_limited = are_nodes(from, to) &&
                      (state.cards[from].rate > 0 || state.cards[to].rate > 0 || is_link(from, to));
    return is_limited ? PACKET_BYTES : SIZE_MAX;
}

/* Returns the time until the packet has passed, and notes whether it had to wait. */
static uint64_t occupy(struct channel *channel, int direction, size_t bytes, bool *has_waited)
{
    if (channel->rate == 0) {
        return 0;
    }
    uint64_t *free_ns = &channel->free_ns[direction];
    *has_waited |= *free_ns > world.now_ns;
    *free_ns =
        max_u64(*free_ns, world.now_ns) + (bytes + HEADER_BYTES) * 1000 * MS_NS / channel->rate;
    return *free_ns - world.now_ns;
}

struct passage cards_pass(int from, int to, size_t bytes)
{
    struct passage passage = {0};
    bool has_waited = false;
    if (!are_nodes(from, to)) {
        return passage;
    }
    state.sent_bytes += bytes;
    passage.sending_ns = max_u64(occupy(&state.cards[from], 0, bytes, &has_waited),
                                 occupy(&state.cards[to], 1, bytes, &has_waited));
    if (is_link(from, to)) {
        passage.sending_ns =
            max_u64(passage.sending_ns, occupy(&state.link, from < to, bytes, &has_waited));
    }
    if (has_waited) {
        passage.queue_ns = (uint64_t)state.queue_ms * MS_NS;
    }
    if (has_waited && state.loses_one_in > 0 && world_chance(state.loses_one_in)) {
        passage.sending_ns += (uint64_t)RETRANSMISSION_MS * MS_NS;
    }
    return passage;
}

uint64_t cards_sent_bytes(void)
{
    return state.sent_bytes;
}
