/* The window of an ordered or filtered share partition: its examined records that are not durably
 * complete. It decides which offsets are free, which means that no earlier record holds them back.
 * Nothing of it is stored; a new leader examines the log again.
 *
 * An entry has a seeded 64-bit hash of its key, and keys with one hash wait for each other. No
 * limit holds the oldest open record, because everything else may be waiting for it.
 *
 * Filtered offsets and gaps are stored as accepted, so they join their neighbours' runs. A new
 * leader with another filter could deliver them until that is durable, so under an order later
 * entries wait for that write. */
#ifndef OTTLA_FEATURES_QUEUES_PARTITION_WINDOW_H
#define OTTLA_FEATURES_QUEUES_PARTITION_WINDOW_H

#include "base/buffer.h"

enum share_order { SHARE_ORDER_NONE, SHARE_ORDER_KEY, SHARE_ORDER_PARTITION };

/* Hashes that no key has. A record with an unknown key is ordered against all keys. */
enum { SHARE_NO_KEY, SHARE_UNKNOWN_KEY, SHARE_MIN_HASH };

enum { SHARE_KEY_SHOWN_BYTES = 36 };

struct share_entry {
    int64_t offset;
    uint64_t hash;
    uint64_t version; /* must be durable before it is free or, if complete, leaves the window */
    uint16_t behind;  /* the records that wait for it, unless it waits itself */
    bool is_complete;
    uint8_t key_length; /* above SHARE_KEY_SHOWN_BYTES: the key is cut */
    uint8_t key[SHARE_KEY_SHOWN_BYTES];
};

/* Empty if first > last. */
struct share_span {
    int64_t first;
    int64_t last;
};

struct share_window {
    enum share_order order;
    int64_t end;           /* each open offset below it has an entry */
    uint64_t fence;        /* the version of the last completion of an offset without an entry */
    bool is_fenced;        /* an entry waits for such a version */
    struct buffer entries; /* struct share_entry, ascending */
    struct buffer free;    /* struct share_span, ascending */
};

/* The number of its entries. */
static inline size_t share_window_count(const struct share_window *window)
{
    return window->entries.length / sizeof(struct share_entry);
}

/* The offsets have become complete in this version. */
void share_window_complete(struct share_window *window, struct share_span span, uint64_t version);

/* Drops the durably complete entries and finds the free ones, in one pass. */
void share_window_refresh(struct share_window *window, uint64_t durable_version);

/* The first consecutive offsets within the span that the ascending spans have. */
struct share_span share_spans_first_in(const struct buffer *ascending, struct share_span span);

/* Finds the oldest open entry, and then those with the most records behind them. Returns their
 * number. */
size_t share_window_blockers(const struct share_window *window, const struct share_entry **found,
                             size_t max_count);

#endif
