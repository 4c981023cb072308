/* Reads the segments of a partition folder as Kafka's recovery would find them, without changing
 * a file. */
#ifndef OTTLA_CLI_TAKEOVER_SEGMENTS_H
#define OTTLA_CLI_TAKEOVER_SEGMENTS_H

#include "cli/takeover/files.h"
#include "protocol/records.h"

struct kafka_segment {
    int64_t base_offset;
    int64_t end_offset; /* after its last batch; set by segment_walk */
    uint64_t size_bytes;
    const char *path;
    bool is_swap; /* the cleaner had yet to rename it */
    bool is_cut;  /* by segment_cut: its files may go on, and its time index has no last entry */
};

struct kafka_log {
    const char *path;
    struct strings names; /* of all files, sorted */
    int64_t swaps_below;  /* swap files from this offset on are of an incomplete cleaning */
    struct {
        struct kafka_segment *items; /* by base offset */
        int32_t count;
    } segments;
};

struct segment_walk {
    uint64_t position; /* of the current batch; afterwards, the end of the valid batches */
    bool checks_crc;
    /* May be null; false ends the walk. Without checks_crc only a control batch has its bytes. */
    bool (*each)(struct segment_walk *walk, const struct batch_header *header, struct view batch);
    void *context;
    bool has_converted; /* a batch was made from messages of magic 0 or 1 */
};

/* False, after it has logged the cause, ends the reading. */
typedef bool record_visitor(void *context, const struct batch_header *header,
                            const struct record *record);

/* Whether the name is an offset of 20 digits and then the suffix. Null stands for any suffix. */
bool segment_parse_name(const char *name, const char *suffix, int64_t *offset);

/* The path of such a file. */
struct path segment_path(const char *directory, int64_t offset, const char *suffix);

/* Lists a folder. A complete swap file takes the place of the segments that it covers. */
bool segments_list(struct arena *arena, const char *path, struct kafka_log *log);

/* Reads the segment's index with this suffix; a missing one is empty. */
bool segment_read_index(const struct kafka_log *log, const struct kafka_segment *segment,
                        const char *suffix, struct buffer *content);

/* Walks up to the first invalid batch. Messages of magic 0 and 1 are visited as batches. Fails on
 * a read error, and on such a message that has a valid checksum but cannot be converted. */
bool segment_walk(struct kafka_segment *segment, struct segment_walk *walk);

/* The position of a batch at or before the offset, by the index; 0 if that does not tell. */
bool segment_seek(const struct kafka_log *log, struct kafka_segment segment, int64_t offset,
                  uint64_t *position);

/* Ends an active segment after its last batch below the offset, in memory. */
bool segment_cut(const struct kafka_log *log, struct kafka_segment *segment, int64_t offset);

/* Visits the records of a batch. False if they are invalid, or the visitor ends the reading. */
bool segment_visit_batch(const struct batch_header *header, struct view batch,
                         record_visitor *visit, void *context);

/* Writes the batches of that walk to a new file, and adds its size to *copied_bytes. */
bool segment_convert(struct kafka_segment segment, const char *to, int64_t *copied_bytes);

/* Visits the records. Invalid bytes fail, unless `may_be_torn` and no valid batch follows them. */
bool segment_read_records(struct kafka_segment *segment, bool may_be_torn, record_visitor *visit,
                          void *context);

#endif
