/* The file of a log that lets a start skip its closed segments.
 *
 * A summary has what a start would read from a segment's files, and their versions. It counts only
 * while all three files are unchanged. The file is a cache: it is not synced, and a start reads
 * each segment that has no valid summary.
 *
 * A file's version is its size and mtime. Each retention check extends the summaries. A
 * .txnindex is always read. */
#ifndef OTTLA_STORAGE_SEGMENT_SUMMARIES_H
#define OTTLA_STORAGE_SEGMENT_SUMMARIES_H

#include "storage/log_content.h"

#define SEGMENT_SUMMARIES_NAME "segment-summaries"

/* Has the summaries written that the log's closed segments lack. */
void segment_summaries_save(struct partition_log *log);

/* At open: fills in the indexes' sizes and the timestamps of each segment below number `end` that
 * has a valid summary, and sets its `is_summarized`. A failure leaves them as they are. Blocks. */
void segment_summaries_load(struct partition_log *log, size_t end);

#endif
