/* Flow control of a link (docs/internals/replication.md).
 *
 * The other node's receipts say how much is delivered (broker/net/receipts.h). A link whose bytes
 * take longer than its round trip is *late*, and small messages then take its express link
 * (express.h). Timeouts of calls count from the last progress. While the socket takes no more,
 * entries stay in their Raft logs, and the groups take turns of one message each.
 */
#ifndef OTTLA_BROKER_PEER_LINK_FLOW_H
#define OTTLA_BROKER_PEER_LINK_FLOW_H

#include <stdbool.h>
#include <stdint.h>

struct link_waiter;
struct peer_link;

/* Of one connection. Positions count the bytes of its stream since PeerHello. */
struct link_flow {
    uint64_t written_bytes;
    uint64_t read_bytes;      /* by the latest receipt */
    uint64_t delivered_bytes; /* at the last tick; with the bytes that need no prompt receipt */
    uint64_t tick_ms;
    uint64_t silent_ms;     /* for which it has awaited a receipt, and received nothing */
    uint64_t tick_bytes;    /* delivered between the last two ticks */
    uint64_t mark;          /* the position whose delivery is being timed */
    uint64_t mark_ms;       /* when it was queued */
    uint64_t delay_ms;      /* the age of a mark at the latest tick before its delivery */
    uint64_t stalled_ms;    /* since the last delivery, while a mark is overdue */
    uint64_t progress_ms;   /* the time of that delivery */
    unsigned round_trip_ms; /* the shortest, of PeerHello or a receipt */
    uint64_t timed_bytes;   /* the position whose receipt is being timed for that; 0: none */
    uint64_t timed_ms;      /* when it was written */
    bool has_receipts;
    bool is_late;
    bool is_blocked;             /* the socket has not taken all of the link's buffer */
    bool has_received;           /* since the last tick */
    bool has_moved;              /* likewise, by a prompt receipt */
    bool is_receiving;           /* the last tick was in the middle of a response */
    uint64_t queued_bytes;       /* of entries, since the link's buffer was last empty */
    struct link_waiter *waiters; /* a hash table, in the order of arrival */
    struct link_waiter *turn;    /* the one that may send now, or null */
    uint64_t payload_bytes;      /* of an express link: entries and calls in flight */
    uint64_t payload_end;        /* the position behind them */
};

/* Forgets the connection. Waiting groups get their turns at the end of the shard's turn. */
void link_flow_reset(struct peer_link *link);

/* PeerHello has its response. */
void link_flow_begin(struct peer_link *link, bool has_receipts);

/* The socket has taken so many bytes. */
void link_flow_wrote(struct link_flow *flow, uint64_t bytes);

/* The other node has read so many bytes in all. */
void link_flow_take_receipt(struct link_flow *flow, uint64_t read_bytes);

/* Forgets the waiting groups. They ask again at their peer's next reply. */
void link_flow_free(struct peer_link *link);

/* Measures the progress since the last tick. */
void link_flow_tick(struct peer_link *link, uint64_t now_ms);

/* Why the link no longer leads to its node, whatever its socket says; or null. */
const char *link_flow_failure(const struct peer_link *link);

/* The position behind all that the link has collected. */
uint64_t link_flow_position(const struct peer_link *link);

/* Whether the link is late, or has collected far more than it has lately delivered in a tick. */
bool link_flow_has_backlog(const struct peer_link *link);

/* Whether the link has delivered nothing for so long that a full path does not explain it. */
bool link_flow_is_stalled(const struct link_flow *flow);

/* Whether the group may send so many bytes of entries now. If not, it waits for a turn. */
bool link_flow_take_room(struct peer_link *link, uint64_t group, uint64_t bytes);

/* The socket has taken all of the link's buffer. */
void link_flow_drained(struct peer_link *link);

/* Lets waiting groups send while there is room. Not inside a step of a group. */
void link_flow_give_turns(struct peer_link *link);

#endif
