/* The places of one log, for the files that implement the log. */
#ifndef OTTLA_STORAGE_BYPASS_LOG_PLACES_H
#define OTTLA_STORAGE_BYPASS_LOG_PLACES_H

#include "protocol/records.h"
#include "storage/bypass/log_place.h"
#include "storage/flush/resync.h"

struct log_place {
    struct list_link link; /* in `planned` or `appended` */
    uint64_t index;
    struct log_location location;
    size_t length;
    int64_t base_offset;
    int64_t next_offset;
    uint32_t crc;
    bool is_headerless; /* the log writer writes its batch again, whole */
};

/* Each list is in the order of offsets. */
struct log_places {
    struct list planned;
    struct list appended;
    struct place_job *job;  /* of the run that is being formed or written */
    int64_t job_offset;     /* its first offset */
    struct resync unsynced; /* restored places that are yet to be made durable */
    bool is_noted;          /* a job of the log writer has been told to create LOG_PLACED_NAME */
    bool wants_note;        /* the next one is to be */
    int64_t untrimmed;      /* the segment whose file may have bytes of no place; -1: none */
    bool has_kept_tail;     /* recovery left bytes past the end of the active segment */
};

/* Made when the log has none. The log must have content. */
struct log_places *log_places_of(struct partition_log *log);

/* Releases them; a job in flight is orphaned. */
void log_places_free(struct partition_log *log);

/* The header of the request's batch, which is valid. */
struct batch_header log_places_header(const struct log_place_request *request);

/* Adds a place, planned or appended by its offset. */
struct log_place *log_places_add(struct partition_log *log, const struct log_place_request *request,
                                 const struct batch_header *header);

/* An empty run that starts at the request's location; null if the file cannot be opened. */
struct place_job *place_job_open(struct partition_log *log, const struct log_place_request *first);

/* False if the batch does not continue the run. */
MUST_USE bool place_job_add(struct place_job *job, const struct log_place_request *request);

/* False if the run is in flight already. */
bool place_job_start(struct place_job *job, struct list *cached);

/* Detaches the job in flight from its log. */
void place_job_orphan(struct place_job *job);

/* Whether a batch that is not appended yet has a place. The log must then not roll. */
bool log_places_are_planned(const struct log_places *places);

/* Whether the journal refers to bytes of this segment. */
bool log_places_hold(const struct log_places *places, int64_t segment);

/* The batch is about to be appended at `position` of the active segment. `is_placed` says that the
 * log writer skips it. False if it would overwrite the place of another batch. */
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
