/* A ShareFetch or ShareAcknowledge request in flight, shared by fetch_request.c (its session and
 * partitions), fetch.c (its rounds), acquire.c and examine.c (reading the log) and
 * fetch_response.c. */
#ifndef OTTLA_FEATURES_QUEUES_API_FETCH_STATE_H
#define OTTLA_FEATURES_QUEUES_API_FETCH_STATE_H

#include "broker/replica/append.h"
#include "broker/replica/read.h"
#include "features/queues/leader.h"
#include "features/queues/session.h"
#include "broker/request/fan_out.h"
#include "broker/request/watch_set.h"

/* Limits a read whose records may be decoded. */
enum { SHARE_WINDOW_READ_BYTES = 1024 * 1024 };

/* Stays with the connection. While it is armed and idle, its partition needs no probe. */
struct share_watch {
    struct standing_watch standing;
    struct share_waiter waiter;
    uint64_t idle_period; /* in which it was armed with nothing to acquire; else 0 */
    int16_t error;        /* with which it has fired */
};

/* One partition. During a round only its shard touches it. */
struct share_part {
    struct part part; /* its error is that of the fetch */
    struct share_fetch *fetch;
    struct topic_image *topic; /* a reference; null if the partition cannot be served */
    struct shard *shard;       /* of the partition, if `topic` is set */
    struct share_session_partition key;

    const struct SHARE_ACKNOWLEDGEMENT *acknowledgements;
    int32_t acknowledgement_count;
    int64_t start_offset; /* of the share partition before them */
    int16_t acknowledge_error;
    const char *acknowledge_message;
    bool is_named;        /* by the request */
    bool is_acknowledged; /* the acknowledgements have reached the share partition */
    bool has_written;     /* and have changed its state */
    bool is_fetched;      /* it is in the session, and the request wants records */
    bool has_loaded;      /* it has waited for the share partition to load */
    bool has_freed;       /* records of an ordered partition wait after the acknowledgements */
    bool is_confirmed;    /* this node has just proven to be the leader */

    struct share_watch *watch; /* held if it is fetched; else null */
    struct share_waiter waiter;
    int16_t wait_error;       /* with which a wait has ended */
    uint64_t available_bytes; /* an estimate; 0: nothing can be acquired */
    int64_t seen_end;         /* of the log, at that estimate */

    struct replica_reader reader;
    struct shard_task resume;              /* continues the acquire round in a later time slice */
    struct share_examination *examination; /* in progress, or null */
    int attempts;                          /* in this acquire round */
    struct confirm confirm;
    struct share_acquisition acquisition;
    struct read_result read; /* holds references while acquisition.record_count is above 0 */
    size_t skipped_bytes;    /* of `read`, before the first batch with acquired records */
    size_t record_bytes;     /* from there to the end of the last such batch */
};

struct share_fetch {
    struct request *request;
    struct view group;
    struct view member;
    struct share_session *session; /* a reference */
    struct share_part *parts;      /* sorted by their keys */
    size_t part_count;
    size_t first_part; /* rotates with each fetch, so that each partition gets its turn */
    bool has_acknowledgements;
    bool opens_session; /* the response then lists every partition */

    /* The limits of a ShareFetch. */
    int32_t max_wait_ms;
    int32_t max_records;
    int32_t batch_size;
    size_t min_bytes;
    size_t max_bytes;
    bool is_record_limit;
    /* Shards acquire one after the other, so these need no lock. */
    int64_t record_count;
    size_t byte_count;
    size_t filtered_bytes; /* they count towards the quota */

    struct fan_out *fan;
    struct watch_set *watches; /* null if it fetches nothing */
    uint64_t period;           /* of the watches, at the request's start */
    struct shard_timer deadline;
    struct shard_task woken;
    struct shard_timer wake;
    struct list_link waiting; /* in its shard's list */
    bool has_waited;
    bool is_timed_out;
    struct share_part **sent; /* the parts behind the response's gaps */
};

/* Applies the acknowledgements, acquires records, and responds. */
void share_fetch_run(struct share_fetch *fetch);

/* Keeps the watches for the connection's next request. */
void share_fetch_release_watches(struct share_fetch *fetch);

/* The part's share partition, and its partition. Null if this node does not lead it, and then
 * `error` is set, or if there is none and `create` is false. */
struct share_leader *share_part_leader(struct shard *shard, struct share_part *part, bool create,
                                       struct partition **partition, int16_t *error);

/* Runs a part of a round: acquires records within the limits that the request has left. */
void share_part_acquire(struct shard *shard, struct part *base);

/* Whether the part has to wait before it decodes records. Then `resume` runs later. */
bool share_part_waits(struct share_part *part, bool examines);

/* Reads the first records that are not examined. READ_OK sets `examination`. */
enum read_outcome share_part_start_examining(struct share_part *part, struct share_leader *leader,
                                             struct partition *partition);

/* Continues it, or drops it if `leader` is null. False if `resume` runs later. */
bool share_part_examine(struct share_part *part, struct share_leader *leader);

/* Drops the records that the part has acquired from the response. */
void share_part_drop_records(struct share_part *part);

/* Lets the request wait for records until its deadline, which a wakeup brings forward. */
void share_fetch_begin_wait(struct share_fetch *fetch);

/* If the request leaves records behind that it has freed, ends the member's waits elsewhere. */
void share_fetch_wake_member(struct share_fetch *fetch);

/* Responds with the results of the parts. */
void share_fetch_respond(struct share_fetch *fetch);

#endif
