/* The schedule of a partition's delayed records: a priority queue on disk, built like an LSM tree.
 *
 * Produced batches arrive in the intake log. The schedule sorts their records into runs in the
 * schedule log, merges runs of similar size, and delivers the records that are due. Memory holds
 * only the list of runs, of which there are at most SCHEDULE_RUNS_MAX.
 *
 * All work happens in steps. A step only reads the logs and returns batches to append, the last of
 * which is the new state. The caller appends them atomically with the delivered records, or
 * discards the state and loads it again. That makes delivery exactly-once.
 *
 * A step delivers the due records of all runs as one batch, in order of due time and intake
 * offset. Eight runs of similar size become one, so a record is rewritten about once for each
 * factor of eight in the backlog; records with a constant delay form a single run. When the
 * schedule log exceeds twice its waiting records by two segments, the oldest run is copied to
 * its end. */
#ifndef OTTLA_STORAGE_DELAY_SCHEDULE_H
#define OTTLA_STORAGE_DELAY_SCHEDULE_H

#include "storage/delay/schedule_format.h"
#include "storage/partition_log.h"

enum { SCHEDULE_KEEPS_COMPRESSION = -1 };

struct schedule_input {
    struct partition_log *intake;
    struct partition_log *log;
    int64_t now_ms;
    size_t step_bytes;      /* of records in one step, unless it has one; at least 512 a run */
    size_t batch_bytes;     /* of the delivered batch, likewise */
    uint64_t garbage_bytes; /* that the log may hold beyond twice its waiting records */
    int compression;        /* of the delivered batch, or SCHEDULE_KEEPS_COMPRESSION */
    int32_t compression_level;
    bool uses_append_time;
    bool saves_state; /* even if nothing changes */
};

struct schedule_step {
    struct buffer delivered; /* one batch for the partition log, or empty */
    struct buffer due_times; /* an int64_t for each of its records */
    struct buffer batches;   /* for the schedule log, from its end on; empty: nothing changed */
    int64_t start_offset;    /* with those appended, the schedule log is not needed below this */
    bool has_more;           /* another step has work at once */
    enum status status;      /* of a read that failed; the rest is valid all the same */
};

/* Reads the latest state of the log into a zeroed one. Errors are those of run_reader_peek. */
MUST_USE enum status schedule_load(struct schedule_state *state, struct partition_log *intake,
                                   struct partition_log *log);

/* Runs one step. The previous step's batches must be in the log. */
void schedule_step(struct schedule_state *state, const struct schedule_input *input,
                   struct schedule_step *step);

/* Releases the step's buffers. */
void schedule_step_free(struct schedule_step *step);

/* No record of the runs is due before this time; INT64_MAX if there is none. */
int64_t schedule_next_due_ms(const struct schedule_state *state);

/* The number of records in the runs. */
int64_t schedule_record_count(const struct schedule_state *state);

#endif
