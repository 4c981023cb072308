/* Replica placement and leadership: reassignments (KIP-455) and leader elections (KIP-460). */
#ifndef OTTLA_CLIENT_ADMIN_REPLICAS_H
#define OTTLA_CLIENT_ADMIN_REPLICAS_H

#include "client/admin/partitions.h"

struct reassignment {
    struct topic_partition key;
    struct ints replicas; /* of a reassignment in progress: including `adding` and `removing` */
    struct ints adding;
    struct ints removing;
};

struct reassignments {
    struct reassignment *items;
    int32_t count;
};

/* All reassignments in progress. */
MUST_USE bool admin_list_reassignments(struct client *client, struct arena *arena,
                                       struct reassignments *reassignments);

/* Starts reassignments to the given replicas; an empty replica list cancels one. The targets must
 * be sorted. `failed` gets the partitions with an error. */
MUST_USE bool admin_alter_reassignments(struct client *client, struct arena *arena,
                                        struct reassignments targets,
                                        bool allows_replication_factor_change,
                                        struct partition_results *failed);

/* Elects the preferred or an unclean leader of the sorted partitions, or of all if null. */
MUST_USE bool admin_elect_leaders(struct client *client, struct arena *arena, bool is_unclean,
                                  const struct topic_partitions *partitions,
                                  struct partition_results *results);

#endif
