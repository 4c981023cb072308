/* Protects the base offsets of a log with gaps. No CRC covers them, and a batch next to a gap can
 * move without an overlap. Such a batch gets a pair: the same offset index entry twice.
 *
 * A flipped bit in the index breaks a pair and cannot make one. A batch that differs from its pair
 * is therefore corrupt, while a single entry that differs is a wrong entry, as in any log.
 *
 * The cleaner and catch-ups write pairs, which with a time entry take up to 28 bytes for a
 * batch. While a batch differs from its pair, the index is not rebuilt and the cleaner stops
 * there; a repair must match the pair. In a closed segment that reaches above the checkpoint,
 * recovery ends the log there. A closed segment has an older file, and its replica is offline,
 * if it has no batch at its last pair, or no pair at its end and another max timestamp than its
 * time index.
 *
 * A batch that moves is not detected in these cases:
 * - It has no pair: in segments from Kafka or from release 0.5.0 and older, where the index was
 *   corrupt, and at the first gap that a catch-up appends after a restart or to a topic that is
 *   no longer compacted. The next cleaning adds the missing pairs.
 * - It is the only one of its segment, with one record at the base offset. Its pair is all
 *   zeros, as an unsynced index can be after a power cut, and does not count.
 * - Its index is lost before the repair. Recovery takes the offsets that it finds. */
#ifndef OTTLA_STORAGE_VERIFY_GAP_ENTRIES_H
#define OTTLA_STORAGE_VERIFY_GAP_ENTRIES_H

#include "io/file.h"
#include "protocol/records.h"
#include "storage/log_index.h"

struct log_segment;

/* The latest batch that a segment has indexed. */
struct gap_writer {
    struct log_offset_entry entry;
    uint64_t end; /* its end position; 0: none */
    bool has_pair;
};

/* log_segment_index_batch, with pairs for the batches on both sides of a gap before this one. */
void gap_entries_index(struct log_segment *segment, int64_t interval_bytes, uint64_t position,
                       const struct batch_header *header);

/* Adds a pair for the latest batch, if a gap lies between it and the next segment. */
void gap_entries_end(struct log_segment *segment, int64_t next_base_offset);

/* Adds a pair for the batch that was indexed last. */
void gap_entries_add_pair(struct log_segment *segment, struct log_offset_entry entry);

enum { GAP_READER_ENTRIES = 512 };

/* Looks up the pairs of one segment by rising position, on any thread. Set the first two fields and
 * zero the rest. */
struct gap_reader {
    const char *path; /* of the offset index, borrowed; empty: there are no pairs */
    int64_t segment;  /* its base offset */
    struct file *file;
    enum status failure;
    size_t count; /* of the file's entries */
    size_t next;
    size_t first; /* of those in `bytes` */
    size_t loaded;
    uint8_t bytes[GAP_READER_ENTRIES * LOG_OFFSET_ENTRY_BYTES];
};

/* The base offset that its pair gives the batch at this position; -1 without a pair. Blocks. After
 * an error of io/file.h, `failure` is set and there are no more pairs. */
int64_t gap_reader_find(struct gap_reader *reader, uint64_t position,
                        const struct batch_header *header);

/* Whether the batch has a pair with other offsets. */
bool gap_reader_is_moved(struct gap_reader *reader, uint64_t position,
                         const struct batch_header *header);

/* The segment's last pair; zero without one. Ends the lookups. */
struct log_offset_entry gap_reader_last_pair(struct gap_reader *reader);

/* Closes the file, and returns `failure`. */
enum status gap_reader_close(struct gap_reader *reader);

#endif
