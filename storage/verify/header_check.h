/* Checks the base offset and the leader epoch of a batch during recovery. The CRC covers neither,
 * so they are compared with the batch's neighbors, leader-epoch-checkpoint and the journal.
 *
 * Above the checkpoint, an offset gap is invalid unless the next batch or segment confirms it.
 * An epoch that neither the journal nor that file knows must be that of the previous or the next
 * batch. */
#ifndef OTTLA_STORAGE_VERIFY_HEADER_CHECK_H
#define OTTLA_STORAGE_VERIFY_HEADER_CHECK_H

#include "storage/log_recover.h"

/* Checks the header at the scan's position. STATUS_INVALID: it is wrong, or it is above the
 * recovery point and nothing confirms it. A wrong epoch below the recovery point is replaced in
 * `header`, so that it stays out of the log's epochs and a read finds the batch corrupt. */
MUST_USE enum status header_check(const struct log_recover *recover,
                                  const struct log_segment *segment, struct log_scan *scan,
                                  struct batch_header *header);

#endif
