/* The offsets from a consumer's last read of a partition. While its watch is armed, they serve a
 * Fetch at the partition's end without a visit (broker/request/watch_set.h).
 *
 * The watches stay with the fetch session, or else with the connection. One fires before its
 * partition's change is acknowledged, so a later Fetch cannot miss that change.
 *
 * Some errors fire no watch, such as a follower's silent leader, so each partition is read again
 * in every 500 ms in which it is fetched. A leader that may send the consumer to another rack
 * reads every time. */
#ifndef OTTLA_BROKER_API_RECORDS_FETCH_WATCH_H
#define OTTLA_BROKER_API_RECORDS_FETCH_WATCH_H

#include "broker/api/records/fetch_state.h"

/* Gives the fetch its watches. Call it when the session is known. */
void fetch_watches_take(struct fetch *fetch);

/* Keeps them for the next request if there is memory. Call it after fetch_watch_release. */
void fetch_watches_return(struct fetch *fetch);

/* For a part with a topic. */
void fetch_watch_hold(struct fetch_part *part);
void fetch_watch_release(struct fetch_part *part);

/* On the partition's shard, after each read. `partition` may be null. */
void fetch_watch_arm(struct fetch_part *part, struct partition *partition);

/* Whether a read would find neither records nor an error. If so, the part gets its offsets. */
bool fetch_watch_serves(struct fetch_part *part);

struct standing_watch;

/* Makes the fetch's early part the read that a consumer at the watch's end needs next. False if
 * that is not known. */
bool fetch_watch_begin_early(struct fetch *fetch, struct standing_watch *fired);

/* Whether the early read is the one that this part needs. If so, the part gets its result. */
bool fetch_watch_takes_early(struct fetch_part *part);

#endif
