/* Verified copies, for files whose original is deleted afterwards. */
#ifndef OTTLA_IO_FILE_COPY_H
#define OTTLA_IO_FILE_COPY_H

#include "io/file.h"

/* Copies the bytes [position, end) to the same place in `to`, and reads them back: from the device
 * where the file system has direct I/O. Does not sync. STATUS_TRUNCATED: the source is shorter.
 * STATUS_CORRUPT, logged: the copy differs. Blocks. */
MUST_USE enum status file_copy_range(struct file *from, struct file *to, uint64_t position,
                                     uint64_t end);

#endif
