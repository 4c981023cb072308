/* Operations on a group whose type the caller does not know. */
#ifndef OTTLA_CLIENT_ADMIN_ANY_GROUP_H
#define OTTLA_CLIENT_ADMIN_ANY_GROUP_H

#include "client/admin/share_groups.h"
#include "client/util/json.h"

/* A share group has `shared`, any other group `lags`. A failure of either is the description's. */
struct group_status {
    struct group_description group;
    struct partition_lags lags;
    struct share_offsets shared;
};

struct group_seek {
    const char *id;
    enum reset_kind kind;
    int64_t value;
    struct strings topics;   /* empty: those with committed offsets */
    const char *topics_name; /* how the user gives them, for a message */
    int32_t partition;       /* -1: all */
    bool is_share;           /* a group that does not exist yet becomes a share group */
    bool is_dry_run;
    bool is_forced; /* the members of a consumer group are removed */
    bool is_new;    /* the result: the group did not exist */
};

/* "classic", "consumer", "share" or "streams". */
const char *admin_group_type_name(enum group_type type);

/* The type of a listed group. */
enum group_type admin_group_type(const struct group_listing *listing);

/* Tries each type, beginning with the listed one. A missing group is KAFKA_GROUP_ID_NOT_FOUND. */
struct group_status *admin_group_statuses(struct client *client, struct arena *arena,
                                          const struct group_listing *groups, int32_t count);

/* The same for one group, whose failure becomes the client's. */
MUST_USE bool admin_group_status(struct client *client, struct arena *arena, const char *id,
                                 enum group_type likely, struct group_status *status);

/* The lag of a partition; -1 if it is not known. */
int64_t admin_partition_lag(const struct partition_lag *lag);

struct total_lag {
    int64_t at_least;
    bool has_offsets;
    bool is_partial; /* a partition with an offset has no leader, or its state cannot be read */
};

#define TOTAL_LAG_UNKNOWN ((struct total_lag){.is_partial = true})

/* The sum over its partitions. */
struct total_lag admin_total_lag(const struct group_status *status);

/* Sets "lag", which is null unless the total is whole. A partial one adds "lag_at_least". */
void total_lag_to_json(struct total_lag total, json_t *object);

/* Whether the group only keeps the progress of a replay. Lists for people leave those out. */
bool admin_is_replay_group(const char *id);

/* Fills the empty plan, and commits it unless this is a dry run. KAFKA_NON_EMPTY_GROUP if the group
 * has members that stay, and FAILURE_ARGUMENT if the seek does not fit the group. */
MUST_USE bool admin_seek_group(struct client *client, struct arena *arena, struct group_seek *seek,
                               struct reset_plan *plan);

/* Keeps the partitions of the topics, and returns whether there is one. */
bool admin_keep_topics(struct group_status *status, struct strings topics);

#endif
