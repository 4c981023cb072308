/* The parts that the sync of committed offsets and that of share groups have in common. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_GROUP_SYNC_H
#define OTTLA_FEATURES_MIRROR_COPY_GROUP_SYNC_H

#include "client/admin/share_groups.h"
#include "features/mirror/copy/coordinator.h"

struct group_sync {
    struct mirror_round *round;
    struct buffer copied; /* the next memo */
    int timeouts;
    bool has_failed;    /* for some group */
    struct arena arena; /* of one batch of groups */
    const char *group;  /* the current one */
};

/* The offset to write for a partition of a followed topic, or -1. Both given offsets may be -1.
 * `is_copy`: the coordinator here knows that a mirror has written its offset. */
int64_t group_sync_choose(struct group_sync *sync, struct topic_partition key, int64_t at_source,
                          int64_t here, bool is_copy);

/* Remembers an offset as the mirror's own, and tests for that. */
void group_sync_note(struct group_sync *sync, struct topic_partition key, int64_t offset);
bool group_sync_is_own(const struct group_sync *sync, struct topic_partition key, int64_t offset);

/* share_sync.c: copies one share group. Returns the client that has failed, or null. */
struct client *share_sync_group(struct group_sync *sync);

/* share_state.c: copies the states of the records from the start offset on, which must have just
 * been set here. Returns the client that has failed, or null. */
struct client *share_state_copy(struct group_sync *sync, const struct share_offset *source);

#endif
