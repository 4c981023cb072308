/* Unassigned replicas: those that the metadata no longer places on this node. The metadata alone
 * deletes nothing, because the partition group may still have the replica as a voter. It stays open
 * until a leader, confirmed by ReadIndex, reports a committed membership without it
 * (docs/internals/replication.md, "Unassigned replicas").
 *
 * Meanwhile its responses say "withdrawn", so that no leader promotes it after that report. One
 * that opens as unassigned may be an old copy of a disk. It neither votes nor campaigns until
 * another replica's log has it as a voter. */
#ifndef OTTLA_BROKER_REPLICA_REASSIGNMENT_UNASSIGNED_H
#define OTTLA_BROKER_REPLICA_REASSIGNMENT_UNASSIGNED_H

#include <stdbool.h>

struct group;
struct unassigned;

/* Whether the replica's topic image places it on this node. True for the metadata log. */
bool group_is_assigned(const struct group *group);

/* The replica has opened, or has a new topic image. */
void unassigned_update(struct group *group, bool has_opened);

/* The replica closes. */
void unassigned_end(struct group *group);

#endif
