/* The committed offsets of many groups, with one OffsetFetch for each coordinator (KIP-709). */
#ifndef OTTLA_CLIENT_ADMIN_GROUP_BATCHES_H
#define OTTLA_CLIENT_ADMIN_GROUP_BATCHES_H

#include "client/admin/partitions.h"

struct committed_offset {
    struct topic_partition key;
    int64_t offset;
    struct view metadata;
    int16_t error;
    int32_t leader_epoch;
    bool is_copy; /* a mirror of Ottla has committed it */
};

struct group_commits {
    const char *group;
    int32_t coordinator; /* -1: not known */
    bool is_read;
    struct failure failure;         /* unless it is read */
    struct committed_offset *items; /* sorted */
    int32_t count;
};

/* A result for each of the groups, in their order. Before Kafka 3.0 they are asked for one by one,
 * until three have timed out. */
struct group_commits *admin_read_commits(struct client *client, struct arena *arena,
                                         struct strings groups);

#endif
