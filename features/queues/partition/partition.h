/* A share partition (KIP-932): the delivery state of one share group in one partition, as a pure
 * state machine on the partition's leader.
 *
 * Every change takes effect at once and raises `version`, except for acquisitions, which are not
 * stored. The host writes the changes to the share coordinator, and responds to an acknowledgement
 * when its version is durable. If the coordinator rejects a write, the host drops the machine.
 *
 * Control batches, aborted batches and compacted offsets are archived without a delivery or an
 * outcome. */
#ifndef OTTLA_FEATURES_QUEUES_PARTITION_PARTITION_H
#define OTTLA_FEATURES_QUEUES_PARTITION_PARTITION_H

#include "broker/coordinator/share/state.h"
#include "features/queues/partition/window.h"
#include "messages/errors.h"
#include "messages/share_fetch.h"
#include "protocol/gaps.h"
#include "protocol/share_acknowledgement.h"

#define SHARE_ACQUIRED_RANGE share_fetch_response_acquired_records

/* Acquiring a whole log batch may exceed the lock limit by at most this many records. */
enum { SHARE_MAX_OVERSHOOT = 10000 };

struct share_settings {
    int64_t lock_ms;
    int64_t backoff_ms; /* before the second delivery of a released record; 0: none */
    int64_t max_backoff_ms;
    int32_t max_locks; /* of records that were delivered and are not complete */
    int32_t delivery_limit;
    uint32_t look_ahead; /* a window with so many entries examines no more records */
    bool has_dead_letters;
    bool may_renew;
};

/* Records. Several machines may add to one struct. */
struct share_counters {
    uint64_t acquired;
    uint64_t accepted;
    uint64_t released;
    uint64_t rejected;
    uint64_t lock_timeouts;
    uint64_t locked; /* now */
};

/* Consecutive offsets in one state. */
struct share_run {
    int64_t first;
    int64_t last;
    int64_t due_ms;   /* the end of the lock, or of the backoff; 0: none */
    uint64_t holder;  /* of the lock; 0: none */
    uint64_t version; /* of its last change that has to be stored */
    int32_t width;    /* the number of records that were first delivered together with it */
    int16_t deliveries;
    int8_t state;      /* enum share_record_state */
    bool is_rejected;  /* SHARE_ARCHIVING: by a member, not by the delivery limit */
    bool is_abandoned; /* SHARE_AVAILABLE: its last delivery ended without an acknowledgement */
    bool is_skipped;   /* SHARE_ARCHIVED: by an operator, so a member may still acknowledge it */
};

/* Records that ended without their work being done, and without a dead letter. */
struct share_gap {
    int64_t first;
    int64_t end;
    uint64_t version;     /* that stores it */
    enum gap_cause cause; /* GAP_DELETED stands for each kind of deletion */
};

/* The host may read all fields, and may change `settings` between calls. */
struct share_partition {
    struct share_settings settings;
    struct share_counters *counters;
    struct share_outcomes outcomes; /* they are stored with each write */
    struct buffer gaps;             /* struct share_gap: those that are not durable yet */
    struct share_window *window;    /* null without an order or a filter */
    /* From the start offset on, without holes. The last run is available and has no end. */
    struct share_run *runs;
    size_t run_count;
    size_t run_capacity;
    uint64_t version;
    uint64_t durable_version;
    int64_t open_count; /* records that count towards max_locks */
    int64_t locked_count;
    int64_t archiving_count;
    int64_t suspect_count;  /* available, abandoned, and with half of their deliveries used */
    int64_t complete_count; /* above the start offset */
    bool stores_locks;      /* from share_partition_store_locks until the next acquisition */
    int64_t deadline_ms;    /* for share_partition_expire; INT64_MAX: none */
};

/* A batch of the partition's log. */
struct share_log_batch {
    int64_t first;
    int64_t last;
    bool is_skipped; /* a control batch, an empty one, or one of an aborted transaction */
};

/* The result of examining the log from share_partition_unexamined up to `below`. */
struct share_examined {
    struct buffer entries;  /* struct share_entry: the records to deliver */
    struct buffer filtered; /* struct share_span, ascending: the records that do not match */
    int64_t below;
};

/* One member's attempt to acquire records. */
struct share_acquisition {
    uint64_t holder;
    int32_t max_records;
    int32_t batch_size;   /* a range ends with the log batch in which it reaches this size */
    bool is_record_limit; /* max_records is exact; else it is rounded up to whole log batches */
    bool has_others;      /* the response has records of other partitions */
    /* The result. */
    bool is_throttled;    /* they have used half of their deliveries, and must stay alone */
    struct buffer ranges; /* struct SHARE_ACQUIRED_RANGE, ascending */
    int64_t record_count;
};

/* Starts from the stored state, whose batches are valid. `settings`, `counters` and `outcomes` are
 * set and the other fields zero. A record that was delivered before waits for its backoff again. */
