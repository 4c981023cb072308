/* Checks the batches that a source has sent, and prepares them for the local log. Pure. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_BATCHES_H
#define OTTLA_FEATURES_MIRROR_COPY_BATCHES_H

#include "messages/mirrors.h"
#include "protocol/mirror.h"
#include "protocol/records.h"

#define MIRROR_MAX_OFFSET ((int64_t)1 << 62)

enum batches_fault {
    BATCHES_VALID,
    BATCHES_CORRUPT,
    BATCHES_DIVERGED, /* the source's log does not continue the local one */
};

/* The end of a local log. */
struct log_tip {
    int64_t next_offset;
    struct batch_header last; /* without records: there is none to compare */
    bool is_verified;         /* the source has that batch too, or has removed it */
    bool is_converted;        /* the batches to take were messages of magic 0 or 1 */
};

/* Converts the messages of magic 0 and 1 at the start of the records, each to one batch, so that
 * the result does not depend on the fetch offset. A fault is returned only if none is converted. */
enum batches_fault batches_convert(struct view records, struct buffer *batches);

/* Appends a waiting record as a batch of an intake log, with the same due time. False if it is not
 * a valid delayed record. */
MUST_USE bool batches_add_delayed(const struct read_delayed_response_record *waiting,
                                  int64_t now_ms, struct buffer *batches);

/* Takes the whole batches from the tip's offset on, and advances the tip. Their producer ids are
 * mapped in place. A fault is returned only if no batch precedes it. */
enum batches_fault batches_take(uint8_t *records, size_t length, struct log_tip *tip,
                                struct view *taken);

#endif
