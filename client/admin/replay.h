/* Produces the records of a dead-letter topic to their source topic again. */
#ifndef OTTLA_CLIENT_ADMIN_REPLAY_H
#define OTTLA_CLIENT_ADMIN_REPLAY_H

#include <jansson.h>

#include "client/admin/partitions.h"
#include "client/records/settings.h"

enum { REPLAY_MAX_LISTED = 20 };

/* Dead letters with one source, or with one source, group and reason. Each text is one bounded
 * line of a header, and may be null. */
struct replay_kind {
    struct view source;
    struct view group;
    struct view reason;
    int64_t count;
};

struct replay_kinds {
    struct replay_kind items[REPLAY_MAX_LISTED];
    int32_t count;
    int64_t unlisted; /* dead letters of further kinds */
};

struct replay_result {
    bool has_started;        /* the topics were found, so the counts have a meaning */
    bool is_complete;        /* the initial end offsets were reached */
    int64_t replayed;        /* acknowledged records; in a dry run, those that would be sent */
    int64_t copies;          /* of these, the dead letter's copy in place of the original */
    int64_t replayed_before; /* by another kind of run, and so left out */
    int64_t skipped;
    int64_t other_groups;
    int64_t other_sources;
    int64_t need_source;         /* in a dry run: a framework's, at which a real run would stop */
    int64_t behind_transaction;  /* offsets from the last stable ones on, which are not read */
    const char *compacted;       /* a destination that is known to be compacted, or null */
    struct replay_kinds sources; /* also of the dead letters that `source` leaves out */
    struct replay_kinds reasons;
    const char *progress_group; /* the consumer group whose offsets are the progress */
    const char *until;          /* where the run ends, for its continuation; may be null */
};

struct replay_request {
    const char *topic;
    const char *group;  /* null: the dead letters of all groups */
    const char *source; /* null: of all topics; a framework's are then replayed only to a target */
    const char *record; /* "PARTITION:OFFSET" of the only one to take; or null */
    const char *until;  /* of an earlier result; or null */
    const char *target; /* null: each record's source topic */
    bool is_again;      /* starts at the beginning, whatever earlier runs did */
    bool is_dry_run;
    size_t max_record_bytes; /* for fetched_limit; 0: the default */
    struct producer_settings settings;
    void *context;
    /* Asked after each dead letter. The progress is committed, so a later run continues. */
    bool (*should_stop)(void *context, const struct replay_result *so_far);
    /* May be null. */
    void (*on_skip)(void *context, int32_t partition, int64_t offset, const char *reason);
};

/* Why the request is invalid on any cluster, or null. */
const char *replay_request_problem(struct arena *arena, const struct replay_request *request);

/* Stops at the initial end offsets, so that a record that fails again is not replayed again. The
 * result is also valid after a failure. */
MUST_USE bool admin_replay(struct client *client, struct arena *arena,
                           const struct replay_request *request, struct replay_result *result);

/* The members that the command and the HTTP API have in common. */
json_t *replay_result_json(const struct replay_result *result);

#endif
