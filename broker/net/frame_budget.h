/* The memory that one shard gives to request frames, from their first byte until the response.
 * Requests that may wait leave it earlier (broker/request/waiting.h).
 *
 * A frame's buffer grows with the bytes that arrive, so an announced size reserves nothing. The
 * budget is split into pools so that waiting for memory cannot deadlock:
 *
 *   partial  1/4  buffers that are still smaller than their frame
 *   small    1/4  whole buffers up to 64 KiB
 *   large    1/2  larger whole buffers
 *   single        one frame of any size that fits nowhere else
 *
 * A whole buffer needs no more memory to finish, and `single` lets a waiting frame become whole, so
 * one of them always proceeds. A connection with requests in flight gets only half of a pool: a
 * producer whose partition stalls cannot lock out the others. A frame of up to 4 KiB, such as a
 * heartbeat, is always admitted on a connection without requests in flight.
 */
#ifndef OTTLA_BROKER_NET_FRAME_BUDGET_H
#define OTTLA_BROKER_NET_FRAME_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum frame_pool {
    FRAME_POOL_NONE,
    FRAME_POOL_PARTIAL,
    FRAME_POOL_SMALL,
    FRAME_POOL_LARGE,
    FRAME_POOL_SINGLE,
    FRAME_POOL_COUNT
};

enum { FRAME_EXEMPT_BYTES = 4 * 1024, FRAME_SMALL_BYTES = 64 * 1024 };

/* One frame's reservation. Zeroed: none. */
struct frame_charge {
    enum frame_pool pool;
    size_t bytes;
};

/* Starts zeroed. */
struct frame_budget {
    size_t used_bytes[FRAME_POOL_COUNT];
};

struct frame_demand {
    size_t limit_bytes;  /* of the budget */
    size_t frame_bytes;  /* as announced */
    size_t wanted_bytes; /* the buffer's next size; at most frame_bytes */
    bool is_pipelined;   /* the connection has requests in flight */
};

/* Whether the demand is admitted whatever is in use, and need not queue behind others. */
bool frame_demand_is_exempt(const struct frame_demand *demand);

/* Raises the charge to wanted_bytes, or to frame_bytes if only that is possible. False if the frame
 * must wait; the charge is then unchanged. */
bool frame_budget_charge(struct frame_budget *budget, struct frame_charge *charge,
                         const struct frame_demand *demand);

/* Returns the charge to the budget, and zeroes it. */
void frame_budget_release(struct frame_budget *budget, struct frame_charge *charge);

#endif
