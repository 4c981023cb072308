/* Only the other node's receipts show the progress. Release 0.7.0 sends none, so on a link to it
 * all that the socket has taken counts as delivered. */
#include "broker/peer/link_flow.h"

#include <uthash.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/net/receipts.h"
#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peer_table.h"
#include "io/clock.h"
#include "io/problems.h"

enum {
    /* The entries that a link collects at once. The receiver acts only on whole frames. */
    QUEUE_BYTES = 1024 * 1024,
    LATE_QUEUE_BYTES = 64 * 1024,
    MAX_ROUND_TRIP_MS = 250, /* heartbeats cannot wait longer, whatever the distance */
    BURST_FACTOR = 4,
};

struct link_waiter {
    uint64_t group;
    UT_hash_handle hh;
};

static struct link_waiter *pop_waiter(struct peer_link *link)
{
    struct link_waiter *first = link->flow.waiters;
    HASH_DEL(link->flow.waiters, first);
    link->shard->peers->waiter_count--;
    return first;
}

void link_flow_reset(struct peer_link *link)
{
    link->flow = (struct link_flow){.waiters = link->flow.waiters};
    link_flow_drained(link);
}

void link_flow_begin(struct peer_link *link, bool has_receipts)
{
    struct link_flow *flow = &link->flow;
    uint64_t now_ms = clock_monotonic_ms();
    *flow = (struct link_flow){.waiters = flow->waiters,
                               .has_receipts = has_receipts,
                               .round_trip_ms = (unsigned)(now_ms - link->hello_ms),
                               .tick_ms = now_ms};
}

void link_flow_wrote(struct link_flow *flow, uint64_t bytes)
{
    flow->written_bytes += bytes;
    if (flow->has_receipts && flow->timed_bytes == 0) {
        flow->timed_bytes = flow->written_bytes;
        flow->timed_ms = clock_monotonic_ms();
    }
}

void link_flow_take_receipt(struct link_flow *flow, uint64_t read_bytes)
{
    read_bytes = min_u64(read_bytes, flow->written_bytes);
    /* A receipt for fewer bytes may be a second old. */
    flow->has_moved = flow->has_moved || read_bytes >= flow->read_bytes + RECEIPT_SLACK_BYTES;
    flow->read_bytes = max_u64(flow->read_bytes, read_bytes);
    if (flow->timed_bytes > 0 && flow->read_bytes >= flow->timed_bytes) {
        flow->round_trip_ms =
            (unsigned)min_u64(flow->round_trip_ms, clock_monotonic_ms() - flow->timed_ms);
        flow->timed_bytes = 0;
    }
}

void link_flow_free(struct peer_link *link)
{
    while (link->flow.waiters != NULL) {
        memory_free(pop_waiter(link));
    }
}

uint64_t link_flow_position(const struct peer_link *link)
{
    return link->flow.written_bytes + evbuffer_get_length(link->out) + link->outbox.bytes;
}

/* A mark that is delivered by the next tick has no delay. */
static void time_mark(struct peer_link *link, uint64_t now_ms)
{
    struct link_flow *flow = &link->flow;
    uint64_t usual_ms = min_u64(flow->round_trip_ms, MAX_ROUND_TRIP_MS) + RECEIPT_DELAY_MS;
    if (flow->delivered_bytes < flow->mark) {
        flow->delay_ms = now_ms - flow->mark_ms;
        flow->is_late = flow->is_late || flow->delay_ms > usual_ms;
        return;
    }
    flow->mark = link_flow_position(link);
    flow->mark_ms = now_ms;
    flow->is_late = flow->mark > flow->delivered_bytes && flow->delay_ms > usual_ms;
    flow->delay_ms = 0;
}

/* A pause of this process counts as one tick. */
static void time_silence(struct link_flow *flow, uint64_t now_ms)
{
    bool waits = flow->has_receipts && flow->read_bytes < flow->written_bytes;
    uint64_t passed_ms = min_u64(now_ms - min_u64(flow->tick_ms, now_ms), SHARD_IDLE_MS);
    flow->silent_ms = waits && !flow->has_received ? flow->silent_ms + passed_ms : 0;
    flow->tick_ms = now_ms;
}

const char *link_flow_failure(const struct peer_link *link)
{
    const struct liveness *liveness = link->shard->broker->liveness;
    const struct liveness_node *node = liveness_find(liveness, link->node);
    if (link->state == LINK_UP && node != NULL && atomic_load(&node->since_ms) > link->changed_ms) {
        return "a new process has its node.id";
    }
    return link->flow.silent_ms > max_u64(LINK_SILENT_MS, atomic_load(&liveness->timeout_ms))
               ? "it has stopped responding"
               : NULL;
}

