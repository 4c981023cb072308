/* Incremental fetch sessions (KIP-227): what a consumer fetches, remembered between its requests.
 *
 * Sessions are kept by the shard of the connection that began them, go with it to another one, and
 * are a cache: a client whose session is gone is told so and begins a new one. Bounded by
 * max.incremental.fetch.session.cache.slots. As in Kafka, a full cache evicts only a session that
 * has been unused for two minutes, and otherwise declines the new one. The same holds for their
 * memory, which is part of CLIENT_SESSIONS.
 */
#ifndef OTTLA_BROKER_API_RECORDS_FETCH_SESSION_H
#define OTTLA_BROKER_API_RECORDS_FETCH_SESSION_H

#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "base/list.h"
#include "base/uuid.h"
#include "base/view.h"
#include "broker/net/clients/client_memory.h"
#include "messages/fetch.h"

enum { FETCH_SESSION_NONE = 0, FETCH_EPOCH_FULL = 0, FETCH_EPOCH_FINAL = -1 };
enum { FETCH_SESSION_STALE_MS = 120000 };

struct standing_watch;
struct watch_set;

/* A partition of a session. Its name is the session's own copy. It is active unless the client
 * knows all about it, and its watch is armed. A request lists only the active ones. */
struct session_partition {
    UT_hash_handle hh;               /* in the session, in the order of being added */
    struct session_key {
        struct uuid topic_id;        /* version 13 and later */
        uint64_t name_hash;          /* below it */
        int32_t partition;
        int32_t zero;
    } key;
    char *topic;                     /* below version 13; else null */
    struct fetch_request_fetch_partition asked;
    int64_t sent_high_watermark;     /* what the client was told last */
    int64_t sent_log_start;
    bool sent_error;
    bool is_listed;                  /* the running request has a part for it */
    struct list_link active;
    uint64_t order;                  /* the lowest is served first */
    uint64_t counted_fetches;        /* those of the session that the topic's metric has */
    struct standing_watch *watch;    /* held, or null */
};

/* The inputs that partitions' errors depend on, besides the request and the replica. */
struct session_terms {
    const void *connection;
    uint64_t groups_id;
    uint64_t metadata_version;
    uint64_t period;
    uint64_t mode;
};

struct fetch_session {
    UT_hash_handle hh;
    struct list_link link;           /* least recently used first */
    int32_t id;
    int32_t epoch;                   /* of the next request */
    uint64_t used_ms;                /* monotonic: the start of its last request */
    bool uses_ids;
    bool busy;                       /* a request of it is under way */
    struct session_partition *partitions;
    struct list active;
    struct session_terms terms; /* of its last request */
    struct watch_set *watches;  /* null while a request has them, or without memory */
    uint64_t next_order;
    uint64_t fetches; /* responses that were not throttled */
    size_t bytes;          /* of those */
    size_t admitted_bytes; /* the most that it has had */
    struct client_claim claim;
};

struct fetch_sessions {
    struct fetch_session *by_id;
    struct list by_use;
    unsigned count;
    unsigned limit;
    struct shard *shard; /* counts their memory; may be null */
};

_Static_assert(sizeof(struct session_key) == 32, "hashed as bytes, so without padding");

/* Starts empty; `limit` is the number of slots, at least 1. */
void fetch_sessions_init(struct fetch_sessions *sessions, unsigned limit);

/* Ends all sessions. */
void fetch_sessions_free(struct fetch_sessions *sessions);

/* A new session with a fresh id; null when no slot is free or stale. */
struct fetch_session *fetch_session_new(struct fetch_sessions *sessions, bool uses_ids);

/* The session, or null. */
struct fetch_session *fetch_session_find(struct fetch_sessions *sessions, int32_t id);

/* Ends it. */
void fetch_session_end(struct fetch_sessions *sessions, struct fetch_session *session);

/* Takes it out, to be put into another cache by fetch_session_put; null when there is none with
 * this id or a request of it is under way. */
struct fetch_session *fetch_session_take(struct fetch_sessions *sessions, int32_t id);

/* Takes a session over from another cache. A full cache takes it too, up to twice its slots,
 * because the session is live. It ends beyond that, or when its id is one of a session here. */
void fetch_session_put(struct fetch_sessions *sessions, struct fetch_session *session);

/* Takes over what a request adds, changes and forgets. */
void fetch_session_update(struct fetch_sessions *sessions, struct fetch_session *session,
                          const struct fetch_request *request);

/* After an update: counts the session's growth. False if that is rejected; it must then end. */
bool fetch_session_admit(struct fetch_sessions *sessions, struct fetch_session *session,
                         const struct client_origin *origin);

/* Makes a partition active, unless it is listed. Its arguments suit watch_set_collect. */
void fetch_session_activate(void *session, void *partition);

/* Makes all partitions active if the terms have changed. */
void fetch_session_set_terms(struct fetch_session *session, const struct session_terms *terms);

/* Takes the active partitions as listed, in their order. The caller frees the array. */
struct session_partition **fetch_session_list(struct fetch_session *session, size_t *count);

/* Before the end of its watch set. */
void fetch_session_release_watches(struct fetch_session *session);

/* The epoch that follows; it skips 0 and negative ones. */
int32_t fetch_session_next_epoch(int32_t epoch);

#endif
