/* The part that both threads of a mirror have: a client of each cluster, and a report. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_SESSION_H
#define OTTLA_FEATURES_MIRROR_COPY_SESSION_H

#include "base/identity.h"
#include "features/mirror/host.h"
#include "client/admin/mirrors/mirrors.h"

enum { MIRROR_CALL_MS = 5000, MIRROR_MAX_PROBLEMS = 100 };

#define MIRROR_DESCRIPTION describe_mirrors_response_mirror

struct mirror_session {
    struct mirror_host *host;
    enum mirror_role role;
    char *name;
    struct client_proxy proxy;
    struct client *local;
    struct client *source;       /* null until mirror_open_source succeeds */
    struct arena settings;       /* of that client */
    struct mirror_report report; /* the next one */
    struct buffer logged;        /* a memo of the last report's warnings */
    enum { SOURCE_UNKNOWN, SOURCE_WITH_DELAYS, SOURCE_WITHOUT_DELAYS } source_kind;
};

/* Makes no connection yet. The session must not move. */
void mirror_session_open(struct mirror_session *session, struct mirror_host *host,
                         enum mirror_role role);
void mirror_session_close(struct mirror_session *session);

/* Creates the source's client unless it exists. Returns an error message, or null. */
MUST_USE const char *mirror_open_source(struct mirror_session *session);

/* Waits so long. False if the thread must end. */
MUST_USE bool mirror_sleep(const struct mirror_session *session, uint64_t wait_ms);

/* This broker's view of the mirror; null if it cannot be had, or has another revision. */
const struct MIRROR_DESCRIPTION *mirror_describe(struct mirror_session *session,
                                                 struct arena *arena, bool *is_coordinator);

/* Sends UpdateMirror with the mirror's name and revision. A failure is that of the local client. */
MUST_USE bool mirror_update(struct mirror_session *session, struct update_mirror_request request,
                            struct arena *arena, struct update_mirror_response *response);

/* Records that the topic is no longer copied. Returns whether that succeeded. */
bool mirror_stop_topic(struct mirror_session *session,
                       const struct describe_mirrors_response_topic *topic, const char *reason);

/* Whether the source has the topic from which the local one was copied, and not a later one. Kafka
 * has topic ids from 2.8 on. */
enum identity mirror_topic_identity(const struct describe_mirrors_response_topic *local,
                                    const struct topic_info *source);

/* The cluster id in the source's last Metadata response; empty if it has none. */
struct view mirror_source_id(struct mirror_session *session, struct arena *arena);

/* switch_check.c: null, or why a mirror that keeps the identity must not copy from the cluster of
 * the source's last Metadata response. */
const char *mirror_identity_fault(struct mirror_session *session, struct arena *arena);

/* Adds "action: cause" to the report. The topic and the cause may be null. Returns false. */
bool mirror_problem(struct mirror_session *session, const char *topic, const char *action,
                    const char *cause);

/* Hands the report to the broker, logs its new problems, and starts an empty one. */
void mirror_publish(struct mirror_session *session);

#endif
