/* The journal's ring goes on without an offline replica.
 *
 * What the journal has of such a group is needed when its logs are put right or can be read again,
 * and until then no checkpoint covers it. So when it holds the ring's oldest files it is set aside:
 * written beside the group's checkpoint (storage/kept_records.h), and only then let go by the
 * journal, which keeps the vote. The group takes no part meanwhile, so that nothing is added. When
 * it begins again the journal gets all of it back first, and what follows is as if it had never
 * been away.
 *
 * Which of the two counts after a crash at any point is told by the turn, a number in the file and
 * in every vote: the file, unless the vote's is higher. That vote is the last record that goes back
 * to the journal. */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_GROUP_KEPT_H
#define OTTLA_BROKER_REPLICA_RECOVERY_GROUP_KEPT_H

#include "broker/replica/core/group.h"

/* At the opening, before anything is judged by the journal's part: sees to it that it is whole.
 * With an error other than STATUS_OK the group cannot begin now. */
MUST_USE enum status group_kept_read(struct group *group, const struct group_start *start);

/* When Raft is made and has not started: gives the journal its records back if they were set
 * aside. `is_void`: nothing of the part is used. */
void group_kept_return(struct group *group, struct journal_boot *boot, bool is_void);

/* The journal's ring waits for the group, which takes no part: sets its records aside. */
void group_kept_write(struct group *group);

#endif
