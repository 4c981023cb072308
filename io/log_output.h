/* Writes the log's lines on a thread of its own, so that a stalled standard error stops no other.
 *
 * Lines wait in a queue of LOG_OUTPUT_BYTES. When it is full the oldest are dropped, so the last
 * ones before an exit stay. A line in the log and a counter say how many. */
#ifndef OTTLA_IO_LOG_OUTPUT_H
#define OTTLA_IO_LOG_OUTPUT_H

#include <stddef.h>
#include <stdint.h>

#include "base/view.h"

enum { LOG_OUTPUT_BYTES = 256 * 1024 };

/* Takes the output of base/log.h over, once in a process. Without a thread, that stays as it is. */
void log_output_start(void);

/* Before an exit: waits until all lines are written, for two seconds at most. If they are, later
 * ones are written by their callers. */
void log_output_finish(void);

/* The number of lines that were dropped or could not be written. */
uint64_t log_output_dropped(void);

/* Writes whole lines, at most PIPE_BUF bytes at a time, so that they do not mix with those of other
 * writers. Blocks. Returns how many bytes were written. */
size_t log_output_write_lines(int fd, struct view lines);

/* The number of line breaks. */
uint64_t log_output_count_lines(struct view lines);

#endif
