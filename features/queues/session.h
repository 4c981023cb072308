/* Share sessions: the partitions that a member fetches from this broker, and its request epoch.
 *
 * A member may use several connections, on any shards, so the broker has one table with a lock.
 * A session ends with its last request or with the connection that opened it. */
#ifndef OTTLA_FEATURES_QUEUES_SESSION_H
#define OTTLA_FEATURES_QUEUES_SESSION_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "base/uuid.h"
#include "broker/request/request.h"

enum { SHARE_EPOCH_OPEN = 0, SHARE_EPOCH_CLOSE = -1 };
enum { SHARE_MEMBER_ID_MAX_BYTES = 36 };
enum { SHARE_SESSION_MAX_PARTITIONS = 10000, SHARE_BROKER_MAX_SESSION_PARTITIONS = 1000000 };

struct share_sessions;

struct share_session_partition {
    struct uuid topic_id;
    int32_t partition;
    bool is_new; /* no request of the session has fetched it yet */
};

/* Sorted by share_session_partition_compare, without repetitions. */
struct share_session_partitions {
    struct share_session_partition *items;
    size_t count;
};

enum share_session_state {
    SHARE_SESSION_OPEN,
    SHARE_SESSION_REPLACED, /* by a new session of the member, which has its locks */
    SHARE_SESSION_CLOSED,
};

struct share_session {
    uint64_t holder;  /* of its acquisition locks; constant */
    atomic_int state; /* enum share_session_state */
    /* Monotonic times, for features/queues/api/wakeup.c. */
    _Atomic uint64_t woken_until_ms;
    _Atomic uint64_t next_wakeup_ms;
    struct shard *_Atomic home; /* of its latest request */

    /* Private. */
    atomic_uint references;
    UT_hash_handle hh;
    const struct connection *connection; /* only compared */
    struct share_session_partitions partitions;
    int32_t epoch; /* of its next request */
    size_t fetch_count;
    uint8_t key[];
};

/* A request's step in its session. */
struct share_session_step {
    struct view group;
    struct view member; /* at most SHARE_MEMBER_ID_MAX_BYTES */
    int32_t epoch;
    bool fetches; /* it gets the session's partitions */
    struct share_session_partitions added;
    struct share_session_partitions forgotten;

    /* The result. */
    struct share_session *session;              /* a reference */
    struct share_session_partitions partitions; /* in the request's memory */
    size_t turn;                                /* counts the fetches of the session */
};

/* The table of a broker. */
struct share_sessions *share_sessions_new(void);

/* Frees it, after all connections are closed. */
void share_sessions_free(struct share_sessions *sessions);

/* The number of open sessions. */
size_t share_sessions_count(struct share_sessions *sessions);

/* The order of partitions, for qsort. */
int share_session_partition_compare(const void *left, const void *right);

/* Opens, advances or closes the session, and returns a Kafka error code. After a close, the caller
 * releases the session's locks. */
int16_t share_session_step(struct request *request, struct share_session_step *step);

/* A reference to the member's session, or null. The ids are as in a step. */
struct share_session *share_session_find(struct request *request, struct view group,
                                         struct view member);

/* Drops a reference. Null is allowed. */
void share_session_unref(struct share_session *session);

/* Closes the sessions that the connection opened, and releases their locks. */
void share_sessions_connection_closed(struct connection *connection);

#endif
