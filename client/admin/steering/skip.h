/* Skips one record for a group of any type. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_SKIP_H
#define OTTLA_CLIENT_ADMIN_STEERING_SKIP_H

#include "client/admin/any_group.h"

struct record_skip {
    const char *group;
    struct topic_partition key;
    /* The record. A consumer group must be at it, with at most markers and aborted records in
     * between. In a dry run, -1 finds that group's next record. */
    int64_t offset;
    bool is_dry_run;
    bool is_forced; /* the members of a consumer group are removed */
};

/* Fails with KAFKA_INVALID_RECORD_STATE if the record is not the group's next one. */
MUST_USE bool admin_skip_record(struct client *client, struct arena *arena,
                                struct record_skip *skip);

#endif
