/* Produces the records of a dead-letter topic to their source topic again. */
#ifndef OTTLA_CLIENT_ADMIN_REPLAY_H
#define OTTLA_CLIENT_ADMIN_REPLAY_H

#include "client/admin/partitions.h"
#include "client/records/settings.h"

struct replay_result {
    bool has_started; /* the topics were found, so the counts have a meaning */
    bool is_complete; /* the initial end offsets were reached */
    int64_t replayed; /* acknowledged records; in a dry run, those that would be sent */
    int64_t copies;   /* sent without the headers of their original */
    int64_t skipped;
    int64_t other_groups;
    const char *progress_group; /* the consumer group whose offsets are the progress */
};

struct replay_request {
    const char *topic;
    const char *group;  /* null: the dead letters of all share groups */
    const char *target; /* null: each record's source topic */
    bool is_again;      /* starts at the beginning, whatever earlier runs did */
    bool is_dry_run;
    size_t max_batch_bytes; /* of a batch that is read, decompressed; 0: the default */
    struct producer_settings settings;
    void *context;
    /* Asked after each dead letter. The progress is committed, so a later run continues. */
    bool (*should_stop)(void *context, const struct replay_result *so_far);
    /* May be null. */
    void (*on_skip)(void *context, int32_t partition, int64_t offset, const char *reason);
};

/* Stops at the initial end offsets, so that a record that fails again is not replayed again. The
 * result is also valid after a failure. */
MUST_USE bool admin_replay(struct client *client, struct arena *arena,
                           const struct replay_request *request, struct replay_result *result);

#endif
