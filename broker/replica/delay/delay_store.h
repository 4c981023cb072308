/* The delay store of a partition: two more logs in its partition group, which clients cannot read.
 * The intake log has the produced batches of delayed records, and the schedule log has them in
 * order of their due time (storage/delay/schedule.h).
 *
 * Each is a struct partition, chained to the owner by `next_log`, so that checkpoints and catch-up
 * treat all logs alike. A partition gets its store with its first delayed record.
 */
#ifndef OTTLA_BROKER_REPLICA_DELAY_DELAY_STORE_H
#define OTTLA_BROKER_REPLICA_DELAY_DELAY_STORE_H

#include "broker/replica/delay/delay_leader.h"
#include "broker/replica/core/partition.h"

/* The top byte of a log's number; the lower three are the number of its owner. A delay store has
 * the first LOG_ROLES, and LOG_TIERS is the tier log (tiering/tier_log.h). */
enum log_role { LOG_RECORDS, LOG_INTAKE, LOG_SCHEDULE, LOG_ROLES, LOG_TIERS = LOG_ROLES };

struct delay_store {
    struct partition *logs[LOG_ROLES];
    struct log_settings settings; /* of the intake and the schedule log */
    struct delay_leader leader;
};

/* The role of the log with this number. */
static inline enum log_role log_role_of(int32_t number)
{
    return (enum log_role)(number >> 24);
}

/* The number of its partition. */
static inline int32_t log_owner_of(int32_t number)
{
    return number & 0xffffff;
}

/* The subdirectory of the log with this number; null for a partition's own log. */
const char *delay_log_name(int32_t number);

/* At startup: opens the partition's store if the checkpoint or the disk has one. The arguments and
 * errors are those of topic_log_open; corruption is logged and is STATUS_CORRUPT. */
MUST_USE enum status delay_store_recover(struct partition *partition,
                                         const struct checkpoint *checkpoint,
                                         const struct journal_boot *boot, bool comes_again);

/* Gives the partition an empty store, unless it has one. Errors are those of topic_log_open. */
MUST_USE enum status delay_store_create(struct partition *partition);

/* Applies the topic's current settings to the partition's store, if it has one. */
void delay_store_configure(struct partition *partition);

/* Releases the partition's store, if it has one. */
void delay_store_free(struct partition *partition);

/* The group's log with this number, or null. With `creates`, a missing store is created. */
struct partition *group_log(struct group *group, int32_t number, bool creates);

#endif
