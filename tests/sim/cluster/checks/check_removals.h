/* Checks of a partition group's committed membership against deletions and the metadata. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CHECKS_CHECK_REMOVALS_H
#define OTTLA_TESTS_SIM_CLUSTER_CHECKS_CHECK_REMOVALS_H

#include <stdint.h>

struct group;

/* The replica has opened, or has a new topic image. */
void check_removals_assigned(const struct group *group);

/* The replica has applied a membership entry of that term. If a reassignment with an epoch has
 * ended, and no other has begun, a new membership may name only the assigned replicas. */
void check_removals_applied(const struct group *group, uint64_t term);

/* The current node deletes a replica that its metadata does not assign to it. It must be no voter
 * of the latest committed membership. */
void check_removals_deleted(uint64_t group);

/* Forgets all partition groups. */
void check_removals_forget(void);

#endif
