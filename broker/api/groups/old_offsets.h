/* Reads the offsets that a reset is about to replace into request->old_offsets, so that the change
 * history has both. A failure leaves them out, and never fails the reset. */
#ifndef OTTLA_BROKER_API_GROUPS_OLD_OFFSETS_H
#define OTTLA_BROKER_API_GROUPS_OLD_OFFSETS_H

#include "broker/request/request.h"

/* For OffsetCommit and SeekGroup, on the shard of the group's coordinator. */
void old_offsets_read_committed(struct request *request, struct shard *shard);

/* For AlterShareGroupOffsets. Runs `next` on the request's shard, now or later. */
void old_offsets_read_shared(struct request *request, void (*next)(struct request *request));

#endif