void share_partition_load(struct share_partition *partition, int64_t start_offset,
                          const struct SHARE_STATE_BATCH *batches, int32_t count, int64_t now_ms);

/* Starts a share partition that has no stored start offset, likewise. That is a change. */
void share_partition_start(struct share_partition *partition, int64_t start_offset);

/* Releases its memory. Safe before it has started. */
void share_partition_free(struct share_partition *partition);

/* Sets the rules for later acquisitions. Safe before it has started. */
void share_partition_configure(struct share_partition *partition, enum share_order order,
                               bool has_filter);

/* Whether its records wait for earlier ones. */
static inline bool share_partition_is_ordered(const struct share_partition *partition)
{
    return partition->window != NULL && partition->window->order != SHARE_ORDER_NONE;
}

/* The first open offset that is not examined yet; INT64_MAX without a window. */
int64_t share_partition_unexamined(const struct share_partition *partition);

/* Adds the records to deliver to the window, and completes the other available offsets. */
void share_partition_examine(struct share_partition *partition,
                             const struct share_examined *examined);

/* Whether a limit keeps it from examining new records. It has a window. */
bool share_partition_is_full(const struct share_partition *partition);

/* The run of an open offset. It is valid until the next change. */
const struct share_run *share_partition_run(const struct share_partition *partition,
                                            int64_t offset);

/* Whether only a limit keeps a run's free records from being acquired. */
bool share_partition_is_at_limit(const struct share_partition *partition,
                                 const struct share_run *run);

/* The first offset that can be acquired now, which may be past the log end; -1: none. `below` gets
 * the offset up to which the log has to be read for `max_records` records. Both count
 * offsets that have to be examined first. */
int64_t share_partition_next(const struct share_partition *partition, int32_t max_records,
                             int64_t *below);

/* Acquires records of the batches, which are all that the log has from offset `from` up to the
 * last of them. Archives the available offsets that have no record to deliver. */
void share_partition_acquire(struct share_partition *partition,
                             struct share_acquisition *acquisition, int64_t from,
                             const struct share_log_batch *batches, size_t count, int64_t now_ms);

/* The records of `suspect_count` are not delivered before that time. */
void share_partition_postpone_suspects(struct share_partition *partition, int64_t due_ms);

/* Archives the available offsets in [from, below), which have no records. */
void share_partition_skip(struct share_partition *partition, int64_t from, int64_t below);

/* Archives the available records below the log start offset. */
void share_partition_truncate(struct share_partition *partition, int64_t log_start);

/* An operator completes one record of the log, also a locked one. Returns why not, or null. */
const char *share_partition_skip_record(struct share_partition *partition, int64_t offset);

/* The number of complete offsets from this one on, which is not negative. */
int64_t share_partition_complete_from(const struct share_partition *partition, int64_t offset);

/* Whether the batches are ascending, and each has one type or one for each offset. */
bool share_acknowledgements_are_valid(const struct SHARE_ACKNOWLEDGEMENT *batches, int32_t count,
                                      bool has_renewals);

/* The error with which share_partition_acknowledge would reject the valid batches. */
enum kafka_error share_acknowledgements_check(const struct share_partition *partition,
                                              uint64_t holder,
                                              const struct SHARE_ACKNOWLEDGEMENT *batches,
                                              int32_t count, const char **message);

/* Applies all of the valid batches, or none; then `message` says why. Offsets below the start
 * offset are ignored. */
enum kafka_error share_partition_acknowledge(struct share_partition *partition, uint64_t holder,
                                             const struct SHARE_ACKNOWLEDGEMENT *batches,
                                             int32_t count, int64_t now_ms, const char **message);

/* Releases all locks of the holder, without a backoff. */
void share_partition_release(struct share_partition *partition, uint64_t holder);

/* Before a leadership transfer: stores which records are locked. Under an order, a share partition
 * that loads them waits for one lock duration, because their members may still be at work. */
void share_partition_store_locks(struct share_partition *partition);

/* Ends the locks and backoffs that are due. */
void share_partition_expire(struct share_partition *partition, int64_t now_ms);

/* The first run from offset `from` on that durably waits for its dead letters; null: none. It is
 * valid until the next change. */
const struct share_run *share_partition_dead_letters(const struct share_partition *partition,
                                                     int64_t from);

/* The dead letters of the offsets [first, last] are written. */
void share_partition_archive(struct share_partition *partition, int64_t first, int64_t last);

/* The group no longer wants dead letters, so the records that wait for one are dropped. */
void share_partition_drop_letters(struct share_partition *partition);

/* The start offset: all records below it are complete. */
static inline int64_t share_partition_start_offset(const struct share_partition *partition)
{
    return partition->runs[0].first;
}

/* Appends the state batches of the changes after durable_version. A write of them and the start
 * offset makes the current `version` durable. */
void share_partition_changes(const struct share_partition *partition, struct buffer *batches);

/* The write of this version has succeeded. */
void share_partition_written(struct share_partition *partition, uint64_t version);

#endif
