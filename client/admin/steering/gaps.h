/* The records that a group has missed, and the replay of those that a queue has given up. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_GAPS_H
#define OTTLA_CLIENT_ADMIN_STEERING_GAPS_H

#include "client/admin/any_group.h"
#include "client/util/json.h"

enum { GAPS_MAX_LISTED = 100 };

/* Adds "gaps" to the description of a group: the newest ones, or null if they are unknown. Any
 * further ones are counted in "gaps_omitted". Adds nothing if the broker keeps no account. `status`
 * is null for a group that does not exist any more. */
void admin_add_gaps(struct client *client, struct arena *arena, const char *group,
                    const struct group_status *status, json_t *description);

struct queue_replay {
    const char *group;
    const char *topic;    /* null: all */
    bool includes_merged; /* also merged gaps, with the complete records in them */
    bool is_dry_run;
    /* The result, in records. */
    int64_t replayed;
    int64_t repeated; /* of those, the ones that were complete */
    int64_t merged;   /* left, because they lie in merged gaps */
    int64_t deleted;  /* left, because the log no longer has them */
};

/* Has a share group deliver the records again that it has given up without a dead letter. After a
 * failure, `replayed` counts the topics that were finished. */
MUST_USE bool admin_replay_queue(struct client *client, struct arena *arena,
                                 struct queue_replay *replay);

/* Its result, for the command and the HTTP API. */
json_t *queue_replay_json(const struct queue_replay *replay);

#endif
