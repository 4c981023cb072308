/* When a log's late records have arrived: those whose timestamps were old at that time. Retention
 * that nobody has set counts from the later of the two (docs/internals/storage.md#arrivals).
 *
 * A log has one mark for each period with late records, and as a rule none. The marks name offsets
 * and not segments, so a copy, a cleaning or an upload changes nothing.
 *
 * A segment is as new as its newest timestamp, or as the newest mark below its end, in both
 * tiers and for the disk limit. Checkpoints and PeerInstall carry the marks. A log whose
 * checkpoint is lost counts as having just arrived. */
#ifndef OTTLA_STORAGE_ARRIVALS_H
#define OTTLA_STORAGE_ARRIVALS_H

#include <stdint.h>

#include "base/view.h"

struct batch_header;
struct partition_log;

/* Notes a committed batch, which the log has. */
void arrivals_note(struct partition_log *log, const struct batch_header *header, int64_t now_ms);

/* Counts all records of the log as having arrived now, because its marks are lost. */
void arrivals_renew(struct partition_log *log, int64_t now_ms);

/* Drops the marks that no longer keep a record. */
void arrivals_expire(struct partition_log *log, int64_t now_ms);

/* The encoded marks; valid until the log changes. */
struct view arrivals_of(const struct partition_log *log);

/* Takes the marks of a checkpoint or of the leader. Empty or invalid ones change nothing. */
void arrivals_adopt(struct partition_log *log, struct view marks);

/* The time from which retention counts for a segment with this end and this newest timestamp. */
int64_t arrivals_newest_ms(struct view marks, int64_t end_offset, int64_t timestamp_ms);

#endif
