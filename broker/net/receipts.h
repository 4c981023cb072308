/* Receipts tell the node at the other end of a link how much of it this process has read
 * (broker/peer/link_flow.h). Its socket cannot tell it, because a proxy acknowledges every byte.
 *
 * A receipt is a response with the correlation id 0 and one int64: the bytes since PeerHello.
 *
 * A link breaks when it has awaited a receipt and received nothing for LINK_SILENT_MS. A receipt
 * is no heartbeat, because the sender's own links may be blocked. */
#ifndef OTTLA_BROKER_NET_RECEIPTS_H
#define OTTLA_BROKER_NET_RECEIPTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/view.h"
#include "broker/net/shard.h"

struct connection;

enum {
    RECEIPT_DELAY_MS = 20,     /* at most, from a read to its receipt */
    RECEIPT_SLACK_BYTES = 512, /* fewer wait for up to a second, so an idle link has few receipts */
};

/* Of one connection; zero when it opens. */
struct receipts {
    struct shard_timer timer;
    uint64_t read_bytes;
    uint64_t reported_bytes;
    bool are_wanted;
    bool is_hurried; /* the timer has the short delay */
};

/* Counts read bytes, and schedules a receipt if any are unreported. */
void receipts_note(struct connection *connection, size_t bytes);

/* The connection leaves its shard. */
void receipts_stop(struct receipts *receipts);

/* Whether a response frame, without its size, is a receipt; if so, sets `bytes`. */
bool receipt_decode(struct view frame, uint64_t *bytes);

#endif
