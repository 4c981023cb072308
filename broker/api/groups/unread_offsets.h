/* Decides for a shard's group coordinators which offsets outlive offsets.retention.minutes: those
 * whose next record exists, unless the groups' memory is full.
 *
 * The leaders are asked for the ranges of their logs. Until a range is known the offset stays, and
 * the coordinators check again when the responses have come.
 *
 * After a client was rejected for the groups' memory, such offsets are evicted until an eighth
 * of the share is free. */
#ifndef OTTLA_BROKER_API_GROUPS_UNREAD_OFFSETS_H
#define OTTLA_BROKER_API_GROUPS_UNREAD_OFFSETS_H

#include <stdbool.h>
#include <stdint.h>

struct offset_move;
struct shard;

/* coordinator_host.keeps_unread */
bool unread_offsets_keep(struct shard *shard, const struct offset_move *place);

/* Whether the offsets that expire now do so for lack of memory. */
bool unread_offsets_are_evicted(const struct shard *shard);

/* Asks for the ranges that are wanted, and starts an eviction after a rejection. */
void unread_offsets_tick(struct shard *shard, uint64_t now_ms);

/* After the shard's loop and its calls have ended. */
void unread_offsets_close(struct shard *shard);

#endif
