/* Reads the replicas of a stopped node, whose journals were replayed into a `struct boot`. A
 * replica is taken as it would be if it became the leader: with its uncommitted entries. */
#ifndef OTTLA_BROKER_REPLICA_STOPPED_H
#define OTTLA_BROKER_REPLICA_STOPPED_H

#include "broker/replica/startup.h"
#include "storage/log_dir.h"

/* The logs of a partition. */
enum stopped_role { STOPPED_RECORDS, STOPPED_INTAKE, STOPPED_SCHEDULE, STOPPED_TIERS };

struct stopped_replica {
    struct checkpoint checkpoint;
    struct raft *raft;
    bool has_journal; /* the journal has a record of the partition group */
    bool is_recovering;
};

/* The part of a log that is not in its files for certain. */
struct stopped_log {
    int64_t start_offset;
    int64_t synced_offset; /* by the checkpoint */
    struct buffer batches; /* from there on */
    bool has_gaps;         /* a batch may start beyond the end of the previous one */
};

/* `topic` is the name of the group's topic. STATUS_CORRUPT if a start would leave the replica
 * offline. Blocks. The replica must be closed whatever the result. */
MUST_USE enum status stopped_replica_open(const struct log_dir *dir, const struct boot *boot,
                                          uint64_t group, const char *topic,
                                          struct stopped_replica *replica);
void stopped_replica_close(struct stopped_replica *replica);

/* The caller frees the batches, also after STATUS_CORRUPT. */
MUST_USE enum status stopped_replica_log(const struct stopped_replica *replica,
                                         struct uuid topic_id, int32_t partition,
                                         enum stopped_role role, struct stopped_log *log);

/* The log's subdirectory of the partition's folder; null for STOPPED_RECORDS. */
const char *stopped_role_folder(enum stopped_role role);

#endif
