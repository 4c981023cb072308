/* The steps of log_import.c that an export to Kafka takes too: both brokers have the same files,
 * and both must get a log that ends in a segment of their own. */
#ifndef OTTLA_CLI_TAKEOVER_IMPORT_STEPS_H
#define OTTLA_CLI_TAKEOVER_IMPORT_STEPS_H

#include "cli/takeover/log_import.h"
#include "cli/takeover/segments.h"
#include "storage/log_epochs.h"
#include "storage/verify/log_replay.h"

struct import {
    struct kafka_log log;
    const char *to; /* null: nothing is written */
    bool copies;    /* instead of hard links */
    struct imported_log *result;
    struct log_replay *replay;
    struct log_epochs epochs;
    int64_t replay_from; /* the source's producers and .txnindex entries are trusted below this */
    struct buffer offsets;
    struct buffer times;
    struct buffer scratch;

    /* Of the current segment. */
    uint64_t batch_bytes; /* scanned so far, after any conversion */
    int64_t max_timestamp;
    bool is_converted;
};

/* The caller then sets `log`. */
struct import import_begin(const char *to, struct imported_log *result);
void import_end(struct import *import);

/* Writes a file of the segment at that offset, unless `to` is null. */
bool import_write_file(const char *to, int64_t offset, const char *suffix, struct view content);

/* Fails if another topic has the folder at this path. */
bool import_check_folder(const char *to, struct uuid topic_id);

/* Creates the folder, with its partition.metadata. */
bool import_make_folder(const char *to, struct uuid topic_id);

/* Creates the last segment, without index entries, and the file of the leader epochs. */
bool import_write_active(const char *to, int64_t base_offset, struct view batches,
                         const struct log_epochs *epochs);

/* Reads the source's leader epochs. */
bool import_load_epochs(struct import *import);

/* Links the next segment of `log` and writes its indexes. One that is not synced is checked whole,
 * and `log` ends at its first invalid batch. */
bool import_segment(struct import *import, struct kafka_segment *segment, bool is_synced);

/* Loads the producers, and lowers replay_from to that snapshot; to 0 without a valid one. */
bool import_load_snapshot(struct import *import, int64_t first_offset);

/* Appends the entries of the segment's .txnindex below replay_from. */
bool import_copy_aborted(struct import *import, const struct kafka_segment *segment,
                         struct buffer *entries);

#endif
