/* The places of one log, for the files that implement the log. */
#ifndef OTTLA_STORAGE_BYPASS_LOG_PLACES_H
#define OTTLA_STORAGE_BYPASS_LOG_PLACES_H

#include "protocol/records.h"
#include "storage/bypass/log_place.h"

struct log_place {
    struct list_link link;    /* in `planned` or `appended` */
    struct list_link writing; /* until it is durable */
    struct list_link by_age;  /* in the shard's appended places */
    struct log_place_owner *owner;
    struct slice batch; /* a reference, until it is durable */
    uint64_t index;
    struct log_location location;
    size_t length;
    int64_t base_offset;
    int64_t next_offset;
    uint32_t crc;
};

/* Each list is in the order of offsets. */
struct log_places {
    struct list planned;
    struct list appended;
    struct list writing;
    struct place_job *job; /* in flight, for the first of `writing` */
    int64_t untrimmed;     /* the segment whose file may have bytes of no place; -1: none */
    bool has_kept_tail;    /* recovery left bytes past the end of the active segment */
};

/* Made when the log has none. The log must have content. */
struct log_places *log_places_of(struct partition_log *log);

/* Releases them; a job in flight is orphaned. */
void log_places_free(struct partition_log *log);

/* A job with the files of the active segment; null if they cannot be opened. */
struct place_job *place_job_open(struct partition_log *log);

/* Starts it for the first places that are not durable. Further jobs follow by themselves. */
void place_job_submit(struct place_job *job);

/* Detaches the job in flight from its log. */
void place_job_orphan(struct place_job *job);

/* Whether a batch that is not appended yet has a place. The log must then not roll. */
bool log_places_are_planned(const struct log_places *places);

/* Whether the journal refers to bytes of this segment. */
bool log_places_hold(const struct log_places *places, int64_t segment);

/* The batch is about to be appended at `position` of the active segment. `is_placed` says that only
 * its header is left to be written. False if it would overwrite the place of another batch. */
MUST_USE bool log_places_append(struct partition_log *log, const struct batch_header *header,
                                uint64_t position, bool *is_placed);

/* The first offset whose placed bytes are not durable yet; INT64_MAX if there is none. */
int64_t log_places_writing_from(const struct log_places *places);

/* Where the last place of the segment ends; 0 if it has none. */
uint64_t log_places_end(const struct log_places *places, int64_t segment);

/* Whether the log writer's next batch is still on its way to its place. That job calls
 * log_write_more. */
bool log_places_delay_writes(const struct partition_log *log);

/* A job has trimmed the file, and kept the places up to `placed_end`. */
void log_places_trimmed(struct log_places *places, uint64_t placed_end);

/* Shortens the file if it is longer, durably. */
MUST_USE enum status place_file_trim(struct file *file, uint64_t kept_bytes);

/* As file_write, but leaves skips[i] bytes of the file as they are after parts[i]. */
MUST_USE enum status place_file_write_around(struct file *file, uint64_t position,
                                             const struct iovec *parts, const uint32_t *skips,
                                             int part_count);

#endif
