/* Runs the checks of broker/coordinator/group/gaps.h for a shard's group coordinators: after each
 * change of an offset, and for all offsets once in offsets.retention.check.interval.ms. */
#ifndef OTTLA_BROKER_API_GROUPS_GAP_WATCH_H
#define OTTLA_BROKER_API_GROUPS_GAP_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"

struct coordinator;
struct offset_move;
struct request;
struct shard;

/* Appends what a check needs to know of the sender of a commit or a seek. The origin of its
 * offset_move must begin with that. */
void gap_watch_describe_client(const struct request *request, struct buffer *origin);

/* Queues the check of a move. Returns the rest of its origin, or null. */
struct view gap_watch_moved(struct shard *shard, struct coordinator *coordinator,
                            const struct offset_move *move);

/* With `starts`, checks the group's offsets at once. Returns whether such a check, or that of a
 * reset, is not finished. */
bool gap_watch_check(struct shard *shard, struct coordinator *coordinator, struct view group,
                     bool starts);

/* Starts a round of checks when one is due. */
void gap_watch_tick(struct shard *shard, uint64_t now_ms);

/* After the shard's loop and its calls have ended. */
void gap_watch_close(struct shard *shard);

#endif
