/* Operations on a group whose type the caller does not know. */
#ifndef OTTLA_CLIENT_ADMIN_ANY_GROUP_H
#define OTTLA_CLIENT_ADMIN_ANY_GROUP_H

#include "client/admin/share_groups.h"

/* A share group has `shared`, any other group `lags`. */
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
};

/* "classic", "consumer", "share" or "streams". */
const char *admin_group_type_name(enum group_type type);

/* The type of a listed group. */
enum group_type admin_group_type(const struct group_listing *listing);

/* Tries each type, beginning with `likely`. A missing group is KAFKA_GROUP_ID_NOT_FOUND. */
MUST_USE bool admin_group_status(struct client *client, struct arena *arena, const char *id,
                                 enum group_type likely, struct group_status *status);

/* The lag of a partition, and of a group; -1 if it is not known. */
int64_t admin_partition_lag(const struct partition_lag *lag);
int64_t admin_total_lag(const struct group_status *status);

/* Fills the empty plan, and commits it unless this is a dry run. KAFKA_NON_EMPTY_GROUP if the group
 * has members that stay, and FAILURE_ARGUMENT if the seek does not fit the group. */
MUST_USE bool admin_seek_group(struct client *client, struct arena *arena,
                               const struct group_seek *seek, struct reset_plan *plan);

#endif
