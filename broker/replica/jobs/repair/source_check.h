/* Finds out whether a replica may give up its data: half of the voters, the leader among them, must
 * each read out everything that this replica has or should have. Two corrupt replicas of three
 * therefore never both pass, which would leave the partition group without a majority. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_REPAIR_SOURCE_CHECK_H
#define OTTLA_BROKER_REPLICA_JOBS_REPAIR_SOURCE_CHECK_H

#include "broker/replica/core/group.h"

struct source_check;

/* Whether another node leads the group, or is the only other voter and so has every commit. */
bool source_check_is_possible(const struct group *group);

/* Starts a check, which must be possible. With `keeps_logs`, only the last batch of each log is
 * read. `done` runs once, perhaps inside this call, and the check is then freed. It is stored in
 * `*handle` until then. */
void source_check_start(struct group *group, bool keeps_logs, struct source_check **handle,
                        void (*done)(void *context, bool has_sources), void *context);

/* Ends a check; `done` does not run. */
void source_check_cancel(struct source_check *check);

#endif
