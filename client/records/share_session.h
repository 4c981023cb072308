/* The client's side of a share session with one broker (KIP-932): its epoch, its partitions, and
 * the acknowledgements that go with its next request. Pure. */
#ifndef OTTLA_CLIENT_RECORDS_SHARE_SESSION_H
#define OTTLA_CLIENT_RECORDS_SHARE_SESSION_H

#include "client/util/array.h"
#include "base/uuid.h"
#include "messages/share_acknowledge.h"
#include "messages/share_fetch.h"

/* The wire numbers. */
enum share_outcome { SHARE_GAP = 0, SHARE_ACCEPT = 1, SHARE_RELEASE = 2, SHARE_REJECT = 3 };

struct share_acknowledgement {
    int32_t partition;
    int64_t first_offset;
    int64_t last_offset;
    int8_t outcome; /* enum share_outcome */
};

struct share_session {
    int32_t node;
    int32_t epoch; /* of the next request; 0: the session is not open */
    struct uuid topic_id;
    struct arena arena;     /* for the next two */
    struct ints partitions; /* of the last ShareFetch, sorted */
    struct {
        struct share_acknowledgement *items;
        int32_t count;
    } pending;
    bool awaits_outcome; /* the request in flight has acknowledgements */
    bool is_closing;     /* the request in flight is the final ShareAcknowledge */
    uint64_t retry_ms;   /* nothing is fetched before this time */
};

/* Adds an acknowledgement. Those of a partition must follow each other, in the order of offsets. */
void share_session_acknowledge(struct share_session *session,
                               struct share_acknowledgement acknowledgement);

/* Whether the session can go on with these sorted partitions: it may only gain some. */
bool share_session_fits(const struct share_session *session, struct uuid topic_id,
                        struct ints partitions);

/* Sets the epoch and the topics of a ShareFetch for partitions that fit, and advances the session.
 * The pending acknowledgements move into the request. */
void share_session_fetch(struct share_session *session, struct uuid topic_id,
                         struct ints partitions, struct arena *arena,
                         struct share_fetch_request *request);

/* The same for the ShareAcknowledge that closes the open session. */
void share_session_close(struct share_session *session, struct arena *arena,
                         struct share_acknowledge_request *request);

/* Forgets the session and its acknowledgements; the broker releases their records. */
void share_session_reset(struct share_session *session);

#endif
