/* Recovery of a log whose last segment is a cleaned one. Release 0.4.0 leaves that state if the
 * power fails while the next segment has only held batches, and therefore no file. */
#ifndef OTTLA_STORAGE_VERIFY_LOST_SUCCESSOR_H
#define OTTLA_STORAGE_VERIFY_LOST_SUCCESSOR_H

#include "storage/verify/batch_check.h"

/* `check` has stopped in the last segment, below the recovery point. If the cleaner has removed the
 * batch that ended there, adds the empty next segment to the log and its directory. Otherwise
 * returns STATUS_CORRUPT. Blocks. */
MUST_USE enum status lost_successor_restore(struct partition_log *log,
                                            const struct batch_check *check);

#endif
