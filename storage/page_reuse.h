/* Gives the page cache's memory back once all consumers of a log have passed it.
 *
 * Under load, the kernel spends more time on finding and zeroing new pages than on copying, and
 * the flood evicts pages that are still needed. Pages that were just freed are cheaper. A log
 * without a consumer keeps its backlog, and so does every log of a shard without load.
 *
 * A consumer is a connection that has fetched from the partition in the last minute. One that
 * starts behind the others, or returns later, reads the passed records from the disk.
 *
 * The pages below a log's first consumer stay too. So do those of a log that a share group, MQTT
 * or too many consumers read, and of compacted and tiered logs, which the cleaner or the upload
 * reads again. */
#ifndef OTTLA_STORAGE_PAGE_REUSE_H
#define OTTLA_STORAGE_PAGE_REUSE_H

#include <stdint.h>

struct log_read;
struct log_shard;
struct partition_log;

/* A consumer that may return to any record, such as a share group. It keeps all pages. */
enum { LOG_CONSUMER_ANYWHERE = 1 };

/* The consumer needs the batches from this read on, for read_lately_ms or until its next read.
 * `id` is any number above 0 that stays the same for a consumer. */
void page_reuse_note_read(struct partition_log *log, uintptr_t id, const struct log_read *read);

/* Measures the shard's load. */
void page_reuse_tick(struct log_shard *shard);

#endif
