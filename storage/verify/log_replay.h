/* Derives a segment's indexes and a log's producer state from batches, in memory and without an
 * open log, by the rules of an append. */
#ifndef OTTLA_STORAGE_VERIFY_LOG_REPLAY_H
#define OTTLA_STORAGE_VERIFY_LOG_REPLAY_H

#include "protocol/records.h"
#include "storage/producer_state.h"

struct log_replay;

/* The contents of a segment's index files. */
struct replayed_indexes {
    struct view offsets;
    struct view times;
    struct view aborted;
};

/* Starts without producers and without a segment. */
struct log_replay *log_replay_new(void);
void log_replay_free(struct log_replay *replay);

/* Borrowed. */
struct producer_state *log_replay_producers(struct log_replay *replay);

/* Starts a segment with empty indexes. */
void log_replay_roll(struct log_replay *replay, int64_t base_offset);

/* Adds a batch to the offset and time indexes. Its position and relative offsets fit 31 bits. */
void log_replay_index(struct log_replay *replay, uint64_t position,
                      const struct batch_header *header);

/* Adds a batch to the producer state and the aborted transactions. Only a control batch needs its
 * bytes. */
void log_replay_producer(struct log_replay *replay, const struct batch_header *header,
                         struct view batch);

/* Ends the segment. The views are valid until the next roll. */
struct replayed_indexes log_replay_finish(struct log_replay *replay);

#endif
