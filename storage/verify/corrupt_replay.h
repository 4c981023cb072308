/* Takes the replay of the producer state across a corrupt range above its snapshot. The range's
 * bytes stay as they are, and are never served.
 *
 * - One batch without a producer is skipped.
 * - In one batch with one flipped bit, and no offset gap beside it, the CRC locates the bit, and
 *   a corrected copy is replayed. It is still not served, because wider corruption can look like
 *   one bit.
 * - A sole replica skips any other range, whose sequences are lost. But it is offline if a
 *   transaction is open there, or if that segment or a later one has an aborted transaction.
 * - With more replicas, any other range keeps the replica offline until it is repaired. */
#ifndef OTTLA_STORAGE_VERIFY_CORRUPT_REPLAY_H
#define OTTLA_STORAGE_VERIFY_CORRUPT_REPLAY_H

#include "storage/log_recover.h"
#include "storage/verify/log_repair.h"

/* `file` is the segment's. STATUS_CORRUPT: the log must not open without the range. Other errors
 * are those of file_read. Blocks. */
MUST_USE enum status corrupt_replay(struct log_recover *recover, struct log_segment *segment,
                                    struct file *file, const struct log_corruption *range);

#endif