void link_flow_tick(struct peer_link *link, uint64_t now_ms)
{
    struct link_flow *flow = &link->flow;
    uint64_t before = flow->delivered_bytes;
    if (link->state != LINK_UP) {
        return;
    }
    time_silence(flow, now_ms);
    flow->delivered_bytes =
        min_u64(flow->written_bytes,
                flow->has_receipts ? flow->read_bytes + RECEIPT_SLACK_BYTES : UINT64_MAX);
    flow->tick_bytes = flow->delivered_bytes - before;
    bool has_delivered = flow->tick_bytes > 0;
    flow->is_receiving = link->answer.block != NULL;
    bool receives = flow->is_receiving && flow->has_received; /* receipts wait behind that */
    bool has_moved = flow->has_receipts ? flow->has_moved : has_delivered;
    if (has_moved || receives || flow->delivered_bytes >= flow->mark) {
        flow->progress_ms = now_ms;
    }
    flow->stalled_ms = now_ms - flow->progress_ms;
    time_mark(link, now_ms);
    bool sends = flow->is_late && has_delivered;
    if (sends && flow->delay_ms >= PROBLEM_LINK_FULL_LIMIT) {
        problem_note(PROBLEM_LINK_FULL, ABOUT(.subject = view_text(node_name_of(link->node).text)),
                     "The link to node %d is full: data waits over %d ms for its delivery.",
                     link->node, PROBLEM_LINK_FULL_LIMIT);
    }
    if (sends && atomic_load(&link->shard->broker->stopping)) {
        atomic_store(&link->shard->broker->full_link_ms, now_ms);
    }
    if (sends || receives) {
        peer_calls_extend(link, sends ? before : UINT64_MAX, receives, now_ms);
    }
    flow->has_received = flow->has_moved = false;
    uint64_t undelivered = flow->payload_end - min_u64(flow->payload_end, flow->delivered_bytes);
    flow->payload_bytes = min_u64(flow->payload_bytes, undelivered);
}

/* A burst shows as late only after a tick or two, and what follows it meanwhile waits behind it. */
bool link_flow_has_backlog(const struct peer_link *link)
{
    const struct link_flow *flow = &link->flow;
    return flow->is_late || link_flow_position(link) - flow->delivered_bytes >
                                LATE_QUEUE_BYTES + BURST_FACTOR * flow->tick_bytes;
}

/* TCP's first two retransmissions of a packet take 600 ms. */
bool link_flow_is_stalled(const struct link_flow *flow)
{
    return flow->stalled_ms >= LINK_UNACKNOWLEDGED_MS / 2;
}

static bool has_room(const struct link_flow *flow)
{
    return !flow->is_blocked &&
           flow->queued_bytes < (flow->is_late ? LATE_QUEUE_BYTES : QUEUE_BYTES);
}

bool link_flow_take_room(struct peer_link *link, uint64_t group, uint64_t bytes)
{
    struct link_flow *flow = &link->flow;
    bool has_turn = flow->turn != NULL && flow->turn->group == group;
    if (has_turn || (flow->waiters == NULL && has_room(flow))) {
        flow->turn = has_turn ? NULL : flow->turn;
        flow->queued_bytes += bytes;
        peers_due(link); /* also if the caller drops the message, so that the count ends */
        return true;
    }
    struct link_waiter *waiter;
    HASH_FIND(hh, flow->waiters, &group, sizeof group, waiter);
    if (waiter == NULL) {
        waiter = memory_new_zero(1, sizeof *waiter);
        waiter->group = group;
        HASH_ADD(hh, flow->waiters, group, sizeof group, waiter);
        link->shard->peers->waiter_count++;
    }
    return false;
}

void link_flow_drained(struct peer_link *link)
{
    link->flow.is_blocked = false;
    link->flow.queued_bytes = 0;
    if (link->flow.waiters != NULL) {
        peers_due(link);
    }
}

void link_flow_give_turns(struct peer_link *link)
{
    struct link_flow *flow = &link->flow;
    while (flow->waiters != NULL && has_room(flow)) {
        struct link_waiter *waiter = pop_waiter(link);
        flow->turn = waiter;
        link->shard->broker->peer_listener->group_ready(link->shard, waiter->group, link->node);
        flow->turn = NULL;
        memory_free(waiter);
    }
}
