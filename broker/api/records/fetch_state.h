/* A running Fetch: shared by fetch.c (reading and waiting), fetch_answer.c (the response) and
 * legacy/fetch_conversion.c. */
#ifndef OTTLA_BROKER_API_RECORDS_FETCH_STATE_H
#define OTTLA_BROKER_API_RECORDS_FETCH_STATE_H

#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdbool.h>
#include <stdint.h>

#include "broker/replica/append.h"
#include "broker/replica/read.h"
#include "broker/request/fan_out.h"
#include "broker/api/records/fetch_session.h"
#include "broker/api/node_endpoint.h"
#include "messages/fetch.h"
#include "storage/partition_log.h"

struct fetch;

/* One partition that is asked for. Filled at home, read on the group's shard. */
struct fetch_part {
    struct part part;
    struct fetch_watch *watch; /* fetch_watch.h; null without a topic */
    struct list_link queued; /* in its leg's queue */
    struct confirm confirm;  /* before an answer that moves the reader */
    struct shard *confirm_shard;
    bool is_confirmed;
    bool is_visited; /* in the last round; otherwise `read` is empty */
    bool is_settled; /* its session need not list it until it changes */
    bool begins_topic; /* in the response */
    struct fetch *fetch;
    struct fetch_request_fetch_partition asked;
    size_t max_bytes;          /* partition_max_bytes, at least 0 */
    struct topic_image *topic; /* a reference; null when it is not known */
    struct view topic_name;
    struct uuid topic_id;
    struct session_partition *remembered; /* in the session; null without one */
    int64_t high_watermark;
    int64_t last_stable;
    int64_t log_start;
    int32_t preferred_replica;      /* where it shall be read instead; -1: here */
    struct log_epoch_end diverging; /* epoch -1: it does not diverge */
    struct read_result *read; /* until its first visit, an empty one that all parts share */
    struct read_mark mark; /* of that read; the error of a slow one is sent only after the wait */
};

/* A fetch's state on one shard. Only that shard uses it during a round. */
struct fetch_leg {
    size_t bytes;                 /* read so far in this round */
    struct fetch_part *loading;   /* its read is pending; null if there is none */
    struct replica_reader reader; /* of that part */
    struct list queue;            /* parts that wait behind it, in order */
};

struct fetch {
    struct shard_task wake; /* a watched partition has changed */
    struct request *request;
    struct fetch_session *session; /* null: none, or none yet */
    size_t max_bytes;              /* of the response: the request's limit or the broker's */
    size_t room_bytes;             /* response_budget_room, at the start of the read round */
    int64_t reader;                /* reader_id of the client */
    uint64_t connection;           /* a hash of its address and port */
    bool any_replica;              /* a follower may serve it (fetch_replica.h) */
    bool nearer;                   /* it wants a replica in its own rack */
    bool reads_committed;          /* the isolation level */
    bool new_session;
    bool ends_session;
    bool is_admitted; /* it may wait, with the parts that it has room for */
    bool timed_out;
    bool is_topic_allowed;
    struct view authorized_topic; /* the last one, while the parts are being listed */
    struct fetch_part *parts;     /* in the order they are answered */
    int32_t part_count;           /* in a session, only its active partitions have a part */
    size_t part_capacity;
    struct read_result no_read;
    struct fetch_part early; /* read by the shard that ended the wait, if `is_visited` */
    struct watch_set *watches;
    uint64_t period;        /* of the watches, at the request's start */
    struct fetch_leg *legs; /* one for each shard */
    struct fan_out *fan;
    struct shard_timer timer;
    uint64_t deadline_ms;
    struct fetch_part **sent;            /* the parts behind the answer's gaps */
    struct told_nodes leaders;           /* that the answer names */
    struct fetch_conversion *conversion; /* null unless the version is a legacy one */
};

/* Answers with what the parts hold. */
void fetch_answer(struct fetch *fetch);

/* Answers with a top-level error and no partitions. */
void fetch_answer_error(struct request *request, int16_t error);

#endif
