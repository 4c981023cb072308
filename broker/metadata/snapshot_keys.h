/* The keys of a snapshot's records in the metadata log. No other record has a key.
 *
 * The batches of a snapshot follow each other. A snapshot counts only at the start of the log, and
 * only with its last batch. */
#ifndef OTTLA_BROKER_METADATA_SNAPSHOT_KEYS_H
#define OTTLA_BROKER_METADATA_SNAPSHOT_KEYS_H

#include "protocol/records.h"

/* The key of a batch's records. */
struct view snapshot_key(bool is_first, bool is_last);

/* Follows a reader through the log. Set `first_offset`, and zero the rest. */
struct snapshot_reading {
    int64_t first_offset;
    bool is_incomplete; /* the log starts with a snapshot whose last batch has not been read */
};

/* Whether the reader must apply this record, its next. */
bool snapshot_reading_applies(struct snapshot_reading *reading, const struct batch_header *header,
                              const struct record *record);

#endif
