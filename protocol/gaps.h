/* The gaps of one group in one partition: the offsets that it has missed, and why. Consumer groups
 * and queues keep the same list, in the format of protocol/schemas/gaps.schema. Pure. */
#ifndef OTTLA_PROTOCOL_GAPS_H
#define OTTLA_PROTOCOL_GAPS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "messages/gaps.h"

#define GAP gap_account_gap

/* The values are stored. */
enum gap_cause {
    GAP_DELETED, /* by one of the next three; it is not known which */
    GAP_RETENTION,
    GAP_DISK_LIMIT,
    GAP_DELETE_RECORDS,
    GAP_RESET,
    GAP_CLIENT_RESET, /* auto.offset.reset, after OFFSET_OUT_OF_RANGE */
    GAP_EXPIRED_OFFSET,
    GAP_EVICTED_OFFSET,
    GAP_GIVEN_UP,
    GAP_SKIPPED,
    GAP_CAUSES
};

/* Sets of causes. */
enum {
    GAPS_ALL = (1 << GAP_CAUSES) - 1,
    GAPS_OF_DELETIONS = (1 << GAP_RESET) - 1,
    GAPS_OF_LOST_OFFSETS = 1 << GAP_EXPIRED_OFFSET | 1 << GAP_EVICTED_OFFSET,
};

enum { GAP_ACTOR_BYTES = 200 }; /* a longer one is cut */

/* Zeroed, it is empty. The actors are views of the bytes that they came from. */
struct gaps {
    struct GAP *items;
    int32_t count;
};

/* Why a log has lost the offsets below `end`, from the previous deletion's end on. */
struct deletion {
    int64_t end;
    int8_t cause;
};

enum { DELETIONS_MAX = 16 };

/* The causes of a log's start offset, which is the end of the last one. */
struct deletions {
    struct deletion items[DELETIONS_MAX];
    int32_t count;
    bool has_markers; /* the log has had a transaction */
};

/* The name of a valid cause in metrics and JSON. */
const char *gap_cause_name(int cause);

/* The number of offsets that were missed. */
static inline int64_t gap_size(const struct GAP *gap)
{
    return gap->end - gap->first - gap->others;
}

/* Appends the record key of an account. The group id has at most 32767 bytes. */
void gap_key_write(struct buffer *out, const struct gap_key *key);

/* False if the bytes are no such key. The group id is a view of them. */
bool gap_key_read(struct view bytes, struct gap_key *key);

/* Decodes into an empty list. No bytes are no gaps. False for invalid ones; it then stays empty. */
bool gaps_read(struct view bytes, struct gaps *gaps);

/* Appends the encoded list, or nothing if it is empty. */
void gaps_write(struct buffer *out, const struct gaps *gaps);

/* Releases the list, and empties it. */
void gaps_free(struct gaps *gaps);

/* Adds the offsets of `gap` that no gap has yet, and returns their number. An empty gap is kept
 * only for a lost offset, whose place it marks. */
int64_t gaps_add(struct gaps *gaps, struct GAP gap);

/* Adds the deleted offsets in [first, end), each with its cause. A single one in a log with
 * transactions is left out: as a rule it is the marker behind the group's last record. */
void gaps_add_deleted(struct gaps *gaps, const struct deletions *deletions, int64_t first,
                      int64_t end, int64_t now_ms);

/* Takes the offsets in [first, end) out of the gaps with these causes. Returns whether any were. */
bool gaps_remove(struct gaps *gaps, unsigned causes, int64_t first, int64_t end);

/* Merges the oldest neighbours with one cause until at most `max_count` gaps are left. Without such
 * a pair, the oldest gap goes. */
void gaps_limit(struct gaps *gaps, int32_t max_count);

#endif
